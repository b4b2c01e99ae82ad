package kvctl.node.topology;

import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Formats and compares the initial layout of a cluster: the parts of a topology from which a node derives configuration
 * 1, and which must therefore be equal on all nodes (HAZARDS M15). Addresses, zones, settings and later changes of the
 * nodes are not part of it, although zones determine the members of groups that the file does not list.
 *
 * <p>The text is stored on disk and sent to peers, so its format must not change. It takes at most 41 KiB. It lists
 * members in the order of the file, because release e324afd5 compares it literally. Comparisons here ignore that order.
 */
public final class InitialLayout {
    /** Begins the line for a ring. The balanced placement has no line, as in the records of older releases. */
    public static final String PLACEMENT_PREFIX = "placement ";

    private static final int MAX_QUOTED_CHARS = 128;

    private InitialLayout() {}

    /** Returns the layout, with one line for each part. */
    public static String format(Topology topology) {
        return formatWithoutController(topology) + "controller " + topology.controller() + "\n";
    }

    /** Returns the layout as the oldest releases recorded it. */
    public static String formatWithoutController(Topology topology) {
        StringBuilder text = new StringBuilder("shards " + topology.shards() + "\n");
        if (topology.placement().isRing()) {
            text.append(PLACEMENT_PREFIX + topology.placement().describe() + "\n");
        }
        for (Topology.Node node : topology.nodes()) {
            if (!node.added()) {
                text.append("node " + node.id() + " " + node.firstName() + "\n");
            }
        }
        for (Topology.Group group : topology.groups()) {
            text.append("group " + group.id() + " " + group.name() + " " + group.nodeIds() + "\n");
        }
        return text.toString();
    }

    /** Returns whether two nodes may be peers. The layout of an older release is empty, and matches any other. */
    public static boolean areCompatible(String layout, String peerLayout) {
        return layout.isEmpty()
                || peerLayout.isEmpty()
                || layout.equals(peerLayout)
                || sortMembers(layout).equals(sortMembers(peerLayout));
    }

    /** Returns the text with the node ids of each group in ascending order. The text may be malformed. */
    public static String sortMembers(String layout) {
        String[] lines = layout.split("\n", -1);
        for (int i = 0; i < lines.length; i++) {
            String line = lines[i];
            int start = line.indexOf('[') + 1;
            if (start > 0 && line.endsWith("]")) {
                String[] ids = line.substring(start, line.length() - 1).split(", ", -1);
                Arrays.sort(ids, (a, b) -> a.length() == b.length() ? a.compareTo(b) : a.length() - b.length());
                lines[i] = line.substring(0, start) + String.join(", ", ids) + "]";
            }
        }
        return String.join("\n", lines);
    }

    /** Describes the first difference between two layouts in one line, or returns null if they are compatible. */
    public static @Nullable String findDifference(String node, String layout, String peer, String peerLayout) {
        if (areCompatible(layout, peerLayout)) {
            return null;
        }
        Map<String, String> lines = indexByPart(layout);
        Map<String, String> peerLines = indexByPart(peerLayout);
        Set<String> parts = new LinkedHashSet<>(lines.keySet());
        parts.addAll(peerLines.keySet());
        for (String part : parts) {
            String line = lines.get(part);
            String peerLine = peerLines.get(part);
            if (line == null || peerLine == null) {
                return "only " + (line == null ? peer + " has " + quote(peerLine) : node + " has " + quote(line));
            }
            if (!line.equals(peerLine)) {
                return node + " has " + quote(line) + ", but " + peer + " has " + quote(peerLine);
            }
        }
        return "their parts are in a different order";
    }

    /** Returns the lines by the part that they describe, such as "shards" or "group 2". */
    private static Map<String, String> indexByPart(String layout) {
        Map<String, String> lines = new LinkedHashMap<>();
        for (String line : sortMembers(layout).split("\n", -1)) {
            String[] tokens = line.split(" ", 3);
            boolean hasId = tokens.length == 3 && (tokens[0].equals("node") || tokens[0].equals("group"));
            lines.put(hasId ? tokens[0] + " " + tokens[1] : tokens[0], line);
        }
        return lines;
    }

    /** Quotes a line that may come from another process, so that it cannot be used to forge log lines. */
    private static String quote(String line) {
        return "'"
                + line.substring(0, Math.min(line.length(), MAX_QUOTED_CHARS)).replaceAll("[^ -~]", "?") + "'";
    }
}
