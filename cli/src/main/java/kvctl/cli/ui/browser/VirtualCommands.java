package kvctl.cli.ui.browser;

import static kvctl.cli.ui.browser.VirtualClient.DONE;
import static kvctl.cli.ui.browser.VirtualGroup.GROUP;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.cli.ui.browser.VirtualClient.Pending;
import kvctl.cli.ui.lesson.LessonCluster.Ran;
import kvctl.cluster.SlowMotion;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;
import kvctl.sim.SimNode;
import kvctl.text.Bytes;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Interprets the commands of the web UI and its lessons against a {@link VirtualGroup}. The syntax is that of the CLI,
 * with fewer options.
 */
final class VirtualCommands {
    private static final List<String> VERBS = List.of(
            "put",
            "append",
            "delete",
            "get",
            "kill",
            "start",
            "pause",
            "resume",
            "isolate",
            "partition",
            "cut",
            "delay",
            "heal",
            "mend",
            "slow",
            "campaign",
            "transfer",
            "log");
    private static final List<String> OPTIONS = List.of("--timeout", "--ack", "--read", "--from");
    private static final Map<String, Integer> WORDS_MOST =
            Map.of("get", 1, "cut", 1, "delay", 2, "slow", 1, "transfer", 2, "mend", 0);

    /**
     * Limits the length of a command, because commands are stored in the shareable URL and written values are decoded
     * on every tick.
     */
    private static final int LETTERS_MOST = 1_000;

    private final VirtualGroup group;
    private final VirtualClient client;
    private final List<Integer> all;
    private int faults;

    VirtualCommands(VirtualGroup group) {
        this.group = group;
        this.client = new VirtualClient(group);
        this.all = group.map().group(GROUP).nodeIds();
    }

    /** Returns whether the simulation supports the command and all of its options. */
    static boolean knows(String line) {
        List<String> words = Arrays.asList(line.split(" "));
        return VERBS.contains(words.get(0))
                && words.stream().allMatch(word -> !word.startsWith("--") || OPTIONS.contains(word));
    }

    /**
     * Parses and starts a command.
     *
     * @param timeoutMs the timeout in UI time, which slow motion does not stretch; a {@code --timeout} option overrides
     *     it
     */
    Pending begin(String line, long limitMs) {
        try {
            if (line.length() > LETTERS_MOST) {
                throw usage("A command may have " + LETTERS_MOST + " characters here.");
            }
            Tokenizer.Line split = Tokenizer.split(line);
            List<String> words = new ArrayList<>(Arrays.asList(split.words()));
            if (split.state() != Tokenizer.State.COMPLETE || words.isEmpty() || !VERBS.contains(words.get(0))) {
                throw usage("That is no command of this page. It has "
                        + String.join(", ", VERBS.subList(0, VERBS.size() - 1)) + ".");
            }
            String timeout = option(words, "--timeout");
            return begin(words.remove(0), words, timeout == null ? limitMs : Durations.parseMs(timeout));
        } catch (UserException e) {
            return () -> new Ran(e.code().code(), "", e);
        }
    }

    private Pending begin(String verb, List<String> words, long limitMs) {
        return switch (verb) {
            case "put", "append", "delete" -> write(verb, words, limitMs);
            case "get" -> get(words, limitMs);
            case "transfer" -> transfer(node(word(refuseRest(verb, words), 1, "a group and a node")), limitMs);
            case "mend" -> {
                heal(refuseRest(verb, words));
                all.forEach(id -> group.become(id, "up"));
                yield until(() -> unhealthy() == null, limitMs, "The cluster is not healthy yet.");
            }
            default -> {
                act(verb, refuseRest(verb, words));
                yield () -> DONE;
            }
        };
    }

    private void act(String verb, List<String> words) {
        switch (verb) {
            case "kill" -> nodes(words).forEach(id -> group.become(id, "killed"));
            case "start" -> become(nodes(words), "killed", "up");
            case "pause" -> become(nodes(words), "up", "paused");
            case "resume" -> become(nodes(words), "paused", "up");
            case "isolate" -> inject("isolate " + names(nodes(words)), between(nodes(words), all, Fault.Cut::new));
            case "partition" -> {
                List<Integer> side = nodes(words);
                List<Integer> rest =
                        all.stream().filter(id -> !side.contains(id)).toList();
                inject("partition '" + names(side) + "'", between(side, rest, Fault.Cut::new));
            }
            case "cut" -> inject("cut " + word(words, 0, "a link such as n1-n2"), links(words.get(0), Fault.Cut::new));
            case "delay" -> {
                int ms = (int) Math.min(Fault.MS_MAX, Durations.parseMs(word(words, 1, "a link and a time")));
                if (ms == 0) {
                    throw usage("A delay is 1ms at least.");
                }
                inject(
                        "delay " + words.get(0) + " " + words.get(1),
                        links(words.get(0), (from, to) -> new Fault.Delay(from, to, ms, 0)));
            }
            case "heal" -> heal(words);
            case "slow" -> slow(SlowMotion.factor(words.isEmpty() ? "on" : words.get(0)));
            case "campaign" -> {
                word(words, 1, "a group and a node");
                for (int id : nodes(words.subList(1, words.size()))) {
                    SimNode node = group.cluster().node(id);
                    node.execute(turn -> turn.forceElection(GROUP, node.nowMs()));
                }
            }
            default -> {} // The log command does nothing, because the visualization already shows the logs.
        }
    }

    // --- Key-value commands ---

    private Pending write(String verb, List<String> words, long limitMs) {
        boolean byLeader = isChosen(words, "--ack", "leader", "quorum");
        Op op = verb.equals("put") ? Op.PUT : verb.equals("append") ? Op.APPEND : Op.DELETE;
        if (refuseRest(verb, words).size() != (op.hasValue() ? 2 : 1)) {
            throw usage("'" + verb + "' takes a key" + (op.hasValue() ? " and a value." : "."));
        }
        String value = op.hasValue() ? words.get(1) : "";
        String problem = Limits.validateWrite(Bytes.of(words.get(0)), Bytes.of(value));
        if (problem != null) {
            throw usage(problem);
        }
        return client.write(op, words.get(0), value, byLeader, limitMs);
    }

    private Pending get(List<String> words, long limitMs) {
        boolean isStale = isChosen(words, "--read", "stale", "linearizable");
        String from = option(words, "--from");
        String key = word(refuseRest("get", words), 0, "a key");
        if (isStale) {
            SimNode node = group.cluster().node(from == null ? 1 : node(from));
            return () -> client.value(node, key);
        }
        return client.get(key, from == null ? 0 : node(from), limitMs);
    }

    // --- Node commands ---

    /**
     * Returns a description of the problem unless all nodes follow one leader, in which case it returns null. See
     * {@link kvctl.cli.ui.lesson.LessonCluster#unhealthy}.
     */
    String unhealthy() {
        ClusterSnapshot now = group.look();
        boolean isWhole = now.quorum(now.map().group(GROUP)).connectedVoters() == all.size() && now.leader(GROUP) != 0;
        return isWhole ? null : "not all nodes follow a leader";
    }

    private Pending transfer(int nodeId, long limitMs) {
        int leaderId = group.cluster().leader();
        if (leaderId != 0) {
            group.cluster().transferLeadership(leaderId, nodeId);
        }
        return until(() -> group.cluster().leader() == nodeId, limitMs, "n" + nodeId + " does not lead yet.");
    }

    private Pending until(BooleanSupplier isSo, long limitMs, String otherwise) {
        long untilMs = group.nowMs() + limitMs;
        return () -> isSo.getAsBoolean()
                ? DONE
                : group.nowMs() < untilMs ? null : VirtualClient.failed(ExitCode.NO_QUORUM, otherwise);
    }

    private void become(List<Integer> nodeIds, String from, String to) {
        nodeIds.stream().filter(id -> group.state(id).equals(from)).forEach(id -> group.become(id, to));
    }

    // --- Fault commands ---

    private void inject(String text, List<Fault> rules) {
        if (group.faults().size() >= Limits.MAX_ACTIVE_FAULTS) {
            throw usage("There are " + Limits.MAX_ACTIVE_FAULTS + " faults already. Heal some first.");
        }
        group.inject("f" + ++faults, text, rules);
    }

    /** Removes the faults with the given ids, or all faults if the list is empty. */
    private void heal(List<String> ids) {
        List<String> known = group.faults().stream().map(FaultStatus::id).toList();
        for (String id : ids) {
            if (!known.contains(id)) {
                throw usage("There is no fault '" + id + "'. 'heal' alone heals all.");
            }
        }
        (ids.isEmpty() ? known : ids).forEach(group::heal);
    }

    private void slow(int factor) {
        if (factor == 1) {
            group.heal(SlowMotion.ID);
        } else {
            group.inject(SlowMotion.ID, SlowMotion.ID + " " + factor, SlowMotion.rules(all, factor));
        }
    }

    private List<Fault> links(String word, BiFunction<Integer, Integer, Fault> rule) {
        String[] sides = word.equals("all") ? new String[] {word, word} : word.split("-");
        if (sides.length != 2) {
            throw usage("'" + word + "' is not a link such as n1-n2.");
        }
        return between(nodes(List.of(sides[0])), nodes(List.of(sides[1])), rule);
    }

    private static List<Fault> between(
            List<Integer> some, List<Integer> others, BiFunction<Integer, Integer, Fault> rule) {
        List<Fault> rules = new ArrayList<>();
        for (int one : some) {
            for (int other : others) {
                if (one != other) {
                    rules.add(rule.apply(one, other));
                    rules.add(rule.apply(other, one));
                }
            }
        }
        return rules.stream().distinct().toList();
    }

    // --- Argument parsing ---

    private List<Integer> nodes(List<String> words) {
        word(words, 0, "a node such as n1");
        return words.contains("all")
                ? all
                : Arrays.stream(String.join(",", words).split(","))
                        .map(this::node)
                        .sorted()
                        .toList();
    }

    private int node(String word) {
        int nodeId = word.startsWith("leader")
                ? group.cluster().leader()
                : word.matches("n[1-9]") ? word.charAt(1) - '0' : -1;
        if (!all.contains(nodeId)) {
            throw usage(
                    nodeId == 0
                            ? "There is no leader at the moment."
                            : "There is no node '" + word + "': they are n1 to n5.");
        }
        return nodeId;
    }

    private String names(List<Integer> nodeIds) {
        return nodeIds.stream().map(group.map()::nodeName).collect(Collectors.joining(","));
    }

    /**
     * Removes an option and its value from the arguments.
     *
     * @return the value, or null if the option is absent
     */
    private static String option(List<String> words, String name) {
        int at = words.indexOf(name);
        if (at < 0) {
            return null;
        }
        String value = word(words, at + 1, "a value after " + name);
        words.remove(at);
        words.remove(at);
        return value;
    }

    /**
     * Removes an option with two allowed values from the arguments, and returns whether it was set to the non-default
     * value.
     */
    private static boolean isChosen(List<String> words, String name, String value, String usual) {
        String given = option(words, name);
        if (given != null && !given.equals(value) && !given.equals(usual)) {
            throw usage("Here " + name + " is " + usual + " or " + value + ". Other values need a real cluster.");
        }
        return value.equals(given);
    }

    /**
     * Rejects leftover options and surplus arguments. The real CLI would act on them, so the simulation must not
     * silently ignore them.
     *
     * @return {@code args}, unchanged
     */
    private static List<String> refuseRest(String verb, List<String> words) {
        for (int i = 0; i < words.size(); i++) {
            if (words.get(i).startsWith("--") || i >= WORDS_MOST.getOrDefault(verb, words.size())) {
                throw usage("'" + verb + "' does not take '" + words.get(i) + "' on this page.");
            }
        }
        return words;
    }

    private static String word(List<String> words, int index, String what) {
        if (index >= words.size()) {
            throw usage("The command needs " + what + ".");
        }
        return words.get(index);
    }

    private static UserException usage(String message) {
        return UserException.usage(message, null);
    }
}
