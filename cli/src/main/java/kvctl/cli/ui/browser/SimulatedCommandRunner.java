package kvctl.cli.ui.browser;

import static kvctl.cli.ui.browser.SimulatedGroupClient.SUCCESS;
import static kvctl.cli.ui.browser.SimulatedRaftGroup.GROUP_ID;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.core.monitor.NodeState;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.cli.ui.browser.SimulatedGroupClient.PendingCommand;
import kvctl.cli.ui.lesson.LessonCluster.CommandResult;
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
import org.jspecify.annotations.Nullable;

/**
 * Interprets the commands of the web UI and its lessons against a {@link SimulatedRaftGroup}. The syntax is that of the CLI,
 * with fewer options.
 */
final class SimulatedCommandRunner {
    private static final List<String> SUPPORTED_COMMANDS = List.of(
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
            "drop-message",
            "heal",
            "mend",
            "slow",
            "campaign",
            "transfer",
            "log");
    private static final List<String> SUPPORTED_OPTIONS = List.of("--timeout", "--ack", "--read", "--from");
    private static final Map<String, Integer> MAX_ARGS_BY_COMMAND =
            Map.of("get", 1, "cut", 1, "delay", 2, "slow", 1, "transfer", 2, "mend", 0, "drop-message", 1);

    /**
     * Limits the length of a command, because commands are stored in the shareable URL and written values are decoded
     * on every tick.
     */
    private static final int MAX_COMMAND_LENGTH = 1_000;

    private final SimulatedRaftGroup group;
    private final SimulatedGroupClient client;
    private final List<Integer> allNodeIds;
    private int lastFaultNumber;

    SimulatedCommandRunner(SimulatedRaftGroup group) {
        this.group = group;
        this.client = new SimulatedGroupClient(group);
        this.allNodeIds = group.shardMap().group(GROUP_ID).nodeIds();
    }

    /** Returns whether the simulation supports the command and all of its options. */
    static boolean isSupported(String line) {
        List<String> args = Arrays.asList(line.split(" "));
        return SUPPORTED_COMMANDS.contains(args.get(0))
                && args.stream().allMatch(arg -> !arg.startsWith("--") || SUPPORTED_OPTIONS.contains(arg));
    }

    /**
     * Parses and starts a command.
     *
     * @param timeoutMs the timeout as the user experiences it, which the simulation's slow-motion mode does not
     *     lengthen; a {@code --timeout} option overrides it
     */
    PendingCommand startCommand(String line, long timeoutMs) {
        try {
            if (line.length() > MAX_COMMAND_LENGTH) {
                throw usageError("A command in the simulation is limited to " + MAX_COMMAND_LENGTH + " characters.");
            }
            Tokenizer.TokenizedLine split = Tokenizer.tokenize(line);
            List<String> args = new ArrayList<>(Arrays.asList(split.args()));
            if (split.state() != Tokenizer.LineState.COMPLETE
                    || args.isEmpty()
                    || !SUPPORTED_COMMANDS.contains(args.get(0))) {
                throw usageError("The simulation does not support that command. It supports "
                        + String.join(", ", SUPPORTED_COMMANDS.subList(0, SUPPORTED_COMMANDS.size() - 1)) + ".");
            }
            String timeout = takeOption(args, "--timeout");
            return dispatchCommand(args.remove(0), args, timeout == null ? timeoutMs : Durations.parseMs(timeout));
        } catch (UserException e) {
            return () -> new CommandResult(e.code().code(), "", e);
        }
    }

    private PendingCommand dispatchCommand(String command, List<String> args, long timeoutMs) {
        return switch (command) {
            case "put", "append", "delete" -> startWrite(command, args, timeoutMs);
            case "get" -> startRead(args, timeoutMs);
            case "transfer" ->
                transferLeadership(
                        parseNodeId(requireArg(rejectExtraArgs(command, args), 1, "a group and a node")), timeoutMs);
            case "mend" -> {
                healFaults(rejectExtraArgs(command, args));
                allNodeIds.forEach(id -> group.setProcessState(id, NodeState.UP));
                yield completeWhen(() -> findHealthProblem() == null, timeoutMs, "The cluster is not healthy yet.");
            }
            default -> {
                runImmediateCommand(command, rejectExtraArgs(command, args));
                yield () -> SUCCESS;
            }
        };
    }

    private void runImmediateCommand(String command, List<String> args) {
        switch (command) {
            case "kill" -> parseNodeIds(args).forEach(id -> group.setProcessState(id, NodeState.KILLED));
            case "start" -> changeProcessStates(parseNodeIds(args), NodeState.KILLED, NodeState.UP);
            case "pause" -> changeProcessStates(parseNodeIds(args), NodeState.UP, NodeState.PAUSED);
            case "resume" -> changeProcessStates(parseNodeIds(args), NodeState.PAUSED, NodeState.UP);
            case "isolate" ->
                injectFault(
                        "isolate " + joinNodeNames(parseNodeIds(args)),
                        createLinkFaultsBetween(parseNodeIds(args), allNodeIds, Fault.Cut::new));
            case "partition" -> {
                List<Integer> side = parseNodeIds(args);
                List<Integer> rest =
                        allNodeIds.stream().filter(id -> !side.contains(id)).toList();
                injectFault(
                        "partition '" + joinNodeNames(side) + "'", createLinkFaultsBetween(side, rest, Fault.Cut::new));
            }
            case "cut" ->
                injectFault(
                        "cut " + requireArg(args, 0, "a link such as n1-n2"),
                        parseLinkFaults(args.get(0), Fault.Cut::new));
            case "delay" -> {
                int ms = (int) Math.min(Fault.MS_MAX, Durations.parseMs(requireArg(args, 1, "a link and a time")));
                if (ms == 0) {
                    throw usageError("A delay must be at least 1ms.");
                }
                injectFault(
                        "delay " + args.get(0) + " " + args.get(1),
                        parseLinkFaults(args.get(0), (from, to) -> new Fault.Delay(from, to, ms, 0)));
            }
            case "drop-message" -> {
                if (!group.messages().drop(requireArg(args, 0, "the number of a message"), group.nowMs())) {
                    throw usageError("That message is not in flight.");
                }
            }
            case "heal" -> healFaults(args);
            case "slow" -> setSlowMotionFactor(SlowMotion.factor(args.isEmpty() ? "on" : args.get(0)));
            case "campaign" -> {
                requireArg(args, 1, "a group and a node");
                for (int id : parseNodeIds(args.subList(1, args.size()))) {
                    SimNode node = group.cluster().node(id);
                    node.submitClientRequest(turn -> turn.forceElection(GROUP_ID, node.nowMs()));
                }
            }
            default -> {} // The log command does nothing, because the visualization already shows the logs.
        }
    }

    // --- Key-value commands ---

    private PendingCommand startWrite(String command, List<String> args, long timeoutMs) {
        boolean leaderAckOnly = takeBinaryChoiceOption(args, "--ack", "leader", "quorum");
        Op op = command.equals("put") ? Op.PUT : command.equals("append") ? Op.APPEND : Op.DELETE;
        if (rejectExtraArgs(command, args).size() != (op.hasValue() ? 2 : 1)) {
            throw usageError("'" + command + "' takes a key" + (op.hasValue() ? " and a value." : "."));
        }
        String value = op.hasValue() ? args.get(1) : "";
        String problem = Limits.validateWrite(Bytes.fromText(args.get(0)), Bytes.fromText(value));
        if (problem != null) {
            throw usageError(problem);
        }
        return client.startWrite(op, args.get(0), value, leaderAckOnly, timeoutMs);
    }

    private PendingCommand startRead(List<String> args, long timeoutMs) {
        boolean isStale = takeBinaryChoiceOption(args, "--read", "stale", "linearizable");
        String from = takeOption(args, "--from");
        String key = requireArg(rejectExtraArgs("get", args), 0, "a key");
        if (isStale) {
            SimNode node = group.cluster().node(from == null ? 1 : parseNodeId(from));
            return () -> client.readLocalValue(node, key);
        }
        return client.startLinearizableRead(key, from == null ? 0 : parseNodeId(from), timeoutMs);
    }

    // --- Node commands ---

    /**
     * Returns a description of the problem unless all nodes follow one leader, in which case it returns null. See
     * {@link kvctl.cli.ui.lesson.LessonCluster#findHealthProblem}.
     */
    @Nullable
    String findHealthProblem() {
        ClusterSnapshot snapshot = group.captureState();
        boolean isHealthy =
                snapshot.quorumHealth(snapshot.map().group(GROUP_ID)).connectedVoters() == allNodeIds.size()
                        && snapshot.leaderId(GROUP_ID) != 0;
        return isHealthy ? null : "not all nodes follow a leader";
    }

    private PendingCommand transferLeadership(int nodeId, long timeoutMs) {
        int leaderId = group.cluster().leader();
        if (leaderId != 0) {
            group.cluster().transferLeadership(leaderId, nodeId);
        }
        return completeWhen(
                () -> group.cluster().leader() == nodeId, timeoutMs, "n" + nodeId + " is not the leader yet.");
    }

    private PendingCommand completeWhen(BooleanSupplier condition, long timeoutMs, String timeoutMessage) {
        long deadlineMs = group.nowMs() + timeoutMs;
        return () -> condition.getAsBoolean()
                ? SUCCESS
                : group.nowMs() < deadlineMs
                        ? null
                        : SimulatedGroupClient.errorResult(ExitCode.NO_QUORUM, timeoutMessage);
    }

    private void changeProcessStates(List<Integer> nodeIds, NodeState from, NodeState to) {
        nodeIds.stream().filter(id -> group.processState(id) == from).forEach(id -> group.setProcessState(id, to));
    }

    // --- Fault commands ---

    private void injectFault(String text, List<Fault> rules) {
        if (group.faults().size() >= Limits.MAX_ACTIVE_FAULTS) {
            throw usageError("There are " + Limits.MAX_ACTIVE_FAULTS + " faults already. Heal some first.");
        }
        group.injectFault("f" + ++lastFaultNumber, text, rules);
    }

    /** Removes the faults with the given ids, or all faults if the list is empty. */
    private void healFaults(List<String> ids) {
        List<String> activeIds = group.faults().stream().map(FaultStatus::id).toList();
        for (String id : ids) {
            if (!activeIds.contains(id)) {
                throw usageError("There is no fault '" + id + "'. 'heal' alone heals all.");
            }
        }
        (ids.isEmpty() ? activeIds : ids).forEach(group::healFault);
    }

    private void setSlowMotionFactor(int factor) {
        if (factor == 1) {
            group.healFault(SlowMotion.ID);
        } else {
            group.injectFault(SlowMotion.ID, SlowMotion.ID + " " + factor, SlowMotion.rules(allNodeIds, factor));
        }
    }

    private List<Fault> parseLinkFaults(String arg, BiFunction<Integer, Integer, Fault> rule) {
        String[] sides = arg.equals("all") ? new String[] {arg, arg} : arg.split("-");
        if (sides.length != 2) {
            throw usageError("'" + arg + "' is not a link such as n1-n2.");
        }
        return createLinkFaultsBetween(parseNodeIds(List.of(sides[0])), parseNodeIds(List.of(sides[1])), rule);
    }

    private static List<Fault> createLinkFaultsBetween(
            List<Integer> firstSide, List<Integer> secondSide, BiFunction<Integer, Integer, Fault> rule) {
        List<Fault> rules = new ArrayList<>();
        for (int one : firstSide) {
            for (int other : secondSide) {
                if (one != other) {
                    rules.add(rule.apply(one, other));
                    rules.add(rule.apply(other, one));
                }
            }
        }
        return rules.stream().distinct().toList();
    }

    // --- Argument parsing ---

    private List<Integer> parseNodeIds(List<String> args) {
        requireArg(args, 0, "a node such as n1");
        return args.contains("all")
                ? allNodeIds
                : Arrays.stream(String.join(",", args).split(","))
                        .map(this::parseNodeId)
                        .sorted()
                        .toList();
    }

    private int parseNodeId(String arg) {
        int nodeId =
                arg.startsWith("leader") ? group.cluster().leader() : arg.matches("n[1-9]") ? arg.charAt(1) - '0' : -1;
        if (!allNodeIds.contains(nodeId)) {
            throw usageError(
                    nodeId == 0
                            ? "There is no leader at the moment."
                            : "There is no node '" + arg + "': the nodes are n1 to n5.");
        }
        return nodeId;
    }

    private String joinNodeNames(List<Integer> nodeIds) {
        return nodeIds.stream().map(group.shardMap()::nodeName).collect(Collectors.joining(","));
    }

    /**
     * Removes an option and its value from the arguments.
     *
     * @return the value, or null if the option is absent
     */
    private static @Nullable String takeOption(List<String> args, String name) {
        int at = args.indexOf(name);
        if (at < 0) {
            return null;
        }
        String value = requireArg(args, at + 1, "a value after " + name);
        args.remove(at);
        args.remove(at);
        return value;
    }

    /**
     * Removes an option with two allowed values from the arguments, and returns whether it was set to the non-default
     * value.
     */
    private static boolean takeBinaryChoiceOption(List<String> args, String name, String value, String defaultValue) {
        String given = takeOption(args, name);
        if (given != null && !given.equals(value) && !given.equals(defaultValue)) {
            throw usageError("In the simulation, " + name + " must be " + defaultValue + " or " + value
                    + ". Other values need a real cluster.");
        }
        return value.equals(given);
    }

    /**
     * Rejects leftover options and surplus arguments. The real CLI would act on them, so the simulation must not
     * silently ignore them.
     *
     * @return {@code args}, unchanged
     */
    private static List<String> rejectExtraArgs(String command, List<String> args) {
        for (int i = 0; i < args.size(); i++) {
            if (args.get(i).startsWith("--") || i >= MAX_ARGS_BY_COMMAND.getOrDefault(command, args.size())) {
                throw usageError("'" + command + "' does not take '" + args.get(i) + "' in the simulation.");
            }
        }
        return args;
    }

    private static String requireArg(List<String> args, int index, String description) {
        if (index >= args.size()) {
            throw usageError("The command needs " + description + ".");
        }
        return args.get(index);
    }

    private static UserException usageError(String message) {
        return UserException.usage(message, null);
    }
}
