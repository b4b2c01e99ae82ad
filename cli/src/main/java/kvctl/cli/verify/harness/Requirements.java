package kvctl.cli.verify.harness;

import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;

/**
 * The number of nodes and the capabilities that a test case requires of the cluster.
 *
 * @param servers the group size in the original test suite; on a smaller cluster the case runs with a smaller group,
 *     which must have at least {@value #MIN_NODES} nodes
 * @param capabilities the kinds of operations that the cluster must allow
 */
public record Requirements(int servers, Set<Power> powers) {
    /** The smallest group that still has a majority when one node fails. */
    public static final int LEAST = 3;

    static final String PAUSED = "moves are paused (kvctl migrate resume)";

    /** A kind of disruptive operation that a cluster may allow a test case to perform. */
    public enum Power {
        /** The nodes accept fault injection commands for their network links. */
        FAULTS,
        /** The nodes are local processes that can be killed and restarted. */
        KILLS,
        /** Shard migrations are not paused, so groups can join and leave. */
        MOVES
    }

    /** The number of nodes and the capabilities that the cluster under test provides. */
    public record Stage(int nodes, Set<Power> powers) {}

    public static Requirements of(int servers, Power... powers) {
        return new Requirements(servers, new TreeSet<>(Set.of(powers)));
    }

    /** Returns the reason why the case cannot run on the given cluster, or null if all requirements are met. */
    public String missing(Stage stage) {
        if (stage.nodes() < LEAST) {
            return "needs " + LEAST + " nodes";
        }
        for (Power power : powers) {
            if (!stage.powers().contains(power)) {
                return switch (power) {
                    case FAULTS -> "the nodes ignore faults (set faults: true in the topology)";
                    case KILLS -> "kvctl did not start these nodes, so it can't kill them (name the cluster with -c)";
                    case MOVES -> PAUSED;
                };
            }
        }
        return null;
    }

    /** Formats the requirements for display, for example {@code 5 nodes, faults, kills}. */
    public String text() {
        StringBuilder text = new StringBuilder(servers + " nodes");
        powers.forEach(power -> text.append(", ").append(power.name().toLowerCase(Locale.ROOT)));
        return text.toString();
    }
}
