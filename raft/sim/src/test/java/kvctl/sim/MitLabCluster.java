package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import kvctl.raft.RaftConfig;
import kvctl.raft.RaftStatus;

/**
 * A simulated cluster with the operations of the MIT 6.5840 test harness: servers can be connected and disconnected,
 * and a command can be submitted once or retried until it commits. The timing follows the course, with heartbeats every
 * 100 ms and about a second for an election.
 *
 * <p>In the course, the log starts with the first command. In kvctl, the leader of each term first appends a no-op
 * entry, so these tests count commands where the course counts log indexes.
 */
final class MitLabCluster {
    final SimCluster cluster;
    final RandomGenerator random;
    final int size;
    private final TreeSet<Integer> connected;

    MitLabCluster(long seed, int size) {
        this(seed, size, RaftConfig.Limits.DEFAULT);
    }

    MitLabCluster(long seed, int size, RaftConfig.Limits limits) {
        this.size = size;
        cluster = new SimCluster(
                new Simulation(seed), new SimCluster.ClusterOptions(size, 1, 100, 300, 600, limits, 200));
        random = cluster.simulation().newRandom("scenario");
        connected = new TreeSet<>(cluster.nodeIds());
        cluster.startAll();
    }

    /** Creates a cluster that takes a snapshot about every ten entries, as in the course's snapshot tests. */
    static MitLabCluster createWithSnapshots(long seed, int size) {
        return new MitLabCluster(seed, size, RaftConfig.Limits.DEFAULT.withSnapshotThresholds(10, 1_000, 2));
    }

    MitLabCluster withUnreliableNetwork() {
        cluster.network().setFaults(LinkFaults.UNRELIABLE);
        return this;
    }

    /** Returns the id of the {@code n}-th server after {@code nodeId}, wrapping around. */
    int nthNodeAfter(int nodeId, int n) {
        return (nodeId - 1 + n) % size + 1;
    }

    // --- links and processes ---

    void connect(int nodeId) {
        connected.add(nodeId);
        updateLinks();
    }

    void connectAll() {
        connected.addAll(cluster.nodeIds());
        updateLinks();
    }

    void disconnect(int... nodeIds) {
        for (int nodeId : nodeIds) {
            connected.remove(nodeId);
        }
        updateLinks();
    }

    private void updateLinks() {
        for (int from : cluster.nodeIds()) {
            for (int to : cluster.nodeIds()) {
                if (connected.contains(from) && connected.contains(to)) {
                    cluster.network().healLink(from, to);
                } else {
                    cluster.network().cutLink(from, to);
                }
            }
        }
    }

    void crash(int nodeId) {
        if (cluster.node(nodeId).isUp()) {
            cluster.crash(nodeId);
        }
    }

    void start(int nodeId) {
        if (!cluster.node(nodeId).isUp()) {
            cluster.start(nodeId);
        }
    }

    void sleep(long ms) {
        cluster.runFor(ms);
    }

    // --- leaders ---

    /**
     * Returns the id of the leader with the highest term among the connected, running servers, or 0 if there is none.
     */
    int leader() {
        int leader = 0;
        long term = -1;
        for (int nodeId : connected) {
            SimNode node = cluster.node(nodeId);
            if (node.isUp() && isLeader(nodeId) && term(nodeId) > term) {
                leader = nodeId;
                term = term(nodeId);
            }
        }
        return leader;
    }

    boolean isLeader(int nodeId) {
        return cluster.node(nodeId).status(SimCluster.GROUP).role() == RaftStatus.Role.LEADER;
    }

    long term(int nodeId) {
        return cluster.node(nodeId).status(SimCluster.GROUP).currentTerm();
    }

    /**
     * Asserts that a majority follows one leader within five seconds, and returns that leader. Corresponds to
     * {@code checkOneLeader} in the course.
     */
    int checkOneLeader() {
        assertThat(cluster.runUntil(this::hasMajorityLeader, 5_000))
                .as("one leader, %s", cluster)
                .isTrue();
        return leader();
    }

    private boolean hasMajorityLeader() {
        int leader = leader();
        if (leader == 0) {
            return false;
        }
        int followers = 0;
        for (int nodeId : connected) {
            SimNode node = cluster.node(nodeId);
            if (node.isUp()) {
                RaftStatus status = node.status(SimCluster.GROUP);
                followers += status.leaderId() == leader && status.currentTerm() == term(leader) ? 1 : 0;
            }
        }
        return followers > size / 2;
    }

    // --- submitting and committing commands ---

    /** Submits one command to a server, without retrying. */
    SimCluster.Proposal submitCommand(int nodeId) {
        return cluster.propose(nodeId, 8);
    }

    /** Submits {@code count} commands to a server at the same virtual time. */
    List<SimCluster.Proposal> submitCommand(int nodeId, int count) {
        return Stream.generate(() -> submitCommand(nodeId)).limit(count).toList();
    }

    /**
     * Commits a command and waits until {@code expected} servers have applied it, allowing ten seconds in total and two
     * per attempt. Corresponds to {@code one} in the course.
     */
    long commitCommand(int expected) {
        return commitCommand(8, expected);
    }

    long commitCommand(int bytes, int expected) {
        return cluster.commitCommand(this::leader, bytes, expected, 10_000);
    }

    /** Commits {@code count} commands sequentially with {@link #commitCommand}. */
    void commitCommands(int expected, int count) {
        for (int i = 0; i < count; i++) {
            commitCommand(expected);
        }
    }

    /** Returns the largest size in bytes of the log and hard state on any server's disk. */
    long maxRaftStateBytes() {
        return cluster.nodes().stream()
                .mapToLong(node -> node.disk().raftStateBytes(SimCluster.GROUP))
                .max()
                .orElse(0);
    }
}
