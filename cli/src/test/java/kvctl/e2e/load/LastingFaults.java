package kvctl.e2e.load;

import static org.awaitility.Awaitility.await;

import java.time.Duration;
import kvctl.e2e.load.LoadCase.Fault;

/** Injects the fault of a {@link LoadCase} by means that work with every release. */
final class LastingFaults {
    private static final String TRACE_LOG = "strace.log";

    private final LoadCase test;
    private final DeployedCluster cluster;
    private Process tracer;

    LastingFaults(LoadCase test, DeployedCluster cluster) {
        this.test = test;
        this.cluster = cluster;
    }

    /** Sets up the conditions that already hold while the load warms up. */
    void prepare() {
        if (test.job() == LoadCase.Job.REPLICA_BEHIND_NARROW_LINK) {
            cluster.run(limitRate("db4", LoadCase.NARROW_RECEIVER_BYTES_PER_S))
                    .join()
                    .requireSuccess();
        }
        switch (test.fault()) {
            case SLOW_SYNCS -> inject("disk n1,n2 slow 10ms");
            case DISTANCE -> inject("delay all 15ms");
            case NARROW_UPLINKS -> {
                for (int id = 1; id <= DeployedCluster.NODES; id++) {
                    cluster.runOnHost(id, limitRate("eth0", LoadCase.NARROW_UPLINK_BYTES_PER_S));
                }
            }
            // Reads that are as slow as on a network volume make the node prefetch its rows.
            case STALLED_LEADER_READS -> delayLeaderReads("1ms");
            default -> {}
        }
    }

    /** Injects the faults of a single node, which the cluster must work around. */
    void start() {
        switch (test.fault()) {
            case SLOW_LEADER_LINKS -> inject("delay n1 n2,n3 200ms");
            case STALLED_LEADER_READS -> stallLeaderReads();
            case SLOW_FOLLOWER_DISK -> inject("disk n2 slow 400ms");
            case CUT_LEADER_LINK -> inject("cut n1 n3");
            default -> {}
        }
    }

    /** Returns whether the fault has taken effect, if the command that injects it cannot confirm that. */
    boolean hasHappened() {
        return test.fault() != Fault.STALLED_LEADER_READS
                || tracer.isAlive() && cluster.read(TRACE_LOG).contains("pread64");
    }

    private static String limitRate(String device, int bytesPerS) {
        return "tc qdisc add dev " + device + " root tbf burst 16k latency 50ms rate " + bytesPerS + "bps";
    }

    private void inject(String command) {
        cluster.runKvctl(command).join().requireSuccess();
    }

    /** The node is paused while the tracer is replaced, because untraced, fast reads would turn its prefetching off. */
    private void stallLeaderReads() {
        cluster.signalNode(1, "STOP");
        tracer.destroy();
        tracer.onExit().join();
        delayLeaderReads("600s");
        await().pollInterval(Duration.ofMillis(5))
                .until(() -> cluster.read("tracer-600s.log").contains("attached"));
        cluster.signalNode(1, "CONT");
    }

    private void delayLeaderReads(String delay) {
        String options = "-f -s 0 -e trace=pread64 -e inject=pread64:delay_enter=" + delay;
        tracer = cluster.start(
                "strace " + options + " -o " + TRACE_LOG + " -p " + cluster.pid(1), "tracer-" + delay + ".log");
    }
}
