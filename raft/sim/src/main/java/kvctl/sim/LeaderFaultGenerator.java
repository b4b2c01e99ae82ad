package kvctl.sim;

import java.util.random.RandomGenerator;
import java.util.zip.CRC32C;
import kvctl.raft.Message;
import kvctl.raft.StateMachine;
import org.jspecify.annotations.Nullable;

/**
 * Generates faults of a Raft group's leader that independent random faults rarely combine into. A seed has at most one
 * type of them, and half of the seeds have none.
 */
final class LeaderFaultGenerator {
    private static final int TRANSFER_INTERVAL_MS = 400;
    private static final int MEAN_CUT_MS = 600;
    private static final int SNAPSHOT_INTERVAL_MS = 50;

    /** A leader numbers its own snapshot transfers from 1, so it ignores the replies to this one. */
    private static final long UNUSED_TRANSFER_ID = 0;

    private final SimCluster cluster;
    private final RandomGenerator random;

    LeaderFaultGenerator(SimCluster cluster) {
        this.cluster = cluster;
        this.random = cluster.simulation().newRandom("leader faults");
    }

    void start(ChaosInjector injector) {
        int type = random.nextInt(4);
        injector.injectPeriodically(random, type == 0 ? TRANSFER_INTERVAL_MS : 0, this::createUnnoticedTransferFault);
        injector.injectPeriodically(random, type == 1 ? SNAPSHOT_INTERVAL_MS : 0, this::createUnneededSnapshotFault);
    }

    private int pickFollower(int leader) {
        int nodeCount = cluster.nodeIds().size();
        return 1 + (leader + random.nextInt(nodeCount - 1)) % nodeCount;
    }

    /**
     * Creates a fault in which the leader transfers its leadership and then receives nothing. Its successor is elected
     * without a timeout, so both consider themselves leader for a while (HAZARDS C3, R14).
     */
    private @Nullable Fault createUnnoticedTransferFault() {
        int leader = cluster.leader();
        if (leader == 0) {
            return null;
        }
        int successor = pickFollower(leader);
        String text = "transfer leadership from S" + leader + " to S" + successor + " and cut the links to S" + leader;
        return Fault.createSingleStepFault(Fault.Kind.ONE_WAY, text, Fault.randomDurationGenerator(MEAN_CUT_MS), on -> {
            cluster.transferLeadership(leader, successor);
            on.nodeIds().forEach(from -> on.network().cutLink(from, leader));
            return () -> on.network().healAll();
        });
    }

    /**
     * Creates a fault that sends the leader's applied state to a follower that does not need it. The snapshot may cover
     * only a prefix of the follower's log (paper §7, HAZARDS S3).
     */
    private @Nullable Fault createUnneededSnapshotFault() {
        int leader = cluster.leader();
        if (leader == 0) {
            return null;
        }
        int follower = pickFollower(leader);
        String text = "S" + leader + " sends S" + follower + " a snapshot that it does not need";
        return Fault.createWithoutRepair(Fault.Kind.REPLAY, text, on -> {
            cluster.sendMessage(leader, follower, createSingleChunkSnapshot(cluster.node(leader)));
            return Fault.NO_REPAIR;
        });
    }

    /** Returns the leader's applied state in one message. Its heartbeat round is 0, which confirms no read or lease. */
    private static Message createSingleChunkSnapshot(SimNode leader) {
        StateMachine.SnapshotSource source =
                leader.stateMachine(SimCluster.GROUP).openSnapshot();
        byte[] data = source.read(Integer.MAX_VALUE);
        source.close();
        CRC32C digest = new CRC32C();
        digest.update(data, 0, data.length);
        return new Message.InstallSnapshot(
                leader.status(SimCluster.GROUP).currentTerm(),
                leader.nodeId(),
                source.lastIncludedIndex(),
                source.lastIncludedTerm(),
                UNUSED_TRANSFER_ID,
                0,
                data,
                true,
                (int) digest.getValue(),
                0);
    }
}
