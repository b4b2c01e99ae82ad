package kvctl.node.core;

import kvctl.node.control.ControlMessage.ClusterVersionRequest;
import kvctl.node.controller.Controller;
import kvctl.node.controller.DesiredMembership;
import kvctl.protocol.Hello;
import kvctl.protocol.RefusalFact;
import kvctl.protocol.Response.Code;
import kvctl.protocol.Response.Refused;
import kvctl.protocol.ShardMap;
import kvctl.raft.CompletionCallback;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a leader may propose a log entry that an older release cannot decode. That is allowed up to the
 * node's {@link DataVersion}, which rises only to a version that all nodes support.
 *
 * <p>A new cluster starts with the version of its nodes. An upgraded cluster keeps its version, and can be rolled back,
 * until a leader needs a newer entry and has seen that all nodes support it. The controller then stores the version,
 * and every node receives it with the shard map. Only the node's event loop thread uses this class.
 */
final class ClusterVersionGate {
    private final LocalGroups groups;
    private final NodeCore.PeerTransport transport;
    private final DataVersion dataVersion;

    ClusterVersionGate(LocalGroups groups, NodeCore.PeerTransport transport, DataVersion dataVersion) {
        this.groups = groups;
        this.transport = transport;
        this.dataVersion = dataVersion;
    }

    /** Adopts a version that all nodes support, and refuses older peers from then on. */
    void adopt(int version) {
        dataVersion.raiseTo(version);
        transport.requirePeerVersion(dataVersion.get());
    }

    /** Adopts the version of the nodes that have just bootstrapped the cluster together. */
    void onClusterBootstrapped() {
        adopt(groups.latestMap().nodes().stream()
                .mapToInt(node -> transport.protocolVersionOf(node.nodeId()))
                .reduce(Hello.VERSION, Math::min));
    }

    /**
     * Returns null if the entries of a protocol version may be proposed, or else a rejection. If all nodes support them, it asks the
     * controller to store that, and the rejection makes the client retry.
     */
    @Nullable
    Refused check(int needed) {
        if (needed <= dataVersion.get()) {
            return null;
        }
        for (ShardMap.Node node : groups.latestMap().nodes()) {
            int version = transport.protocolVersionOf(node.nodeId());
            if (version == 0) {
                return RefusalFact.UNSUPPORTED_FEATURE.refuse(node.name()
                        + " is unreachable, and may run an older release of kvctl, which can't do this. Start it with"
                        + " this release, or remove it.");
            } else if (version < needed) {
                return Hello.refuseOlderNode(node.name());
            }
        }
        for (int nodeId : groups.latestMap().group(ShardMap.CONTROLLER).nodeIds()) {
            if (nodeId == groups.replicaManager().localNode().id()) {
                store(needed);
            } else {
                transport.send(nodeId, new ClusterVersionRequest(needed));
            }
        }
        return new Refused(Code.BUSY, "The controller has yet to record that all nodes are upgraded.", 0);
    }

    /** Stores the version of a new cluster once it has a node or a disk that did not take part in the bootstrap. */
    void storeForLaterNodes(DesiredMembership membership) {
        if (dataVersion.get() > Math.max(Hello.OLDEST_VERSION, membership.clusterVersion())
                && !(membership.addedNodes().isEmpty()
                        && membership.incarnations().isEmpty())) {
            store(dataVersion.get());
        }
    }

    /**
     * Proposes the version if this node leads the controller and knows of no older node. It waits for unapplied entries,
     * which may add a node or store the version already.
     */
    void store(int version) {
        Controller controller = groups.replicaManager().controllerStateMachine();
        if (controller != null
                && groups.leaders().isLeader(ShardMap.CONTROLLER)
                && groups.raft().replicaStatus(ShardMap.CONTROLLER).lastLogIndex() == controller.lastApplied()
                && version > controller.desiredMembership().clusterVersion()
                && controller.shardMap().nodes().stream()
                        .mapToInt(node -> transport.protocolVersionOf(node.nodeId()))
                        .allMatch(known -> known == 0 || known >= version)) {
            groups.raft()
                    .propose(ShardMap.CONTROLLER, Controller.encodeClusterVersion(version), CompletionCallback.IGNORE);
        }
    }
}
