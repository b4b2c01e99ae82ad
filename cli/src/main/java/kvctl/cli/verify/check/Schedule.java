package kvctl.cli.verify.check;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.text.UserException;

/**
 * A fault injection schedule, generated in advance from a random seed. Faults are injected one at a time, and each is
 * followed by a quiet period in which the cluster must recover. Instances are immutable.
 *
 * @param faults the scheduled faults in chronological order
 */
record Schedule(List<Episode> episodes) {
    /**
     * The maximum fraction of the interval between faults for which a fault is active. The remainder is recovery time.
     */
    private static final double LONGEST = 0.6;

    private static final double SHORTEST = 0.25;

    /** The types of fault that a nemesis can inject. */
    enum Kind {
        KILL,
        PAUSE,
        PARTITION,
        ISOLATE,
        ONE_WAY,
        DELAY,
        DROP,
        DUPLICATE,
        REORDER,
        CLOG,
        DISK,
        CLOCK,
        MOVE;

        String word() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }

        private boolean isMeant(String word) {
            return switch (word) {
                case "all" -> true;
                case "cut" -> this == PARTITION || this == ISOLATE || this == ONE_WAY;
                default -> word().equals(word);
            };
        }
    }

    /**
     * One fault in the schedule, with the commands that inject and remove it.
     *
     * @param atMs when the fault is injected, relative to the start of the schedule
     * @param command the kvctl command that injects the fault
     * @param healAtMs when the fault is removed
     * @param healCommand the kvctl command that removes the fault, or null if the fault ends on its own
     */
    record Episode(Kind kind, long atMs, String command, long healAtMs, String heal) {}

    /**
     * The nodes, groups and shards that faults can target.
     *
     * @param nodes the node names
     * @param groups the names of the groups that own shards
     */
    record Stage(List<String> nodes, List<String> groups, int shards) {}

    /** Supplies the names of the fault types for tab completion. */
    static final class Names implements Iterable<String> {
        @Override
        public Iterator<String> iterator() {
            return Stream.concat(Stream.of(Kind.values()).map(Kind::word), Stream.of("cut", "all"))
                    .iterator();
        }
    }

    /**
     * Parses a comma-separated list of fault types, such as {@code kill,pause,one-way}. {@code all} stands for every
     * type, and {@code cut} for the types that cut network links.
     *
     * @throws UserException if a name is not a fault type
     */
    static List<Kind> kinds(String words) {
        List<Kind> kinds = new ArrayList<>();
        for (String word : words.split(",")) {
            List<Kind> found = List.of(Kind.values()).stream()
                    .filter(kind -> kind.isMeant(word.trim()))
                    .toList();
            if (found.isEmpty()) {
                String known = List.of(Kind.values()).stream().map(Kind::word).collect(Collectors.joining(", "));
                throw UserException.usage(
                        "There is no fault '" + word.trim() + "'.",
                        "faults: " + known + "; cut means partition, isolate and one-way; or all");
            }
            kinds.addAll(found);
        }
        return kinds.stream().distinct().toList();
    }

    /**
     * Parses a list of fault types for a cluster that runs an external program. Such a cluster has no shards, and kvctl
     * cannot manipulate its disks or clocks, so those faults are excluded.
     *
     * @param hasStreams whether the program's links carry raw byte streams, which rules out faults that act on
     *     individual messages
     */
    static List<Kind> kindsForPrograms(String words, boolean hasStreams) {
        List<Kind> ofMessages = hasStreams ? List.of(Kind.DROP, Kind.DUPLICATE, Kind.REORDER) : List.of();
        List<Kind> lacking = new ArrayList<>(List.of(Kind.DISK, Kind.CLOCK, Kind.MOVE));
        lacking.addAll(ofMessages);
        for (Kind kind : lacking) {
            if (Stream.of(words.split(",")).anyMatch(word -> word.trim().equals(kind.word()))) {
                String needs = ofMessages.contains(kind)
                        ? "messages, and the links of this cluster carry streams of bytes."
                        : "kvctl's own nodes, and this cluster runs a program.";
                throw UserException.usage(
                        "The fault '" + kind.word() + "' needs " + needs,
                        "--nemesis all makes every fault that is possible here");
            }
        }
        return kinds(words).stream().filter(kind -> !lacking.contains(kind)).toList();
    }

    /**
     * Generates a random fault schedule.
     *
     * @param durationMs the maximum length of the schedule
     * @param intervalMs the time from the start of one fault to the start of the next
     * @param keepQuorum whether every group must keep a majority of nodes that can reach each other
     */
    static Schedule draw(long seed, List<Kind> kinds, Stage stage, long forMs, long everyMs, boolean keepQuorum) {
        RandomGenerator random = new SplittableRandom(seed);
        List<Episode> episodes = new ArrayList<>();
        List<Kind> deck = new ArrayList<>();
        for (long begin = 0; begin + everyMs <= forMs; begin += everyMs) {
            if (deck.isEmpty()) { // Dealing from a shuffled deck makes all fault types equally frequent.
                deck.addAll(kinds);
                Collections.shuffle(deck, new Random(random.nextLong()));
            }
            Kind kind = deck.remove(deck.size() - 1);
            long at = begin + (long) (everyMs * 0.1 * random.nextDouble());
            long lasts = (long) (everyMs * (SHORTEST + (LONGEST - SHORTEST) * random.nextDouble()));
            String command = command(kind, stage, keepQuorum, random);
            episodes.add(new Episode(kind, at, command, at + lasts, heal(command)));
        }
        return new Schedule(episodes);
    }

    /**
     * Returns a variant of this schedule that stresses leader election, where first Raft implementations tend to have
     * bugs. Two out of three partitions isolate the leader, and then isolate its successor just as the first leader
     * rejoins, so that a longer but older log competes for votes. Every third partition splits the cluster into two
     * sides of several nodes, if there are enough nodes.
     */
    Schedule againstElections(Stage stage, long everyMs, long seed) {
        RandomGenerator random = new SplittableRandom(~seed);
        List<Episode> harder = new ArrayList<>();
        int cuts = 0;
        for (Episode each : episodes) {
            boolean isCut = each.kind == Kind.PARTITION || each.kind == Kind.ISOLATE;
            if (isCut && cuts++ % 3 < 2) {
                long endMs = Math.min(each.healAtMs + (long) (everyMs * SHORTEST), (each.atMs / everyMs + 1) * everyMs);
                int first = random.nextInt(stage.nodes().size());
                harder.add(cut(each.kind, stage, first, each.atMs, each.healAtMs));
                harder.add(cut(each.kind, stage, first + 1, each.healAtMs, endMs));
            } else if (each.kind == Kind.PARTITION
                    && stage.nodes().size() > 4
                    && stage.nodes().size() % 2 == 1) {
                String halves = "partition halves --seed " + random.nextInt(1000);
                harder.add(new Episode(each.kind, each.atMs, halves, each.healAtMs, each.heal));
            } else {
                harder.add(each);
            }
        }
        return new Schedule(harder);
    }

    /**
     * Creates a fault that cuts off the leader, or the node at {@code nodeIndex} if the program does not report its
     * leader.
     */
    private static Episode cut(Kind kind, Stage stage, int place, long atMs, long healAtMs) {
        String node = stage.groups().isEmpty()
                ? stage.nodes().get(place % stage.nodes().size())
                : "leader(" + stage.groups().get(0) + ")";
        return new Episode(kind, atMs, kind.word() + " " + node, healAtMs, heal(kind.word()));
    }

    /** Returns the command that undoes the given fault command, or null if the fault ends on its own. */
    static String heal(String command) {
        return switch (command.split(" ", 2)[0]) {
            case "kill" -> "start all --wait 0";
            case "pause" -> "resume all";
            case "move" -> null;
            default -> "heal";
        };
    }

    private static String command(Kind kind, Stage stage, boolean keepQuorum, RandomGenerator random) {
        String node = victim(stage, random);
        return switch (kind) {
            case KILL -> "kill " + (!keepQuorum && random.nextInt(4) == 0 ? "all" : node);
            case PAUSE -> "pause " + (!keepQuorum && random.nextInt(4) == 0 ? "all" : node);
            case PARTITION ->
                "partition " + (keepQuorum ? one(stage, random) : "halves --seed " + random.nextInt(1000));
            case ISOLATE -> "isolate " + node;
            case ONE_WAY -> random.nextBoolean() ? "cut " + node + ">all" : "cut all>" + node;
            case DELAY -> "delay all " + (5 + random.nextInt(60)) + "ms --jitter 5ms --seed " + random.nextInt(1000);
            case DROP -> "drop all " + (2 + random.nextInt(19)) + "% --seed " + random.nextInt(1000);
            case DUPLICATE -> "duplicate all " + (5 + random.nextInt(46)) + "% --seed " + random.nextInt(1000);
            case REORDER -> "reorder all " + (5 + random.nextInt(26)) + "% --seed " + random.nextInt(1000);
            case CLOG -> "clog " + node + ">all";
            case DISK -> "disk " + node + " slow " + (5 + random.nextInt(96)) + "ms";
            case CLOCK -> "clock " + node + " " + clock(random);
            case MOVE -> "move " + random.nextInt(stage.shards()) + " " + one(stage.groups(), random);
        };
    }

    private static String clock(RandomGenerator random) {
        return switch (random.nextInt(3)) {
            case 0 -> "+" + (1 + random.nextInt(3600)) + "s";
            case 1 -> "back " + (1 + random.nextInt(3600)) + "s";
            default -> "rate " + (random.nextBoolean() ? "0.5" : "2");
        };
    }

    /**
     * Picks the target of a fault: either a node name or a {@code leader(group)} expression, which is resolved when the
     * command runs.
     */
    private static String victim(Stage stage, RandomGenerator random) {
        return random.nextBoolean() && !stage.groups().isEmpty()
                ? "leader(" + one(stage.groups(), random) + ")"
                : one(stage, random);
    }

    private static String one(Stage stage, RandomGenerator random) {
        return one(stage.nodes(), random);
    }

    private static String one(List<String> words, RandomGenerator random) {
        return words.get(random.nextInt(words.size()));
    }

    /** Returns the schedule as a kvctl script of fault commands with {@code sleep} commands between them. */
    List<String> script() {
        List<String> lines = new ArrayList<>();
        long nowMs = 0;
        for (Episode episode : episodes) {
            lines.add("sleep " + (episode.atMs() - nowMs) + "ms");
            lines.add(episode.command());
            nowMs = episode.atMs();
            if (episode.heal() != null) {
                lines.add("sleep " + (episode.healAtMs() - nowMs) + "ms");
                lines.add(episode.heal());
                nowMs = episode.healAtMs();
            }
        }
        return lines;
    }
}
