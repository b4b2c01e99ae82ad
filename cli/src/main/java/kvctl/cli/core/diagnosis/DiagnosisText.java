package kvctl.cli.core.diagnosis;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import kvctl.cli.core.diagnosis.GroupDiagnosis.State;
import kvctl.cluster.local.NodeRun;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.MigrationPhase;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.text.Bytes;
import kvctl.text.Words;
import org.jspecify.annotations.Nullable;

/**
 * Puts a {@link Diagnosis} into sentences. They name the effect first, then its cause, and then a command. Nodes and
 * groups in the same situation share a sentence.
 */
public final class DiagnosisText {
    private static final int MAX_LISTED_NAMES = 6;
    private static final int MAX_LISTED_REMEDIES = 3;
    private static final int MAX_LISTED_MAJORITIES = 3;

    private final Diagnosis diagnosis;
    private final String commandPrefix;

    /**
     * Creates the text of a diagnosis.
     *
     * @param commandPrefix {@code kvctl} with the options that are needed to reach the cluster, or an empty string in
     *     the REPL
     */
    public DiagnosisText(Diagnosis diagnosis, String commandPrefix) {
        this.diagnosis = diagnosis;
        this.commandPrefix = commandPrefix.isEmpty() ? "" : commandPrefix + " ";
    }

    /** Joins names as in {@code n1, n2 and n3}, and abbreviates a long list. */
    public static String list(List<String> names, String conjunction) {
        int count = names.size();
        if (count > MAX_LISTED_NAMES) {
            int shown = MAX_LISTED_NAMES - 1;
            return String.join(", ", names.subList(0, shown)) + " " + conjunction + " " + (count - shown) + " others";
        }
        return count < 2
                ? String.join("", names)
                : String.join(", ", names.subList(0, count - 1)) + " " + conjunction + " " + names.get(count - 1);
    }

    /** Returns the word that people see for a role that a node has reported. */
    public static String roleWord(String role) {
        return Role.of(role) == Role.FORGETFUL ? "recovering" : role;
    }

    /** Lists nodes by their names, as in {@code n1 and n2}. */
    public String nodeNames(Collection<Integer> nodeIds, String conjunction) {
        return list(nodeIds.stream().map(diagnosis.map()::nodeName).toList(), conjunction);
    }

    /** Returns the command that injected a fault, in quotes, or its id if the client did not describe it. */
    public static String faultName(FaultStatus fault) {
        return faultName(fault.id(), fault.description());
    }

    public static String faultName(String id, String description) {
        String command = Bytes.toPrintable(Bytes.fromText(description), false)
                .replaceFirst(" --seed -?\\d+", "")
                .replace("'", "");
        return command.isEmpty() ? "fault " + id : "'" + command + "'";
    }

    // --- the effect on the keys ---

    /** Says which keys are available and how many more nodes may fail, as {@code status} shows it. */
    public String availability() {
        String outage = describeOutage(false);
        if (outage != null) {
            return outage;
        }
        List<GroupDiagnosis> electing = dataGroups(group -> group.state() == State.ELECTING);
        if (!electing.isEmpty()) {
            return "Requests wait while " + groupNames(electing) + (electing.size() == 1 ? " elects" : " elect")
                    + " a leader." + describeController();
        }
        List<GroupDiagnosis> all = dataGroups(group -> true);
        int margin = all.stream().mapToInt(GroupDiagnosis::margin).min().orElse(0);
        List<Integer> critical = all.stream()
                .filter(group -> group.margin() == 0)
                .flatMap(group -> group.working().stream())
                .distinct()
                .sorted()
                .toList();
        boolean isDegraded = all.stream()
                .anyMatch(group -> group.working().size() < group.members().size());
        String more = isDegraded ? " too" : "";
        String blockedMoves = describeBlockedMoves();
        return (blockedMoves == null ? "All keys" : blockedMoves + " All other keys")
                + (margin == 0
                        ? " are available, but would not be if " + nodeNames(critical, "or") + " failed" + more
                        : " are available, and would still be if "
                                + (margin == 1 ? "any one" : "any " + margin) + (isDegraded ? " more" : "")
                                + (margin == 1 ? " node" : " nodes") + " failed")
                + "." + describeController();
    }

    /** Describes the shards that may be frozen and cannot arrive, or returns null if there are none. */
    private @Nullable String describeBlockedMoves() {
        boolean isPaused = arePausedWhileFrozen();
        long count = Arrays.stream(diagnosis.map().movingTo())
                .filter(target -> target != ShardMap.NO_GROUP)
                .mapToObj(diagnosis::group)
                .filter(target -> isPaused || target != null && target.needsRepair())
                .count();
        return count == 0
                ? null
                : "The keys of " + Words.formatCount((int) count, "moving shard") + " may be unavailable, because "
                        + (isPaused ? "moves are paused." : "the target has no majority.");
    }

    private boolean arePausedWhileFrozen() {
        return diagnosis.map().steering().pauseAt() == MigrationPhase.FREEZE;
    }

    /** Says what a fault that has just been injected does to reads and writes. */
    public String effect() {
        String outage = describeOutage(true);
        if (outage != null) {
            return outage;
        }
        List<GroupDiagnosis> all = dataGroups(group -> true);
        String verb = all.stream().anyMatch(group -> group.state() == State.ELECTING)
                ? "Reads and writes continue after an election"
                : "Reads and writes continue";
        List<Integer> working = all.get(0).working().stream().sorted().toList();
        boolean isSameMajority = all.stream()
                .allMatch(group -> group.working().size() == working.size() && working.containsAll(group.working()));
        String reason;
        if (all.stream()
                .allMatch(group -> group.working().size() == group.members().size())) {
            reason = "";
        } else if (isSameMajority && working.size() > 1) {
            reason = ", because " + nodeNames(working, "and") + " are a majority";
        } else if (all.size() <= MAX_LISTED_MAJORITIES && diagnosis.sides().size() > 1) {
            reason = ", because every group keeps a majority: "
                    + all.stream()
                            .map(group -> group.name() + " on " + nodeNames(group.working(), "and"))
                            .collect(Collectors.joining("; "));
        } else {
            reason = ", because every group keeps a majority";
        }
        return verb + reason + "." + describeController();
    }

    /** Describes the keys that cannot be written, or returns null if all can once the elections have ended. */
    private @Nullable String describeOutage(boolean isPrediction) {
        List<GroupDiagnosis> all = dataGroups(group -> true);
        if (all.isEmpty()) {
            return "No group stores keys yet." + describeController();
        }
        if (all.get(0).state() == State.UNKNOWN) {
            return all.get(0).working().size() + " of " + all.get(0).members().size()
                    + " nodes are running and connected; the program does not report roles.";
        }
        List<String> sentences = new ArrayList<>();
        int brokenCount = 0;
        for (State state : List.of(State.NO_MAJORITY, State.FULL)) {
            List<GroupDiagnosis> broken = dataGroups(group -> group.state() == state);
            brokenCount += broken.size();
            if (!broken.isEmpty()) {
                sentences.add(describeBrokenGroups(broken, broken.size() == all.size(), isPrediction));
            }
        }
        if (brokenCount == 0) {
            return null;
        }
        return String.join(" ", sentences)
                + (brokenCount < all.size() ? " The other keys are available." + describeController() : "");
    }

    private String describeBrokenGroups(List<GroupDiagnosis> broken, boolean isAll, boolean isPrediction) {
        boolean isFull = broken.get(0).state() == State.FULL;
        String effect = (isFull ? "Writes" : "Reads and writes")
                + (isPrediction ? " will fail" : " fail")
                + (isAll ? "" : " for the keys of " + groupNames(broken));
        String subject = isAll && broken.size() > 1
                ? "no group has a majority"
                : (isAll ? groupNames(broken) : broken.size() == 1 ? "it" : "they")
                        + (broken.size() == 1 ? " has" : " have") + " no majority";
        return effect + ": " + describeMissingMembers(broken) + ", so " + subject + (isFull ? " with space." : ".");
    }

    private String describeController() {
        GroupDiagnosis controller = diagnosis.group(ShardMap.CONTROLLER);
        return controller != null
                        && controller.needsRepair()
                        && !diagnosis.map().isOfPrograms()
                ? " Shards can't move, because the controller has no majority."
                : "";
    }

    /** Says why groups that are not available accept no writes, as in {@code g2 has no majority: n4 and n5 are down}. */
    public String describeUnavailable(List<GroupDiagnosis> groups) {
        List<GroupDiagnosis> broken =
                groups.stream().filter(GroupDiagnosis::needsRepair).toList();
        List<GroupDiagnosis> named = broken.isEmpty() ? groups : broken;
        String subject = groupNames(named) + (named.size() == 1 ? " has" : " have");
        boolean isFull = broken.stream().allMatch(group -> group.state() == State.FULL);
        return broken.isEmpty()
                ? subject + " not elected a leader yet."
                : subject + " no majority" + (isFull ? " with space: " : ": ") + describeMissingMembers(broken) + ".";
    }

    /** Says why members of the groups do not count, as in {@code n1 is down and n3 is cut off}. */
    public String describeMissingMembers(Collection<GroupDiagnosis> groups) {
        return describeConditions(diagnosis.nodes().stream()
                .filter(node -> groups.stream().anyMatch(group -> isMissing(node, group)))
                .map(node -> groups.stream().anyMatch(group -> group.full().contains(node.nodeId()))
                        ? node.withCondition(NodeCondition.FULL)
                        : node)
                .toList());
    }

    /** A working member may be cut off from the main side, which matters only if its group has no majority. */
    private static boolean isMissing(NodeDiagnosis node, GroupDiagnosis group) {
        return group.members().contains(node.nodeId())
                && (group.state() == State.NO_MAJORITY || !group.working().contains(node.nodeId()));
    }

    /** Names the condition of each of a group's members that is not up. */
    public String describeConditions(List<NodeDiagnosis> members) {
        List<String> clauses = new ArrayList<>();
        groupBy(members, node -> node.condition() == NodeCondition.UP ? null : node.condition())
                .forEach((condition, nodes) -> clauses.add(subjectAndVerb(nodes, "is", "are") + condition.word()));
        // A member that is up but recovering, or that could not win an election, has no condition of its own.
        if (clauses.isEmpty()) {
            return "too few replicas are up to date";
        }
        boolean needsCommas = clauses.size() == 2 && String.join("", clauses).contains(" and ");
        return needsCommas ? String.join(", and ", clauses) : list(clauses, "and");
    }

    /** Returns the commands that let the groups accept writes again, as a hint, or null if none is known. */
    public @Nullable String remedyHint(Collection<GroupDiagnosis> broken) {
        List<String> commands = diagnosis.remediesFor(broken).stream()
                .limit(MAX_LISTED_REMEDIES)
                .map(this::quoteCommand)
                .toList();
        return commands.isEmpty() ? null : list(commands, "or") + " restores the majority.";
    }

    /** Returns a command as the user would type it. */
    public String command(String arguments) {
        return commandPrefix + arguments;
    }

    /** Returns a command as the user would type it, in quotes for use within a sentence. */
    public String quoteCommand(String arguments) {
        return "'" + command(arguments) + "'";
    }

    /** Says which groups have their majority on one side of a partition. */
    public String describeSide(List<Integer> side) {
        List<GroupDiagnosis> groups = diagnosis.groupsWithMajorityIn(side);
        return groups.isEmpty()
                ? State.NO_MAJORITY.word()
                : "majority of " + (groups.size() == diagnosis.groups().size() ? "every group" : groupNames(groups));
    }

    /** Returns the availability and the causes unless the cluster is healthy, followed by any risks. */
    public List<String> problemSummary() {
        List<String> sentences = new ArrayList<>();
        if (!diagnosis.isHealthy()) {
            sentences.add(availability());
            sentences.addAll(causes());
        }
        diagnosis.slowDiskNodeIds().forEach(id -> sentences.add(describeSlowDisk(id)));
        String tolerance = diagnosis.domains().survivesAnyLoss() ? null : domainTolerance();
        if (tolerance != null) {
            sentences.add(tolerance);
        }
        return sentences;
    }

    /** Returns {@link DomainDiagnosis#describe} followed by the remedy, or null if there is nothing to say. */
    public @Nullable String domainTolerance() {
        DomainDiagnosis domains = diagnosis.domains();
        String sentence = domains.describe();
        String remedy = sentence == null || domains.survivesAnyLoss() ? null : domains.remedy(this);
        return remedy == null ? sentence : sentence + " " + remedy;
    }

    public String describeSlowDisk(int nodeId) {
        return diagnosis.map().nodeName(nodeId)
                + " has a slow disk, so it leads no group until the disk has recovered.";
    }

    // --- the causes ---

    /** Returns one line for each cause of a problem, which ends with the command that removes it if there is one. */
    public List<String> causes() {
        return causesExcept(List.of());
    }

    /** Returns the {@link #causes}, without those of the nodes that the caller explains itself. */
    public List<String> causesExcept(Collection<String> nodeNames) {
        List<String> lines = new ArrayList<>();
        groupBy(
                        diagnosis.nodes(),
                        node -> node.condition() == NodeCondition.UP || nodeNames.contains(node.name())
                                ? null
                                : causeKey(node))
                .values()
                .forEach(nodes -> lines.add(describeCause(nodes)));
        diagnosis.otherFaults().forEach(fault -> lines.add(faultName(fault) + " is active." + undo(List.of(fault))));
        for (NodeDiagnosis node : diagnosis.nodes()) {
            List<Integer> peers = node.unreachablePeers().stream()
                    .filter(peer -> peer > node.nodeId()
                            && diagnosis.network().isBroken(node.nodeId(), peer)
                            && !isCutOffByNetwork(diagnosis.node(peer)))
                    .toList();
            if (!peers.isEmpty() && !isCutOffByNetwork(node)) {
                lines.add(node.name() + " has no connection to " + nodeNames(peers, "and") + ". Check the network.");
            }
        }
        if (arePausedWhileFrozen() && describeBlockedMoves() != null) {
            lines.add("Moves are paused at freeze. undo: " + command("migrate resume"));
        }
        return lines;
    }

    /** Returns whether the node's own sentence already blames the network. */
    private static boolean isCutOffByNetwork(NodeDiagnosis node) {
        return node.condition() == NodeCondition.CUT_OFF && node.causes().isEmpty();
    }

    private static List<Object> causeKey(NodeDiagnosis node) {
        return Arrays.asList(node.condition(), node.condition().responds() ? null : node.process(), node.causes());
    }

    /** Describes nodes that have the same condition for the same reason. */
    public String describeCause(List<NodeDiagnosis> nodes) {
        NodeDiagnosis first = nodes.get(0);
        String state = subjectAndVerb(nodes, "is", "are") + first.condition().word();
        String names = nodes.stream().map(NodeDiagnosis::name).collect(Collectors.joining(" "));
        if (!first.causes().isEmpty()) {
            String faults =
                    list(first.causes().stream().map(DiagnosisText::faultName).toList(), "and");
            return state + " because of " + faults + "." + undo(first.causes());
        }
        String logs = first.process() == null
                ? nodes.size() == 1 ? " Check its process and its log." : " Check their processes and their logs."
                : " " + quoteCommand("cluster logs " + first.name()) + " shows what happened.";
        return switch (first.condition()) {
            case CUT_OFF ->
                state + " from " + describePeers(nodes) + ", and no fault is active there. Check the network.";
            case FULL -> state + ". Free up space, or delete keys.";
            case WIPED -> state + ", and the others have not accepted the empty disk yet.";
            case NEW -> state + ", with an empty disk. A new cluster starts once all its nodes are running.";
            case PAUSED -> state + ". undo: " + command("resume " + names);
            case DOWN ->
                first.process() == null ? state + "." + logs : describeExit(nodes, logs) + command("start " + names);
            case NOT_RESPONDING -> state + "." + logs;
            default -> state + ".";
        };
    }

    private String describePeers(List<NodeDiagnosis> nodes) {
        List<Integer> others = nodes.stream()
                .flatMap(node -> node.unreachablePeers().stream())
                .filter(peer -> nodes.stream().noneMatch(node -> node.nodeId() == peer))
                .distinct()
                .toList();
        return others.isEmpty() ? "each other" : nodeNames(others, "and");
    }

    private String describeExit(List<NodeDiagnosis> nodes, String logs) {
        NodeRun.State process = nodes.get(0).process();
        if (process == NodeRun.State.KILLED || process == NodeRun.State.STOPPED) {
            return subjectAndVerb(nodes, "was", "were") + process.text() + ". undo: ";
        }
        return process == NodeRun.State.DIED
                ? subjectAndVerb(nodes, "has", "have") + "crashed." + logs + " hint: "
                : subjectAndVerb(nodes, "is", "are") + "down. hint: ";
    }

    private String undo(List<FaultStatus> faults) {
        return " undo: "
                + command("heal " + faults.stream().map(FaultStatus::id).collect(Collectors.joining(" ")));
    }

    // --- helpers ---

    /** Returns the groups that store keys. A group that has just joined or is leaving may have no shard. */
    private List<GroupDiagnosis> dataGroups(Predicate<GroupDiagnosis> filter) {
        ShardMap map = diagnosis.map();
        return diagnosis.groups().stream()
                .filter(group -> map.isOfPrograms()
                        || !group.isController()
                                && Arrays.stream(map.shardGroups())
                                        .anyMatch(id -> id == group.group().groupId()))
                .filter(filter)
                .toList();
    }

    private static String groupNames(List<GroupDiagnosis> groups) {
        return list(groups.stream().map(GroupDiagnosis::name).toList(), "and");
    }

    private static String subjectAndVerb(List<NodeDiagnosis> nodes, String singular, String plural) {
        return list(nodes.stream().map(NodeDiagnosis::name).toList(), "and") + " "
                + (nodes.size() == 1 ? singular : plural) + " ";
    }

    /** Groups items by a key in the order of their first occurrence, and leaves out those whose key is null. */
    public static <K, T> Map<K, List<T>> groupBy(List<T> items, Function<T, @Nullable K> keyOf) {
        Map<K, List<T>> byKey = new LinkedHashMap<>();
        for (T item : items) {
            K key = keyOf.apply(item);
            if (key != null) {
                byKey.computeIfAbsent(key, unused -> new ArrayList<>()).add(item);
            }
        }
        return byKey;
    }
}
