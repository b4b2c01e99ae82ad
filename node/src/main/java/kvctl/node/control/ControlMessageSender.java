package kvctl.node.control;

import kvctl.protocol.Feature;
import org.jspecify.annotations.Nullable;

/**
 * Sends control messages to other nodes. It never blocks: a message that cannot be sent is dropped, and a caller that
 * needs a response retries.
 */
public interface ControlMessageSender {
    void send(int toNodeId, ControlMessage message);

    /**
     * Returns whether the nodes that the feature's gate names support the feature.
     *
     * @param isVersionRequired whether the cluster needs the feature's version already, so that a node which has not
     *     connected is assumed to have it
     */
    default boolean canUse(Feature feature, boolean isVersionRequired) {
        return feature.gate() == Feature.Gate.ALL_NODES && !isVersionRequired
                ? allNodesSupportProtocolVersion(feature.version())
                : findNodeWithout(feature) == null;
    }

    /** Returns whether the nodes that the feature's gate names support the feature. */
    default boolean canUse(Feature feature) {
        return canUse(feature, false);
    }

    /** Returns the name of a node that is known to block the feature, or null if there is none. */
    default @Nullable String findNodeWithout(Feature feature) {
        return findOutdatedNode(feature.version(), feature.gate() == Feature.Gate.CONNECTED_NODES);
    }

    /**
     * Returns the name of a node that does not support this protocol version and so cannot decode its log entries, or
     * null if no such node is known.
     *
     * @param connectedOnly if false, a disconnected node that ran an older version when it was last seen also counts,
     *     because it would stop at such an entry when it returns
     */
    default @Nullable String findOutdatedNode(int version, boolean connectedOnly) {
        return null;
    }

    /** Returns whether {@link #findOutdatedNode} could name this node. */
    default boolean isOutdated(int nodeId, int version, boolean connectedOnly) {
        return findOutdatedNode(version, connectedOnly) != null;
    }

    /**
     * Returns whether every other node is known to support this protocol version. The result is false while some node
     * has not connected yet.
     */
    default boolean allNodesSupportProtocolVersion(int version) {
        return true;
    }

    /**
     * Returns whether the given node is connected with a data directory whose identity differs from
     * {@code incarnation}.
     */
    default boolean isConnectedWithOtherIncarnation(int nodeId, long incarnation) {
        return false;
    }
}
