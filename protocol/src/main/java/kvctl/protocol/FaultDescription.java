package kvctl.protocol;

import java.util.List;

/**
 * Reads a {@link FaultStatus#description}, which is the command that injected the fault. Nodes and checkpoints keep no
 * other record of the command's arguments, and every release writes the same text, which makes it part of the wire format.
 */
public final class FaultDescription {
    private FaultDescription() {}

    public static String withoutSeed(String description) {
        return description.replaceFirst(" --seed -?\\d+", "");
    }

    /** Returns the seed option and the options after it, with a leading space, or an empty string without a seed. */
    public static String optionsFromSeed(String description) {
        int start = description.indexOf(" --seed ");
        return start < 0 ? "" : description.substring(start);
    }

    /** Returns the command's name and arguments, with each node of a list as a separate element. */
    public static List<String> words(String description) {
        return List.of(description.split("[ ,]"));
    }

    /** Returns whether the seed has chosen the nodes' places in a partition. */
    public static boolean isRandomPartition(String description) {
        return description.matches("partition (bridge|ring) .*");
    }

    /** Returns the factor of slow motion, which its rounded clock rates do not determine, or 1 for other faults. */
    public static int slowMotionFactor(String description) {
        return description.matches(FaultEffect.SLOW_MOTION_ID + " [1-9][0-9]{0,3}")
                ? Integer.parseInt(words(description).get(1))
                : 1;
    }
}
