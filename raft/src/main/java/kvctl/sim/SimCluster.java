package kvctl.sim;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import kvctl.raft.CompletionCallback;
import kvctl.raft.Entry;
import kvctl.raft.Members;
import kvctl.raft.Message;
import kvctl.raft.MultiRaft;
import kvctl.raft.Outbox;
import kvctl.raft.RaftConfig;
import kvctl.raft.RaftStatus;

/**
 * A simulated Raft cluster of nodes 1..n on one virtual clock. Every node has a replica of every group, and an
 * {@link InvariantChecker} monitors each group. Operations take effect at the current virtual time. Time advances only
 * in {@link #runFor}, {@link #runUntil}, {@link #commitCommand} and the {@code await} methods, which throw a
 * {@link PropertyViolationException} as soon as a property is violated.
 */
public final class SimCluster {
    /** The id of the first Raft group, which is the only one unless the options specify more. */
    public static final int GROUP = 1;

    /**
     * The size and Raft configuration of a simulated cluster.
     *
     * @param nodes the number of nodes
     * @param groups the number of groups, each with a replica on every node
     * @param heartbeatMs see {@link RaftConfig}
     * @param electionTimeoutMinMs see {@link RaftConfig}
     * @param electionTimeoutMaxMs see {@link RaftConfig}
     * @param limits see {@link RaftConfig}
     * @param snapshotBytes the approximate size of a state machine snapshot
     */
    public record Options(
            int nodes,
            int groups,
            int heartbeatMs,
            int electionTimeoutMinMs,
            int electionTimeoutMaxMs,
            RaftConfig.Limits limits,
            int snapshotBytes) {
        public static Options of(int nodes) {
            return new Options(nodes, 1, 50, 300, 600, RaftConfig.Limits.DEFAULT, 100);
        }

        public Options withLimits(RaftConfig.Limits newLimits) {
            return new Options(
                    nodes, groups, heartbeatMs, electionTimeoutMinMs, electionTimeoutMaxMs, newLimits, snapshotBytes);
        }
    }

    private record Packet(int groupId, Message message) implements SimNetwork.Packet {
        @Override
        public long sizeBytes() {
            return MessageInfo.sizeBytes(message);
        }

        @Override
        public long digest() {
            return MessageInfo.digest(message);
        }

        @Override
        public String text() {
            return MessageInfo.text(message);
        }
    }

    private final Simulation simulation;
    private final Options options;
    private final SimNetwork<Packet> network;
    private final TreeMap<Integer, SimDisk> disks = new TreeMap<>();
    private final TreeMap<Integer, SimNode> nodes = new TreeMap<>();
    private final TreeMap<Integer, InvariantChecker> checks = new TreeMap<>();
    private final TreeMap<Integer, Integer> waiting = new TreeMap<>();
    private Members first;
    private Consumer<? super SimNode> onDiskFailure = node -> {};
    private Function<SimNode, RandomGenerator> timeouts = this::drawnTimeouts;

    public SimCluster(Simulation simulation, Options options) {
        this.simulation = simulation;
        this.options = options;
        this.network = new SimNetwork<>(simulation, options.nodes(), this::sent, this::receive);
        for (int nodeId = 1; nodeId <= options.nodes(); nodeId++) {
            SimDisk disk = new SimDisk(nodeId, simulation.random("disk " + nodeId), new DiskWatch());
            disks.put(nodeId, disk);
            nodes.put(nodeId, new SimNode(nodeId, simulation, disk, outboxOf(nodeId), this::program, new NodeWatch()));
        }
        for (int groupId = 1; groupId <= options.groups(); groupId++) {
            checks.put(groupId, new InvariantChecker(groupId, disks, logBytesMax(options.limits())));
        }
        begunBy(options.nodes());
    }

    /** Creates and starts a cluster of {@code nodeCount} nodes with one group and a healthy network. */
    public static SimCluster started(long seed, int nodeCount) {
        return new SimCluster(new Simulation(seed), Options.of(nodeCount)).startAll();
    }

    /**
     * Returns the largest log size that the invariant checker accepts. While a snapshot is in flight, a leader
     * postpones compaction until its log is four times the usual limit (HAZARDS S6). There is no bound if an event-loop
     * iteration applies fewer bytes than the leader accepts, because applying can then fall behind indefinitely.
     */
    private static long logBytesMax(RaftConfig.Limits limits) {
        return limits.applyBytes() < limits.uncommittedBytes()
                ? Long.MAX_VALUE
                : 5 * limits.snapshotBytes() + 2 * limits.uncommittedBytes() + limits.messageBytes();
    }

    // --- wiring ---

    private void program(SimNode node, MultiRaft turn, long nowMs) {
        waiting.put(node.nodeId(), 0);
        for (int groupId : checks.keySet()) {
            RaftConfig config = new RaftConfig(
                    node.nodeId(),
                    nodeIds().subList(0, first.voters().size()),
                    options.heartbeatMs(),
                    options.electionTimeoutMinMs(),
                    options.electionTimeoutMaxMs(),
                    options.limits());
            SimMachine machine = new SimMachine(
                    groupId, node.nodeId(), node.disk(), options.snapshotBytes(), first, new MachineWatch());
            node.machines().put(groupId, machine);
            checks.get(groupId).started(node.nodeId());
            turn.add(groupId, config, machine, timeouts.apply(node), nowMs);
        }
    }

    /**
     * Makes only the first {@code count} nodes initial members of the groups. The replicas on the other nodes wait to
     * be added. Must be called before the nodes are started.
     */
    SimCluster begunBy(int count) {
        first = Members.of(nodeIds().subList(0, count));
        checks.values().forEach(each -> each.members().begins(first));
        disks.tailMap(count, false).values().forEach(SimDisk::joins);
        return this;
    }

    /**
     * Creates a separate election timeout generator for each group on a node. This models nodes on separate machines
     * and spreads the leaders across the nodes (HAZARDS A7).
     */
    private RandomGenerator drawnTimeouts(SimNode node) {
        int group = node.machines().size();
        String name = "timeouts " + node.nodeId() + " " + node.incarnation();
        return simulation.random(group == GROUP ? name : name + " " + group);
    }

    /** Replaces the source of election timeouts, so that a scripted test can choose which node times out first. */
    void timeouts(Function<SimNode, RandomGenerator> chosen) {
        timeouts = chosen;
    }

    private Outbox outboxOf(int from) {
        return (groupId, to, message) -> network.send(from, to, new Packet(groupId, message));
    }

    private void sent(int from, int to, Packet packet) {
        int groupId = packet.groupId();
        Message message = packet.message();
        checks.get(groupId).sent(from, message);
        if (message instanceof Message.RequestVoteReply reply) {
            checks.get(groupId).voteSent(from, to, reply);
        }
    }

    private void receive(int from, int to, Packet packet) {
        nodes.get(to).receive(packet.groupId(), from, packet.message());
    }

    private final class DiskWatch implements SimDisk.Watcher {
        @Override
        public void saving(int groupId, int nodeId, DiskImage.Change change) {
            checks.get(groupId).saving(nodeId, change);
            simulation
                    .trace()
                    .note(simulation.nowUs(), nodeId, change.digest(), () -> "S" + nodeId + " saves " + change);
        }

        @Override
        public void durable(int groupId, int nodeId, List<Entry> entries) {
            checks.get(groupId).durable(nodeId, entries);
        }

        @Override
        public void recovered(int groupId, int nodeId) {
            checks.get(groupId).recovered(nodeId);
        }
    }

    private final class NodeWatch implements SimNode.Watcher {
        @Override
        public void stepped(SimNode node) {
            for (Map.Entry<Integer, InvariantChecker> group : checks.entrySet()) {
                RaftStatus status = node.status(group.getKey());
                group.getValue().stepped(node.nodeId(), node.incarnation(), status);
            }
        }

        @Override
        public void diskFailed(SimNode node) {
            onDiskFailure.accept(node);
        }
    }

    private final class MachineWatch implements SimMachine.Watcher {
        @Override
        public void applied(int groupId, int nodeId, Entry entry, SimMachine.State after) {
            checks.get(groupId).applied(nodeId, entry, after);
        }

        @Override
        public void applied(int groupId, int nodeId, List<Entry> entries) {
            long digest = entries.get(entries.size() - 1).index();
            simulation
                    .trace()
                    .note(
                            simulation.nowUs(),
                            nodeId,
                            digest,
                            () -> "S" + nodeId + " applies " + MessageInfo.text(entries));
        }

        @Override
        public void installed(int groupId, int nodeId, SimMachine.State state) {
            checks.get(groupId).stateIs(nodeId, state);
            simulation
                    .trace()
                    .note(simulation.nowUs(), nodeId, state.hash(), () -> "S" + nodeId + " installs " + state);
        }
    }

    // --- accessors ---

    public Simulation simulation() {
        return simulation;
    }

    public Options options() {
        return options;
    }

    public SimNetwork<?> network() {
        return network;
    }

    public SimNode node(int nodeId) {
        return nodes.get(nodeId);
    }

    public Collection<SimNode> nodes() {
        return nodes.values();
    }

    public List<Integer> nodeIds() {
        return IntStream.rangeClosed(1, options.nodes()).boxed().toList();
    }

    InvariantChecker checks() {
        return checks.get(GROUP);
    }

    InvariantChecker checks(int groupId) {
        return checks.get(groupId);
    }

    /** Returns the number of proposals and reads on running nodes that have not completed yet. */
    public int waiting() {
        return waiting.values().stream().mapToInt(Integer::intValue).sum();
    }

    /** Sets the handler that is called after a failed disk write has crashed a node. */
    public void onDiskFailure(Consumer<? super SimNode> reaction) {
        onDiskFailure = reaction;
    }

    /** Enables recording of the trace as text, with one column per node that shows its replica of the first group. */
    public SimCluster recordTrace() {
        simulation.trace().record(options.nodes(), this::stateOf);
        return this;
    }

    /** Formats a node's role, term, commit index and last log index for its column in the trace. */
    public String stateOf(int nodeId) {
        SimNode node = nodes.get(nodeId);
        if (!node.up()) {
            return "down";
        }
        RaftStatus status = node.status(GROUP);
        char role = "FPCL".charAt(status.role().ordinal());
        return "" + role + status.currentTerm() + " " + status.commitIndex() + "/" + status.lastLogIndex()
                + (status.forgetful() ? "?" : "") + (node.paused() ? " zzz" : "");
    }

    /** Returns true if the replica is still on its node's disk and that disk is not missing any durable writes. */
    boolean remembers(Members.Member member) {
        SimDisk disk = disks.get(member.nodeId());
        return disk.replica() == member.replica() && !disk.everForgetful(GROUP);
    }

    /**
     * Returns true if a majority of intact replicas would remain, in every membership that could take effect, if the
     * given node lost its data.
     */
    boolean survivesWithout(int nodeId) {
        return checks().members().survives(member -> member.nodeId() != nodeId && remembers(member));
    }

    // --- process operations ---

    public SimCluster startAll() {
        nodes.values().stream().filter(node -> !node.up()).forEach(SimNode::start);
        return this;
    }

    public void crash(int nodeId) {
        crash(nodeId, SimDisk.Comeback.WHOLE);
    }

    public void crash(int nodeId, SimDisk.Comeback comeback) {
        waiting.put(nodeId, 0);
        nodes.get(nodeId).crash(comeback);
    }

    public void start(int nodeId) {
        nodes.get(nodeId).start();
    }

    public void restart(int nodeId) {
        crash(nodeId);
        start(nodeId);
    }

    public void pause(int nodeId) {
        nodes.get(nodeId).pause();
    }

    public void resume(int nodeId) {
        nodes.get(nodeId).resume();
    }

    // --- network operations ---

    public void isolate(int nodeId) {
        network.isolate(nodeId);
    }

    public void heal() {
        network.healAll();
    }

    // --- client operations ---

    /** Tracks the outcome of one client proposal. */
    public final class Proposal implements CompletionCallback {
        private final byte[] command;
        private final int nodeId;
        private final int incarnation;
        private Failure failure;
        private long index;
        private int answersSeen;

        private Proposal(byte[] command, int nodeId) {
            this.command = command;
            this.nodeId = nodeId;
            this.incarnation = nodes.get(nodeId).incarnation();
        }

        /** Returns true if the proposal was committed and applied. */
        public boolean done() {
            return index > 0;
        }

        public boolean answered() {
            return answersSeen > 0;
        }

        /** Returns the log index of the proposal, or 0 unless it {@linkplain #isApplied was applied}. */
        public long index() {
            return index;
        }

        /** Returns the reason why the proposal failed, or null if it has not failed. */
        public Failure failure() {
            return failure;
        }

        @Override
        public void done(long atIndex, Object reply) {
            index = atIndex;
            answeredNow();
            checks().answers().done(command, atIndex, reply, simulation.nowUs());
        }

        @Override
        public void failed(Failure why) {
            failure = why;
            answeredNow();
            checks().answers().failed(command, why);
        }

        private void answeredNow() {
            InvariantChecker.require(
                    ++answersSeen == 1, Property.ANSWERED_ONCE, "a proposal at S%d has two answers", nodeId);
            answeredOnce(nodeId, incarnation);
        }
    }

    private void answeredOnce(int nodeId, int incarnation) {
        if (nodes.get(nodeId).incarnation() == incarnation) {
            waiting.merge(nodeId, -1, Integer::sum);
        }
    }

    /** Proposes a new command of {@code size} bytes on the given node, whether or not that node is the leader. */
    public Proposal propose(int nodeId, int size) {
        Proposal proposal = new Proposal(checks().answers().command(size), nodeId);
        if (nodes.get(nodeId).up()) {
            waiting.merge(nodeId, 1, Integer::sum);
            nodes.get(nodeId).execute(turn -> turn.propose(GROUP, proposal.command, proposal));
        }
        return proposal;
    }

    /** The protocol used to serve a linearizable read. */
    public enum Way {
        /** The leader confirms its leadership with a majority (ReadIndex). */
        ROUND,
        /** The leader serves the read without contacting other nodes while its lease is valid. */
        LEASE,
        /** A follower obtains a read index from the leader and serves the read itself. */
        HERE
    }

    /** Requests a linearizable read on a node, and runs {@code onGranted} if the read may be served. */
    public void read(int nodeId, Runnable granted) {
        read(nodeId, Way.ROUND, granted);
    }

    /**
     * Requests a linearizable read using the given mode, and also checks the freshness that the replica reports for its
     * state.
     */
    void read(int nodeId, Way way, Runnable granted) {
        SimNode node = nodes.get(nodeId);
        if (!node.up()) {
            return;
        }
        long before = checks().answers().acknowledged();
        int incarnation = node.incarnation();
        waiting.merge(nodeId, 1, Integer::sum);
        CompletionCallback waiter = new CompletionCallback() {
            private int answersSeen;

            @Override
            public void done(long index, Object reply) {
                once();
                checks().answers().read(before, index, node.machine(GROUP).lastApplied());
                granted.run();
            }

            @Override
            public void failed(Failure why) {
                once();
            }

            private void once() {
                InvariantChecker.require(
                        ++answersSeen == 1, Property.ANSWERED_ONCE, "a read at S%d has two answers", nodeId);
                answeredOnce(nodeId, incarnation);
            }
        };
        node.execute(turn -> {
            if (!node.clockStoodStill()) {
                long applied = node.machine(GROUP).lastApplied();
                checks().answers().looked(nodeId, turn.recency(GROUP, node.nowMs()), applied, simulation.nowUs());
            }
            if (way == Way.HERE) {
                turn.readHere(GROUP, waiter);
            } else if (way == Way.ROUND || !turn.readUnderLease(GROUP, waiter, node.nowMs())) {
                turn.read(GROUP, waiter);
            }
        });
    }

    /** Asks a node to transfer its leadership to node {@code to}. */
    public void transfer(int nodeId, int to) {
        SimNode node = nodes.get(nodeId);
        node.execute(turn -> turn.transferLeadership(GROUP, to, node.nowMs()));
    }

    // --- advancing time ---

    public void runFor(long ms) {
        simulation.runFor(ms * 1000);
    }

    /**
     * Advances virtual time until {@code condition} is true, for at most {@code limitMs}. Returns whether the condition
     * became true.
     */
    public boolean until(BooleanSupplier goal, long limitMs) {
        return simulation.runUntil(goal, limitMs * 1000);
    }

    /** Returns the id of the leader with the highest term among the running nodes, or 0 if there is none. */
    public int leader() {
        int leader = 0;
        long term = -1;
        for (SimNode node : nodes.values()) {
            if (node.up() && !node.paused()) {
                RaftStatus status = node.status(GROUP);
                if (status.role() == RaftStatus.Role.LEADER && status.currentTerm() > term) {
                    leader = node.nodeId();
                    term = status.currentTerm();
                }
            }
        }
        return leader;
    }

    /** Advances virtual time until a majority follows the same leader, and returns the id of that leader. */
    public int awaitLeader(long limitMs) {
        InvariantChecker.require(until(this::led, limitMs), Property.CONVERGENCE, "no leader within %d ms", limitMs);
        return leader();
    }

    private boolean led() {
        int leader = leader();
        if (leader == 0) {
            return false;
        }
        RaftStatus led = nodes.get(leader).status(GROUP);
        return MemberChecks.isMajority(led.members().voters(), member -> {
            SimNode node = nodes.get(member.nodeId());
            RaftStatus status = node.runs() ? node.status(GROUP) : null;
            return status != null && status.currentTerm() == led.currentTerm() && status.leaderId() == leader;
        });
    }

    /** Returns the number of nodes, running or not, whose state machine has applied the entry at {@code index}. */
    public int appliedBy(long index) {
        int count = 0;
        for (SimDisk disk : disks.values()) {
            count += disk.state(GROUP).index() >= index ? 1 : 0;
        }
        return count;
    }

    /**
     * Proposes a command to the current leader, waits until at least {@code expected} nodes have applied it, and
     * returns its log index. A failed attempt is retried with a new command, like the {@code one} function of the MIT
     * 6.5840 tests.
     */
    public long agree(int size, int expected, long limitMs) {
        return agree(this::leader, size, expected, limitMs);
    }

    /**
     * Commits a command and waits until {@code expected} nodes have applied it, using {@code leaderFinder} to choose
     * the node for each attempt.
     */
    long agree(IntSupplier leads, int size, int expected, long limitMs) {
        long endUs = simulation.nowUs() + limitMs * 1000;
        while (simulation.nowUs() < endUs) {
            int leader = leads.getAsInt();
            if (leader == 0) {
                runFor(20);
                continue;
            }
            Proposal proposal = propose(leader, size);
            long limitUs = Math.min(2_000_000, endUs - simulation.nowUs());
            simulation.runUntil(
                    () -> proposal.failure() != null || proposal.done() && appliedBy(proposal.index()) >= expected,
                    limitUs);
            if (proposal.done() && appliedBy(proposal.index()) >= expected) {
                return proposal.index();
            }
        }
        throw new Violation(
                Property.CONVERGENCE, "no agreement of " + expected + " nodes within " + limitMs + " ms: " + this);
    }

    /**
     * Advances virtual time until all nodes have identical logs and states, no request is pending, and no replica is
     * recovering.
     */
    public void awaitEqual(long limitMs) {
        InvariantChecker.require(
                until(this::equal, limitMs), Property.CONVERGENCE, "not equal within %d ms: %s", limitMs, this);
    }

    private boolean equal() {
        SimDisk first = disks.get(1);
        for (SimNode node : nodes.values()) {
            if (!node.up() || node.status(GROUP).forgetful()) {
                return false;
            }
            DiskImage.Group group = node.disk().current(GROUP);
            if (!group.state.equals(first.state(GROUP))
                    || group.lastIndex() != first.current(GROUP).lastIndex()
                    || group.lastTerm() != first.current(GROUP).lastTerm()
                    || group.state.index() != group.lastIndex()) {
                return false;
            }
        }
        return waiting() == 0;
    }

    @Override
    public String toString() {
        StringBuilder text = new StringBuilder("at " + simulation.nowUs() / 1000 + " ms");
        for (int nodeId : nodeIds()) {
            text.append(", S").append(nodeId).append(' ').append(stateOf(nodeId));
            text.append(" applied ").append(disks.get(nodeId).state(GROUP).index());
        }
        return text.append(", waiting ").append(waiting()).toString();
    }
}
