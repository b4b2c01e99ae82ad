package kvctl.node.topology;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import kvctl.protocol.Change;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Finds names that would belong to both a node and a group, which makes commands and messages ambiguous. Older releases
 * allowed such names, so only new nodes and groups are checked, and never by a state machine or the topology reader.
 */
public final class NameConflicts {
    private NameConflicts() {}

    /** Returns why a node or group that the change adds cannot have its name, or null if there is no conflict. */
    public static @Nullable String findInChange(ShardMap current, Change change) {
        if (change instanceof Change.AddNode add) {
            return findForNode(current, add.name());
        }
        if (change instanceof Change.Join join) {
            for (Change.NewGroup group : join.groups()) {
                if (isNode(current, group.name()) && !isGroup(current, group.name())) {
                    return "'" + group.name() + "' is the name of a node; choose another name for the group.";
                }
            }
        }
        return null;
    }

    /** Returns why a node cannot be added with this name, or null if there is no conflict or the node exists. */
    public static @Nullable String findForNode(ShardMap current, String name) {
        return isGroup(current, name) && !isNode(current, name)
                ? "'" + name + "' is the name of a group; choose another name for the node."
                : null;
    }

    /**
     * Returns a name that the topology would newly give to both a node and a group, or null if there is none. Nodes
     * and groups that the topology drops still count, because they are removed after the new ones have been added.
     *
     * @param current the map of the cluster that the topology is applied to, or null for a new cluster
     */
    public static @Nullable String findInTopology(@Nullable ShardMap current, Topology desired) {
        Set<String> groups = new HashSet<>(desired.program() == null ? List.of(Topology.CONTROLLER) : List.of());
        desired.groups().forEach(group -> groups.add(group.name()));
        for (Topology.Node node : desired.present()) {
            if (!isNode(current, node.name()) && (groups.contains(node.name()) || isGroup(current, node.name()))) {
                return node.name();
            }
        }
        for (Topology.Group group : desired.groups()) {
            if (!isGroup(current, group.name()) && isNode(current, group.name())) {
                return group.name();
            }
        }
        return null;
    }

    /** Returns whether neither a node nor a group has the name. */
    public static boolean isUnused(ShardMap map, String name) {
        return !isNode(map, name) && !isGroup(map, name);
    }

    private static boolean isNode(@Nullable ShardMap map, String name) {
        return map != null && map.nodes().stream().anyMatch(node -> node.name().equals(name));
    }

    private static boolean isGroup(@Nullable ShardMap map, String name) {
        return map != null && map.group(name) != null;
    }
}
