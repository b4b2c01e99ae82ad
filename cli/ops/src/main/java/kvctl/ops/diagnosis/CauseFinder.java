package kvctl.ops.diagnosis;

import static kvctl.ops.diagnosis.DiagnosisText.groupBy;
import static kvctl.ops.diagnosis.DiagnosisText.subjectAndVerb;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.function.IntPredicate;
import java.util.stream.Stream;
import kvctl.cluster.SlowMotion;
import kvctl.cluster.local.NodeRun;
import kvctl.node.health.GroupDiagnosis;
import kvctl.node.health.GroupDiagnosis.State;
import kvctl.node.health.NodeCondition;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultDescription;
import kvctl.protocol.FaultEffect;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.MigrationPhase;
import kvctl.protocol.PlacementTask;
import kvctl.protocol.ShardMap;
import kvctl.text.Durations;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import org.jspecify.annotations.Nullable;

/** Lists the causes of a cluster's problems. Nodes and shards in the same situation share a {@link Cause}. */
public final class CauseFinder {
    private static final String CHECK_NETWORK = "Check the network.";

    /** In a slower motion, an election timeout takes longer than a class would wait. */
    private static final int MAX_WATCHABLE_FACTOR = 20;

    private final Diagnosis diagnosis;
    private final DiagnosisText text;

    CauseFinder(Diagnosis diagnosis, DiagnosisText text) {
        this.diagnosis = diagnosis;
        this.text = text;
    }

    /** Returns all causes, except those of the nodes that the caller explains itself. */
    public List<Cause> allExcept(Collection<String> nodeNames) {
        List<Cause> causes = new ArrayList<>();
        boolean isSplit = diagnosis.isSplit();
        List<FaultStatus> splitting = isSplit ? diagnosis.faultsBetweenSides() : List.of();
        if (isSplit) {
            Cause split = Cause.of("The network is split into " + text.describeSides() + ".");
            causes.add(
                    splitting.isEmpty()
                            ? split.withAdvice("No fault is active there. " + CHECK_NETWORK)
                            : split.withUndo(heal(splitting)));
        }
        List<NodeDiagnosis> affected = diagnosis.nodes().stream()
                .filter(node -> node.condition() != NodeCondition.UP && !nodeNames.contains(node.name()))
                .filter(node ->
                        !(isSplit && node.condition() == NodeCondition.CUT_OFF && splitting.containsAll(node.causes())))
                .toList();
        groupBy(affected, this::causeKey).values().forEach(nodes -> causes.add(ofNodes(nodes)));
        diagnosis.otherFaults().forEach(fault -> causes.add(ofFaults(List.of(fault))));
        causes.addAll(ofDelayedElections());
        diagnosis.faults().stream()
                .map(this::ofEndedPart)
                .filter(Objects::nonNull)
                .forEach(causes::add);
        if (!isSplit || !splitting.isEmpty()) {
            for (NodeDiagnosis node : diagnosis.nodes()) {
                causes.addAll(ofBrokenLinks(
                        node, peer -> isSplit || !isCutOffByNetwork(node) && !isCutOffByNetwork(diagnosis.node(peer))));
            }
        }
        if (!diagnosis.isHealthy()) {
            causes.addAll(ofMoves());
        }
        causes.addAll(ofPlacement(true));
        causes.addAll(ofPlacement(false));
        return causes;
    }

    /**
     * Returns only the causes that keep the given nodes from working together.
     *
     * @param includesTiming whether the worst of the faults that delay or lose messages count too
     */
    public List<Cause> among(Collection<Integer> nodeIds, boolean includesTiming) {
        List<NodeDiagnosis> nodes = diagnosis.nodes().stream()
                .filter(node -> nodeIds.contains(node.nodeId()))
                .toList();
        List<Cause> causes = new ArrayList<>();
        groupBy(
                        nodes,
                        node -> node.condition() == NodeCondition.UP
                                        || node.condition() == NodeCondition.CUT_OFF
                                                && !diagnosis.hasSupersededDirectory(node)
                                ? null
                                : causeKey(node))
                .values()
                .forEach(same -> causes.add(ofNodes(same)));
        List<FaultStatus> faults =
                diagnosis.faultsAmong(nodeIds, includesTiming ? FaultEffect.DISRUPTS : FaultEffect.BLOCKS);
        if (faults.isEmpty() && includesTiming) {
            faults = diagnosis.faultsAmong(nodeIds, FaultEffect.SLOWS);
        }
        if (!faults.isEmpty()) {
            causes.add(0, ofFaults(faults));
        }
        nodes.stream()
                .flatMap(node -> ofBrokenLinks(node, nodeIds::contains).stream())
                .findFirst()
                .ifPresent(causes::add);
        return causes;
    }

    /** Suggests a candidate for each group with keys whose election timers are slowed down. */
    private List<Cause> ofDelayedElections() {
        List<Cause> causes = new ArrayList<>();
        boolean isSlow = SlowMotion.factor(diagnosis.faults()) > MAX_WATCHABLE_FACTOR;
        for (GroupDiagnosis group : diagnosis.groups()) {
            int candidateId = isSlow && !group.isController() ? diagnosis.findCandidate(group) : 0;
            if (candidateId != 0) {
                causes.add(Cause.of("Slow motion holds up the next election of " + group.name() + ".")
                        .withHint(Suggestion.of(
                                "campaign", group.name(), diagnosis.map().nodeName(candidateId))));
            }
        }
        return causes;
    }

    Cause ofFaults(List<FaultStatus> faults) {
        return Cause.of(DiagnosisText.list(
                                faults.stream().map(DiagnosisText::faultName).toList(), "and")
                        + (faults.size() == 1 ? " is" : " are") + " active.")
                .withUndo(heal(faults));
    }

    /** Names the nodes on which a restart has ended a disk or clock fault whose command still lists them. */
    private @Nullable Cause ofEndedPart(FaultStatus fault) {
        List<String> words = FaultDescription.words(fault.description());
        List<String> names = diagnosis.nodes().stream()
                .filter(node -> node.condition().responds() && words.contains(node.name()))
                .filter(node -> fault.rules().stream()
                        .allMatch(rule -> rule.fault() instanceof Fault.OfNode own && own.node() != node.nodeId()))
                .map(NodeDiagnosis::name)
                .toList();
        return names.isEmpty() || fault.rules().isEmpty()
                ? null
                : Cause.of(DiagnosisText.faultName(fault) + " has ended on " + DiagnosisText.list(names, "and") + ".");
    }

    private List<Object> causeKey(NodeDiagnosis node) {
        return Arrays.asList(
                node.condition(),
                node.condition().responds() ? null : node.process(),
                node.rejectsClient(),
                node.hasLostData(),
                diagnosis.hasSupersededDirectory(node) ? node.name() : null,
                node.causes());
    }

    private List<Cause> ofBrokenLinks(NodeDiagnosis node, IntPredicate isPeer) {
        List<Integer> peers = node.unreachablePeers().stream()
                .filter(peer ->
                        peer > node.nodeId() && diagnosis.network().isBroken(node.nodeId(), peer) && isPeer.test(peer))
                .filter(peer -> !diagnosis.hasSupersededDirectory(node)
                        && !diagnosis.hasSupersededDirectory(diagnosis.node(peer)))
                .toList();
        return peers.isEmpty()
                ? List.of()
                : List.of(Cause.of(node.name() + " has no connection to " + text.nodeNames(peers, "and") + ".")
                        .withAdvice(CHECK_NETWORK));
    }

    /** Returns whether the node's own sentence already blames the network. */
    private static boolean isCutOffByNetwork(NodeDiagnosis node) {
        return node.condition() == NodeCondition.CUT_OFF && node.causes().isEmpty();
    }

    /** Describes nodes that have the same condition for the same reason. */
    public Cause ofNodes(List<NodeDiagnosis> nodes) {
        NodeDiagnosis first = nodes.get(0);
        String state = subjectAndVerb(nodes, "is", "are") + first.condition().word();
        List<String> names = nodes.stream().map(NodeDiagnosis::name).toList();
        if (diagnosis.hasSupersededDirectory(first)) {
            return ofSupersededDirectory(first);
        }
        if (!first.causes().isEmpty()) {
            String faults = DiagnosisText.list(
                    first.causes().stream().map(DiagnosisText::faultName).toList(), "and");
            return Cause.of(state + " because of " + faults + ".").withUndo(heal(first.causes()));
        }
        Text logs = adviseOnLogs(nodes);
        if (first.hasLostData() && first.condition() == NodeCondition.DOWN) {
            return Cause.of(subjectAndVerb(nodes, "has lost its", "have each lost their") + "data directory.")
                    .withAdvice(Suggestion.of("doctor").quoted(), " shows how to recover.");
        }
        Cause plain = Cause.of(state + ".");
        return switch (first.condition()) {
            case CUT_OFF ->
                Cause.of(state + " from " + describePeers(nodes) + ", and no fault is active there.")
                        .withAdvice(CHECK_NETWORK);
            case FULL -> plain.withAdvice("Free up space, or delete keys.");
            case WIPED -> Cause.of(state + ", and the others have not accepted the empty disk yet.");
            case NEW ->
                Cause.of(state + ", with an empty disk.")
                        .withAdvice("A new cluster starts once all its nodes are running.");
            case PAUSED -> plain.withUndo(Suggestion.of("resume", names));
            case DOWN ->
                first.process() == null ? plain.withAdvice(logs) : ofExit(nodes, logs, Suggestion.of("start", names));
            case FOREIGN -> ofForeignNodes(nodes);
            case NOT_RESPONDING -> plain.withAdvice(logs);
            case UNKNOWN -> ofUnaskedNodes(nodes);
            case UP, STARTING -> plain;
        };
    }

    private static Text adviseOnLogs(List<NodeDiagnosis> nodes) {
        NodeDiagnosis first = nodes.getFirst();
        if (first.process() != null) {
            return Suggestion.of("cluster logs", first.name()).quoted().append(" shows what happened.");
        }
        return Text.of(nodes.size() == 1 ? "Check its process and its log." : "Check their processes and their logs.");
    }

    private static Cause ofUnaskedNodes(List<NodeDiagnosis> nodes) {
        if (nodes.getFirst().rejectsClient()) {
            return Cause.of(subjectAndVerb(nodes, "rejects", "reject") + "this client's token or certificate.")
                    .withAdvice("After a change of either, a node must be restarted.");
        }
        return Cause.of(subjectAndVerb(nodes, "does", "do") + "not respond to this client, but may be running.")
                .withAdvice(
                        nodes.getFirst().process() == null
                                ? "Check the connection from this machine."
                                : "A fault or load may be stalling it.");
    }

    /** Advises discarding data only if the other nodes work, because otherwise they may be the ones that are left over. */
    private Cause ofForeignNodes(List<NodeDiagnosis> nodes) {
        Cause cause =
                Cause.of(subjectAndVerb(nodes, "has", "have") + "the data of another cluster that is also called '"
                        + diagnosis.map().clusterId() + "'.");
        if (diagnosis.groups().stream().anyMatch(group -> group.leaderId() == 0)) {
            return cause.withAdvice("Check the data directories of all nodes: either side may be the outdated one.");
        }
        NodeDiagnosis first = nodes.get(0);
        return first.process() == null
                ? cause.withAdvice("Restart " + first.name() + " with its own data directory, or with an empty one.")
                : cause.withAdvice("Replacing a node deletes that data.")
                        .withHint(Suggestion.of("node replace", first.name()));
    }

    /** Advises an empty directory only if every group works without the node, whose data may otherwise be needed. */
    private Cause ofSupersededDirectory(NodeDiagnosis node) {
        Cause cause = Cause.of(node.name() + " is refused, because the other nodes know it with another data directory."
                + " It may have been started once without its disk.");
        if (diagnosis.groups().stream().anyMatch(group -> group.leaderId() == 0)) {
            return cause.withAdvice("Keep both directories. Bring back the other nodes, or start " + node.name()
                    + " with the directory that it used in between.");
        }
        return node.process() == null
                ? cause.withAdvice("Stop " + node.name()
                        + ", empty its data directory, and start it. It then copies the data from the others.")
                : cause.withAdvice("Replacing a node deletes its outdated data.")
                        .withHint(Suggestion.of("node replace", node.name()));
    }

    private String describePeers(List<NodeDiagnosis> nodes) {
        List<Integer> others = nodes.stream()
                .flatMap(node -> node.unreachablePeers().stream())
                .filter(peer -> nodes.stream().noneMatch(node -> node.nodeId() == peer))
                .distinct()
                .toList();
        return others.isEmpty() ? "each other" : text.nodeNames(others, "and");
    }

    private static Cause ofExit(List<NodeDiagnosis> nodes, Text logs, Suggestion start) {
        NodeRun.State process = nodes.get(0).process();
        if (process == NodeRun.State.KILLED || process == NodeRun.State.STOPPED) {
            return Cause.of(subjectAndVerb(nodes, "was", "were") + process.text() + ".")
                    .withUndo(start);
        }
        return process == NodeRun.State.DIED
                ? Cause.of(subjectAndVerb(nodes, "has", "have") + "crashed.")
                        .withAdvice(logs)
                        .withHint(start)
                : Cause.of(subjectAndVerb(nodes, "is", "are") + "down.").withHint(start);
    }

    private static Suggestion heal(List<FaultStatus> faults) {
        return Suggestion.of("heal", faults.stream().map(FaultStatus::id).toList());
    }

    /** Describes the shards that are moving between each pair of groups, with what holds them up. */
    public List<Cause> ofMoves() {
        List<Cause> causes = new ArrayList<>();
        for (List<ShardDiagnosis> shards : groupBy(
                        diagnosis.shards(),
                        shard -> shard.target() == null
                                ? null
                                : Arrays.asList(shard.owner(), shard.target(), findObstacle(shard)))
                .values()) {
            ShardDiagnosis first = shards.get(0);
            String obstacle = findObstacle(first);
            Cause cause = Cause.of("The move of " + DiagnosisText.shardNames(shards)
                    + (first.owner() == null ? "" : " from " + first.owner().name()) + " to "
                    + first.target().name()
                    + (obstacle == null ? " has not finished." : " can't finish, because " + obstacle + "."));
            boolean isCancellable = first.target().needsRepair()
                    && shards.stream().allMatch(ShardDiagnosis::isServedByOwner)
                    && first.owner().state() == State.AVAILABLE
                    && diagnosis.group(ShardMap.CONTROLLER).state() == State.AVAILABLE;
            causes.add(
                    isCancellable
                            ? cause.withAdvice(Suggestion.of("migrate cancel").quoted(), " takes it back.")
                            : cause);
        }
        causes.addAll(ofPausedMoves());
        return causes;
    }

    List<Cause> ofPausedMoves() {
        MigrationPhase phase = diagnosis.map().migrationSettings().pauseAt();
        Cause pause = Cause.of("Moves are paused" + (phase == null ? "." : " at " + phase.word() + "."));
        return diagnosis.areMovesPaused() ? List.of(pause.withUndo(Suggestion.of("migrate resume"))) : List.of();
    }

    /** Describes either the overdue tasks of automatic placement, or the others. */
    public List<Cause> ofPlacement(boolean isOverdue) {
        return groupBy(
                        diagnosis.placementTasks(),
                        task -> task.isOverdue() == isOverdue ? List.of(task.activity(), task.reason()) : null)
                .values()
                .stream()
                .map(this::ofTasks)
                .toList();
    }

    private Cause ofTasks(List<PlacementTask> tasks) {
        PlacementTask first = tasks.get(0);
        long durationMs =
                tasks.stream().mapToLong(PlacementTask::durationMs).min().orElseThrow();
        String groups = DiagnosisText.groupNames(
                tasks.stream().map(task -> diagnosis.group(task.groupId())).toList());
        return Cause.of(groups + (tasks.size() == 1 ? " has been " : " have been ") + first.activity() + " for "
                + Durations.format(durationMs)
                + (first.reason().isEmpty() ? "." : ", because " + first.reason() + "."));
    }

    /** Says which failure keeps a shard's move from finishing. Returns null if none is known to, or there is no move. */
    public @Nullable String findObstacle(ShardDiagnosis shard) {
        GroupDiagnosis target = shard.target();
        if (target == null) {
            return null;
        }
        // The target needs its source until it serves the shard, and the controller to record that.
        List<GroupDiagnosis> needed = Stream.of(
                        target.equals(shard.server()) ? null : shard.owner(),
                        target,
                        diagnosis.group(ShardMap.CONTROLLER))
                .filter(Objects::nonNull)
                .toList();
        for (GroupDiagnosis group : needed) {
            if (group.state() == State.NO_MAJORITY || group.needsRepair() && group.equals(target)) {
                return (group.isController() ? "the controller" : group.name()) + " has no majority"
                        + (group.state() == State.FULL ? " with space" : "");
            }
        }
        return needed.stream()
                .filter(group -> group.leaderId() != 0
                        && target.leaderId() != 0
                        && !diagnosis.network().areConnected(group.leaderId(), target.leaderId()))
                .map(group -> "the leaders of " + DiagnosisText.groupNames(List.of(group, target))
                        + " can't reach each other")
                .findFirst()
                .orElse(null);
    }
}
