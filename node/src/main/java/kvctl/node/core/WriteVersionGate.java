package kvctl.node.core;

import kvctl.node.control.ControlMessageSender;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Feature;
import kvctl.protocol.Hello;
import kvctl.protocol.Request;
import kvctl.protocol.Response.Code;
import kvctl.protocol.Response.Refused;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/** Rejects the writes whose log entries a node of an older release could not decode. */
final class WriteVersionGate {
    private final LocalGroups groups;
    private final ControlMessageSender peers;

    WriteVersionGate(LocalGroups groups, ControlMessageSender peers) {
        this.groups = groups;
        this.peers = peers;
    }

    /** Returns the rejection of a write, or null if it may be proposed. */
    @Nullable
    Refused check(Request.Write write) {
        int assumedVersion = write.tag().isNamed() ? Feature.IDEMPOTENCY_KEYS.version() : Hello.OLDEST_VERSION;
        return check(write.op().leastVersion(), assumedVersion);
    }

    /** Returns the rejection of a transaction, or null if it may be proposed. */
    @Nullable
    Refused check(Txn txn) {
        int version = Feature.TRANSACTIONS.version();
        for (Txn.Write write : txn.writes()) {
            version = Math.max(version, leastVersionOf(write.action()));
        }
        return AbsoluteExpiry.isUsedBy(txn) ? checkAbsoluteExpiry() : check(version, Feature.TRANSACTIONS.version());
    }

    /**
     * Returns the rejection of a write with an absolute expiry time, or null if it may be proposed. A node that has not
     * connected blocks it only in a cluster that an older release has created, and only until the first such write.
     */
    @Nullable
    Refused checkAbsoluteExpiry() {
        int version = Feature.ABSOLUTE_EXPIRY.version();
        ReplicaManager replicas = groups.replicaManager();
        boolean isVersionRequired = replicas.wasBootstrappedWithProtocolAtLeast(version)
                || replicas.stateMachinesByGroup().values().stream()
                        .anyMatch(machine -> machine.minVersion() >= version);
        return groups.checkNodesSupport(Feature.ABSOLUTE_EXPIRY, isVersionRequired);
    }

    private static int leastVersionOf(Txn.Action action) {
        // A new action needs a case of its own, with the version that introduces it.
        return switch (action) {
            case PUT, APPEND, DELETE, INCR, EXPIRE, PUBLISH -> Feature.TRANSACTIONS.version();
        };
    }

    /**
     * Returns a rejection if a node could not decode a log entry, and otherwise null.
     *
     * @param assumedVersion a version that the entry needs too, and that a node which has not been reached is assumed
     *     to have
     */
    private @Nullable Refused check(int version, int assumedVersion) {
        int needed = Math.max(version, assumedVersion);
        if (needed == Hello.OLDEST_VERSION) {
            return null;
        }
        Refused outdated = groups.checkNodeProtocolVersions(needed);
        if (outdated != null) {
            return outdated;
        }
        if (version > assumedVersion && !peers.allNodesSupportProtocolVersion(version)) {
            String message = "A node that is down may be too old for this operation; start or remove it first.";
            return new Refused(Code.CONFLICT, message, 0);
        }
        return null;
    }
}
