package kvctl.sim;

import java.util.List;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Adapts a {@link SimCluster} with a single Raft group so that {@link ChaosInjector} can inject faults into it. */
final class RaftGroupFaultTarget implements ChaosInjector.Target {
    private final SimCluster cluster;
    private final ChaosInjector injector;

    RaftGroupFaultTarget(SimCluster cluster, RandomizedRunConfig swarm) {
        this.cluster = cluster;
        this.injector = new ChaosInjector(cluster.simulation(), this, swarm.links(), swarm.faults());
    }

    ChaosInjector chaosInjector() {
        return injector;
    }

    @Override
    public List<Integer> nodeIds() {
        return cluster.nodeIds();
    }

    @Override
    public SimProcess nodeProcess(int nodeId) {
        return cluster.node(nodeId);
    }

    @Override
    public SimNetwork<?> network() {
        return cluster.network();
    }

    @Override
    public int findLeader(RandomGenerator rng) {
        return cluster.leader();
    }

    @Override
    public void crashNode(int nodeId) {
        cluster.crash(nodeId);
    }

    @Override
    public Fault createDiskRollbackFault(int nodeId, RandomGenerator rng) {
        String text = "S" + nodeId + " restarts with a rolled-back disk";
        return new Fault(
                Fault.Kind.ROLLBACK,
                text,
                List.of(ChaosInjector.createStopAndRestartStep(
                        nodeId, on -> ((RaftGroupFaultTarget) on).tryRollBackDisk(nodeId))));
    }

    /**
     * Crashes a node and rolls back its disk, unless that would leave no majority with intact disks. Committed data
     * survives only while a majority still has it.
     */
    private boolean tryRollBackDisk(int nodeId) {
        if (!cluster.node(nodeId).isUp() || !cluster.canSurviveDataLossOn(nodeId)) {
            return false;
        }
        cluster.crash(nodeId, SimDisk.CrashOutcome.ROLLED_BACK);
        return true;
    }

    @Override
    public Fault createDiskErrorFault(int nodeId, RandomGenerator rng) {
        int n = 1 + rng.nextInt(20);
        return Fault.createWithoutRepair(
                Fault.Kind.DISK_ERROR, "disk of S" + nodeId + " fails at write " + n + " from now", on -> {
                    ((RaftGroupFaultTarget) on).cluster.node(nodeId).disk().failNthWrite(n);
                    return Fault.NO_REPAIR;
                });
    }

    @Override
    public void setDiskFailureHandler(Consumer<SimProcess> handler) {
        cluster.setDiskFailureHandler(handler);
    }

    @Override
    public void setDiskLatency(int nodeId, long meanUs) {
        SimDisk disk = cluster.node(nodeId).disk();
        if (meanUs == 0) {
            disk.setLatency(100, 300);
        } else {
            disk.setLatency(1_000, meanUs);
        }
    }

    @Override
    public @Nullable Fault createLeadershipTransferAction(RandomGenerator rng) {
        int leader = cluster.leader();
        if (leader == 0) {
            return null;
        }
        int to = 1 + rng.nextInt(cluster.nodeIds().size());
        return Fault.createWithoutRepair(Fault.Kind.ASKED, "transfer leadership from S" + leader + " to S" + to, on -> {
            ((RaftGroupFaultTarget) on).cluster.transferLeadership(leader, to);
            return Fault.NO_REPAIR;
        });
    }
}
