package kvctl.cli.command.status;

import static kvctl.cli.command.status.DoctorFinding.Level.OK;
import static kvctl.cli.command.status.DoctorFinding.Level.PROBLEM;
import static kvctl.cli.command.status.DoctorFinding.Level.WARNING;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.BinaryOperator;
import java.util.stream.Collectors;
import kvctl.cli.core.diagnosis.Cause;
import kvctl.cli.core.diagnosis.CauseFinder;
import kvctl.cli.core.diagnosis.Diagnosis;
import kvctl.cli.core.diagnosis.DiagnosisText;
import kvctl.cli.core.diagnosis.DomainDiagnosis;
import kvctl.cli.core.diagnosis.IdleNodes;
import kvctl.cli.core.diagnosis.NodeDiagnosis;
import kvctl.cli.core.diagnosis.ShardDiagnosis;
import kvctl.cli.core.syntax.CliText;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.QuorumLoss;
import kvctl.cluster.view.WipedNodeDetector;
import kvctl.node.health.GroupDiagnosis;
import kvctl.node.health.NodeCondition;
import kvctl.node.memory.OpenFileBudget;
import kvctl.platform.OperatingSystem;
import kvctl.protocol.ByteSizeFormat;
import kvctl.protocol.FileFlaw;
import kvctl.protocol.MemoryUsage;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.RefusalText;
import kvctl.protocol.ShardMap;
import kvctl.protocol.SlowNode;
import kvctl.protocol.Tls;
import kvctl.protocol.Vitals;
import kvctl.text.Durations;
import kvctl.text.Words;
import org.jspecify.annotations.Nullable;

/**
 * The health checks of the {@code doctor} command. They evaluate information that has already been gathered and send no
 * requests themselves.
 */
final class DoctorChecks {
    private static final long DAY_MS = 86_400_000;
    private static final long MAX_CLOCK_SKEW_MS = 2_000;
    private static final double MIB = 1 << 20;

    /** The lowest open file limit that causes no warning. It allows about 2,500 connections. */
    private static final long MIN_OPEN_FILE_LIMIT = 4096;

    private static final int NEAR_LIMIT_PERCENT = 80;

    private static final String RAISE_OPEN_FILE_LIMIT_ADVICE =
            "Raise the limit and restart the node: 'ulimit -n 65536' in its shell, or LimitNOFILE for systemd.";

    private static final long URGENT_EXPIRY_THRESHOLD_MS = 7 * DAY_MS;
    private static final long MAX_BACKUP_AGE_MS = 2 * DAY_MS;

    /**
     * A node's host health report, with the local times of the request and the response for estimating clock skew.
     *
     * @param sentMs when the request was sent, by this machine's clock
     * @param receivedMs when the response arrived, by this machine's clock
     */
    record HealthSample(Vitals vitals, long sentMs, long receivedMs) {
        /**
         * Returns the smallest clock skew consistent with this sample, which is positive if the node's clock is ahead.
         * The slower the response, the less skew can be proven.
         */
        long clockSkewMs() {
            long nodeMs = vitals.nowMs();
            return nodeMs > receivedMs ? nodeMs - receivedMs : Math.min(0, nodeMs - sentMs);
        }
    }

    /**
     * The information that is available on this machine without contacting a node.
     *
     * @param commandPrefix {@code kvctl} with the options needed to reach this cluster
     * @param isLocal whether kvctl started the nodes on this machine
     * @param dataDirProblems the permission problems of the data directories on this machine, by node name
     * @param wiped the nodes whose data directory is missing
     * @param exposedSecrets the token and key files that all users can read
     * @param certificateExpiry the expiry times of the client's certificate, or null if it has none
     */
    record LocalDiagnostics(
            String cluster,
            String commandPrefix,
            String build,
            long nowMs,
            boolean isLocal,
            Map<String, List<FileFlaw>> dataDirProblems,
            List<String> wiped,
            List<FileFlaw> exposedSecrets,
            Tls.@Nullable Ends certificateExpiry) {}

    private final LocalDiagnostics local;
    private final Map<String, HealthSample> samples;
    private final List<DoctorFinding> findings = new ArrayList<>();
    /** The nodes that sent no health report, so that a passed check says nothing about them. */
    private List<String> unchecked = List.of();

    private String currentCheck;

    private DoctorChecks(LocalDiagnostics local, Map<String, HealthSample> samples) {
        this.local = local;
        this.samples = samples;
    }

    /**
     * Runs all checks and returns their findings.
     *
     * @param builds the build that each node runs, by node id
     * @param samples the health reports by node name; nodes of older releases provide none
     * @param memory the shares of the memory budget by node name, for the nodes that report them
     */
    static List<DoctorFinding> runAll(
            LocalDiagnostics local,
            ClusterView view,
            Diagnosis diagnosis,
            Map<Integer, String> builds,
            Map<String, HealthSample> samples,
            Map<String, List<MemoryUsage>> memory) {
        DoctorChecks checks = new DoctorChecks(local, samples);
        checks.unchecked = view.nodes().stream()
                .map(node -> node.info().name())
                .filter(name -> !samples.containsKey(name))
                .toList();
        checks.checkNodes(view, diagnosis);
        checks.checkGroups(view, diagnosis);
        checks.checkFailureDomains(diagnosis);
        checks.checkPlacementTasks(diagnosis);
        checks.checkIdleNodes(view);
        view.nodes().stream()
                .filter(ClusterView.Node::isUp)
                .forEach(node -> checks.checkUnusedReplicas(node.status(), view.map()));
        checks.checkPeerConnections(diagnosis);
        checks.checkFilePermissions();
        checks.checkDiskSpace(view, diagnosis);
        checks.reportMemoryUsage(memory.values().stream().flatMap(List::stream).toList());
        checks.checkClientLimits(memory);
        checks.checkOpenFileLimits();
        checks.checkClockSkew(diagnosis);
        checks.checkCertificates();
        checks.checkVersions(view, builds);
        checks.checkRollback();
        checks.checkInjectedFaults(diagnosis);
        checks.checkBackupAge();
        return checks.findings;
    }

    /**
     * Reports that the cluster is unreachable and runs the checks that need no node, since they may reveal the cause.
     */
    static List<DoctorFinding> runOfflineChecks(LocalDiagnostics local, String reason, String advice) {
        DoctorChecks checks = new DoctorChecks(local, Map.of());
        checks.currentCheck = "nodes";
        checks.addFinding(PROBLEM, null, reason, advice);
        checks.checkFilePermissions();
        checks.checkCertificates();
        return checks.findings;
    }

    private void addFinding(DoctorFinding.Level level, @Nullable String node, String text, @Nullable String advice) {
        findings.add(new DoctorFinding(level, currentCheck, node, text, advice));
    }

    /**
     * Completes the current health check by recording an OK result with the given text, unless the check has already
     * reported something.
     */
    private void addOkResultIfNoFindings(String text) {
        if (findings.stream().noneMatch(finding -> finding.check().equals(currentCheck))) {
            boolean isPartial =
                    !unchecked.isEmpty() && !List.of("nodes", "groups", "links").contains(currentCheck);
            addFinding(
                    OK,
                    null,
                    isPartial ? text + " Not checked: " + DiagnosisText.list(unchecked, "and") + "." : text,
                    null);
        }
    }

    /**
     * Records an OK result for the current health check unless the check has already reported something. Does nothing
     * if no node sent a health report, because the check then had nothing to examine.
     */
    private void addOkResultIfHealthReportsPass(String text) {
        if (!samples.isEmpty()) {
            addOkResultIfNoFindings(text);
        }
    }

    private void forEachHealthReport(BiConsumer<String, Vitals> action) {
        samples.forEach((node, sample) -> action.accept(node, sample.vitals()));
    }

    private String formatSuggestedCommand(String args) {
        return "'" + local.commandPrefix() + " " + args + "'";
    }

    private DiagnosisText describe(Diagnosis diagnosis) {
        return new DiagnosisText(diagnosis, local.commandPrefix());
    }

    private void reportCondition(DoctorFinding.Level level, Diagnosis diagnosis, NodeDiagnosis node) {
        Cause cause = describe(diagnosis).causeFinder().ofNodes(List.of(node));
        String advice = (cause.advice() + "\n" + cause.remedy()).strip();
        addFinding(level, node.name(), cause.fact(), advice.isEmpty() ? null : advice);
    }

    private void checkNodes(ClusterView view, Diagnosis diagnosis) {
        currentCheck = "nodes";
        for (ClusterView.Node node : view.nodes()) {
            String name = node.info().name();
            NodeDiagnosis diagnosed = diagnosis.node(node.info().nodeId());
            if (local.wiped().contains(name)) {
                addFinding(
                        PROBLEM,
                        name,
                        WipedNodeDetector.dataLossMessage(name),
                        hintToSentence(WipedNodeDetector.recoveryHint(name)));
            } else if (!node.isUp()
                    && diagnosed.condition() != NodeCondition.FOREIGN
                    && (diagnosed.process() == null && diagnosed.condition() != NodeCondition.UNKNOWN
                            || diagnosed.rejectsClient())) {
                // Only the error tells a wrong address or a rejected certificate from a process that has exited.
                addFinding(
                        PROBLEM,
                        name,
                        name
                                + (diagnosed.rejectsClient()
                                        ? " rejects this client"
                                        : " is " + diagnosed.condition().word())
                                + ". " + node.problem().getMessage(),
                        diagnosed.process() == null
                                ? diagnosed.rejectsClient()
                                        ? "If its certificate or its tokens were changed, restart it."
                                        : "Check its process and its log on "
                                                + node.info().host() + "."
                                : "If its certificate or its tokens were changed, "
                                        + formatSuggestedCommand("restart " + name + " --at-once") + " reloads them.");
            } else if (!node.isUp()
                    || diagnosed.condition() == NodeCondition.WIPED
                    || diagnosed.condition() == NodeCondition.NEW
                    || diagnosis.hasSupersededDirectory(diagnosed)) {
                reportCondition(PROBLEM, diagnosis, diagnosed);
            } else if (!samples.containsKey(name)) {
                addFinding(
                        WARNING,
                        name,
                        name + " sent no health report, so most checks skip it.",
                        "Upgrade it if it runs an older release. Otherwise check its disk and its DNS server.");
            }
        }
        addOkResultIfNoFindings(
                view.upNodeCount() == 1 ? "The node responds." : "All " + view.upNodeCount() + " nodes respond.");
    }

    private void checkGroups(ClusterView view, Diagnosis diagnosis) {
        currentCheck = "groups";
        QuorumLoss lost = view.detectQuorumLoss();
        if (!lost.hasNoAffectedGroups()) {
            addFinding(
                    PROBLEM,
                    null,
                    lost.describe(),
                    hintToSentence(lost.recoveryHint(local.cluster(), local.commandPrefix())));
        }
        DiagnosisText text = describe(diagnosis);
        List<GroupDiagnosis> unavailable = diagnosis.groups().stream()
                .filter(group -> group.state() != GroupDiagnosis.State.AVAILABLE
                        && !lost.groups().contains(group.name()))
                .toList();
        if (!unavailable.isEmpty()) {
            boolean mayWork = unavailable.stream().allMatch(DoctorChecks::mayAcceptWrites);
            addFinding(
                    mayWork ? WARNING : PROBLEM,
                    null,
                    storesKeys(view.map(), unavailable) ? text.availability() : text.describeUnavailable(unavailable),
                    adviseOnUnavailableGroups(view, diagnosis, unavailable));
        }
        checkMoves(diagnosis, unavailable.isEmpty());
        // Groups of one or two nodes can never tolerate a failure, so they cause no warning.
        List<GroupDiagnosis> atRisk = diagnosis.groups().stream()
                .filter(group -> group.state() == GroupDiagnosis.State.AVAILABLE
                        && group.margin() == 0
                        && !group.critical().isEmpty()
                        && group.members().size() > 2)
                .toList();
        if (!atRisk.isEmpty()) {
            addFinding(
                    WARNING,
                    null,
                    unavailable.isEmpty() && lost.hasNoAffectedGroups() && storesKeys(view.map(), atRisk)
                            ? text.availability()
                            : DiagnosisText.list(
                                            atRisk.stream()
                                                    .map(GroupDiagnosis::name)
                                                    .toList(),
                                            "and") + " can't lose another node.",
                    "Stop no other node until " + formatSuggestedCommand("wait healthy") + " succeeds.");
        }
        if (lost.hasNoAffectedGroups()
                && unavailable.isEmpty()
                && diagnosis.nodes().stream()
                        .allMatch(node -> node.condition().responds() && node.condition() != NodeCondition.CUT_OFF)
                && !view.isSettled()) {
            addFinding(
                    WARNING,
                    null,
                    view.unhealthyReason() + ".",
                    "If this persists, " + formatSuggestedCommand("status") + " shows more.");
        }
        checkControllerSize(view.map());
        addOkResultIfNoFindings(text.availability());
    }

    private static boolean mayAcceptWrites(GroupDiagnosis group) {
        return group.state() == GroupDiagnosis.State.UNKNOWN && group.leaderId() != 0 && !group.waitsForCopy();
    }

    private void checkUnusedReplicas(NodeStatus status, ShardMap map) {
        currentCheck = "placement";
        List<NodeStatus.Replica> unused = new ArrayList<>(status.replicas());
        unused.removeAll(status.replicasInUse(map));
        for (NodeStatus.Replica replica : unused) {
            addFinding(
                    WARNING,
                    status.name(),
                    status.name() + " keeps a replica of " + replica.group() + " that the cluster no longer uses.",
                    "The node deletes it once the group confirms the removal. If former members of the group are"
                            + " down, start them or remove them from the cluster.");
        }
    }

    private static boolean storesKeys(ShardMap map, List<GroupDiagnosis> groups) {
        return map.isOfPrograms()
                || groups.stream()
                        .anyMatch(group ->
                                !group.isController() && GroupStatusPrinter.countShards(map, group.group()) > 0);
    }

    /** Reports the moves that are paused or stuck. They are a problem if they keep a shard frozen. */
    private void checkMoves(Diagnosis diagnosis, boolean includesAvailability) {
        DiagnosisText text = describe(diagnosis);
        boolean isStuck =
                diagnosis.shards().stream().anyMatch(shard -> text.causeFinder().findObstacle(shard) != null);
        boolean isFrozen = diagnosis.shards().stream().anyMatch(ShardDiagnosis::isFrozen);
        boolean needsUser = isStuck || diagnosis.areMovesPaused();
        if (needsUser || isFrozen) {
            addFinding(
                    needsUser && isFrozen ? PROBLEM : WARNING,
                    null,
                    isFrozen && includesAvailability
                            ? text.availability()
                            : Words.formatCount(diagnosis.map().moves(), "shard") + " can't finish moving.",
                    text.causeFinder().ofMoves().stream()
                            .map(cause -> cause.format(" "))
                            .collect(Collectors.joining("\n")));
        }
    }

    private String adviseOnUnavailableGroups(ClusterView view, Diagnosis diagnosis, List<GroupDiagnosis> groups) {
        DiagnosisText text = describe(diagnosis);
        String remedy = groups.stream().anyMatch(GroupDiagnosis::needsRepair) ? text.remedyHint(groups) : null;
        QuorumLoss possible = view.detectPossibleQuorumLoss(diagnosis::mayBeLost);
        if (!possible.hasNoAffectedGroups()
                && !view.map().isOfPrograms()
                && view.detectQuorumLoss().hasNoAffectedGroups()
                && (remedy == null || !local.wiped().isEmpty())) {
            return hintToSentence(possible.recoveryHint(local.cluster(), local.commandPrefix()));
        }
        if (groups.stream().allMatch(GroupDiagnosis::waitsForCopy)) {
            return "Bring the missing nodes back, or wait for the copy with " + formatSuggestedCommand("wait writable")
                    + ".";
        }
        if (groups.stream().allMatch(group -> group.state() == GroupDiagnosis.State.UNKNOWN)) {
            return "Resolve the findings on nodes and faults, and run this command again.";
        }
        return remedy != null
                ? remedy
                : "Bring back the nodes that are missing or cut off. " + formatSuggestedCommand("timeline")
                        + " shows the elections.";
    }

    /** Warns if the data survives the loss of a disk, but the controller does not. */
    private void checkControllerSize(ShardMap map) {
        ShardMap.Group controller = map.group(ShardMap.CONTROLLER);
        int missing = controller == null
                ? 0
                : GroupDiagnosis.MIN_FAULT_TOLERANT_SIZE - controller.nodeIds().size();
        if (missing > 0
                && map.groups().stream()
                        .anyMatch(group -> group.nodeIds().size() >= GroupDiagnosis.MIN_FAULT_TOLERANT_SIZE)) {
            String nodes = map.nodes().stream()
                    .filter(node -> !controller.nodeIds().contains(node.nodeId()))
                    .limit(missing)
                    .map(ShardMap.Node::name)
                    .collect(Collectors.joining(" "));
            addFinding(
                    WARNING,
                    null,
                    "The controller has only "
                            + Words.formatCount(controller.nodeIds().size(), "replica")
                            + ", so it would not survive the loss of one disk.",
                    formatSuggestedCommand("replica add controller " + nodes) + " gives it three.");
        }
    }

    private void checkFailureDomains(Diagnosis diagnosis) {
        currentCheck = "domains";
        DomainDiagnosis domains = diagnosis.domains();
        String sentence = domains.describe();
        if (sentence != null && domains.survivesAnyLoss()) {
            addFinding(OK, null, sentence, null);
        } else if (sentence != null) {
            String remedy = domains.remedy(describe(diagnosis));
            addFinding(
                    WARNING,
                    null,
                    sentence,
                    remedy != null ? remedy : formatSuggestedCommand("status") + " shows which replicas are missing.");
        }
    }

    private void checkPlacementTasks(Diagnosis diagnosis) {
        currentCheck = "placement";
        CauseFinder causes = describe(diagnosis).causeFinder();
        causes.ofPlacement(true)
                .forEach(cause ->
                        addFinding(WARNING, null, cause.fact(), "It continues by itself once that is resolved."));
        causes.ofPlacement(false).forEach(cause -> addFinding(OK, null, cause.fact(), null));
    }

    /** Warns of nodes that store no data. The commands that use them would wait for a node that does not respond. */
    private void checkIdleNodes(ClusterView view) {
        currentCheck = "placement";
        IdleNodes idle = IdleNodes.of(view.map());
        if (!idle.names().isEmpty() && view.upNodeCount() == view.nodes().size()) {
            String commands = idle.commands().stream()
                    .map(command -> "\n" + local.commandPrefix() + " " + command)
                    .collect(Collectors.joining());
            addFinding(
                    WARNING,
                    null,
                    idle.description(),
                    commands.isEmpty() ? null : "To use more of the nodes, run:" + commands);
        }
    }

    private void reportSlowNodes(Diagnosis diagnosis, boolean isDiskCheck) {
        for (int nodeId : diagnosis.slowNodeIds()) {
            SlowNode slow = diagnosis.findSlowNode(nodeId);
            if (isDiskCheck == (slow == null || slow.cause() == SlowNode.Cause.DISK)) {
                addFinding(
                        WARNING,
                        diagnosis.map().nodeName(nodeId),
                        describe(diagnosis).describeSlowNode(nodeId),
                        isDiskCheck
                                ? "Check the disk, and what else uses it."
                                : "Check the machine's network and its load.");
            }
        }
    }

    private void checkPeerConnections(Diagnosis diagnosis) {
        currentCheck = "links";
        reportSlowNodes(diagnosis, false);
        // A link is also refused if one end has lost its disk or has foreign data, which has already been reported.
        List<String> reported = diagnosis.nodes().stream()
                .filter(node -> node.condition() == NodeCondition.WIPED
                        || node.condition() == NodeCondition.FOREIGN
                        || diagnosis.hasSupersededDirectory(node))
                .map(NodeDiagnosis::name)
                .toList();
        for (NodeDiagnosis node : diagnosis.nodes()) {
            if (diagnosis.hasSupersededDirectory(node)) {
                continue;
            }
            HealthSample sample = samples.get(node.name());
            List<Vitals.Link> refused = sample == null || reported.contains(node.name())
                    ? List.of()
                    : sample.vitals().links().stream()
                            .filter(link -> !link.refusal().isEmpty() && !reported.contains(link.peer()))
                            .toList();
            refused.forEach(link -> addFinding(
                    PROBLEM,
                    node.name(),
                    node.name() + " can't connect to " + link.peer() + ": "
                            + withFinalPeriod(link.refusal().replaceFirst("^" + RefusalText.BY_PEER, "")),
                    "Compare the certificates, tokens and topologies of both nodes."));
            List<Integer> peers = node.unreachablePeers().stream()
                    .filter(peer -> diagnosis.node(peer).condition() != NodeCondition.CUT_OFF)
                    .toList();
            if (node.condition() == NodeCondition.CUT_OFF) {
                reportCondition(WARNING, diagnosis, node);
            } else if (!peers.isEmpty()) {
                addFinding(
                        WARNING,
                        node.name(),
                        node.name() + " has no connection to "
                                + describe(diagnosis).nodeNames(peers, "and") + ".",
                        peers.stream().anyMatch(peer -> diagnosis.network().isBroken(node.nodeId(), peer))
                                ? "Check the network between them, and the addresses in the topology."
                                : "A fault is the cause: " + formatSuggestedCommand("faults") + " lists them.");
            }
        }
        if (reported.isEmpty()) {
            addOkResultIfHealthReportsPass("The nodes that respond reach each other.");
        }
    }

    private void checkFilePermissions() {
        currentCheck = "folders";
        Map<String, List<FileFlaw>> dataDirProblems = new TreeMap<>(local.dataDirProblems());
        // Prefer the permission problems that the node itself reports, because the node may run as a different user
        // than this command.
        forEachHealthReport((node, vitals) -> dataDirProblems.put(node, vitals.flaws()));
        dataDirProblems.forEach(
                (node, problems) -> problems.forEach(problem -> reportPermissionProblem(node, problem)));
        local.exposedSecrets().forEach(problem -> reportPermissionProblem(null, problem));
        if (!dataDirProblems.isEmpty()) {
            addOkResultIfNoFindings(
                    OperatingSystem.IS_WINDOWS
                            ? "The data directories are writable. Their permissions are not checked on Windows."
                            : "The data directories have the correct owner and permissions.");
        }
    }

    private void reportPermissionProblem(@Nullable String node, FileFlaw problem) {
        String path = CliText.quoteForHint(problem.path());
        String runPrompt = node == null || local.isLocal() ? "Run:\n" : "Run on the machine of " + node + ":\n";
        if (problem.isOpen()) {
            addFinding(
                    WARNING,
                    node,
                    "Every user of the machine can read " + problem.path() + ".",
                    runPrompt + "chmod o-rwx " + path);
        } else if (problem.owner().equals(problem.user())) {
            addFinding(
                    PROBLEM,
                    node,
                    problem.path() + " can't be read and written by its owner, " + problem.user() + ".",
                    "Check that its file system is not read-only. " + runPrompt + "chmod -R u+rwX " + path);
        } else {
            String owner = problem.owner().isEmpty() ? "another user" : problem.owner();
            addFinding(
                    PROBLEM,
                    node,
                    problem.path() + " belongs to " + owner + ", and " + problem.user() + " can't read and write it.",
                    runPrompt + "sudo chown -R " + CliText.quoteForHint(problem.user()) + " " + path);
        }
    }

    private void checkDiskSpace(ClusterView view, Diagnosis diagnosis) {
        currentCheck = "disk";
        long minFreeBytes = Long.MAX_VALUE;
        for (ClusterView.Node node :
                view.nodes().stream().filter(ClusterView.Node::isUp).toList()) {
            String name = node.info().name();
            NodeStatus.Store store = node.status().store();
            minFreeBytes = Math.min(minFreeBytes, store.freeBytes());
            String free = ByteSizeFormat.format(store.freeBytes());
            String advice =
                    (store.lasts() ? "Free up space on its disk or enlarge it" : "Give it more memory in the topology")
                            + ", or delete keys.";
            NodeDiagnosis filled =
                    diagnosis.asFilledByFault(diagnosis.node(node.info().nodeId()));
            if (filled != null) {
                reportCondition(PROBLEM, diagnosis, filled);
            } else if (store.isFull()) {
                addFinding(
                        PROBLEM,
                        name,
                        name + " is full: it has " + free + " free, and accepts no writes below "
                                + ByteSizeFormat.format(store.littleBytes()) + ".",
                        advice);
            } else if (store.freeBytes() < Math.max(store.bytes() / 4, 2 * store.littleBytes())) {
                addFinding(
                        WARNING,
                        name,
                        name + " has only " + free + " free, and holds " + ByteSizeFormat.format(store.bytes()) + ".",
                        advice);
            }
        }
        reportSlowNodes(diagnosis, true);
        if (view.upNodeCount() > 0) {
            addOkResultIfNoFindings("Each node has at least " + ByteSizeFormat.format(minFreeBytes) + " free.");
        }
    }

    /** Reports each share on the node where it is fullest. A full share is no problem, because requests then wait. */
    private void reportMemoryUsage(List<MemoryUsage> memory) {
        currentCheck = "memory";
        Map<String, MemoryUsage> fullest = new LinkedHashMap<>();
        BinaryOperator<MemoryUsage> fuller =
                BinaryOperator.maxBy(Comparator.comparingDouble(each -> (double) each.usedBytes() / each.limitBytes()));
        memory.forEach(each -> fullest.merge(each.share(), each, fuller));
        if (!fullest.isEmpty()) {
            addOkResultIfNoFindings(fullest.values().stream()
                    .map(each -> "%s %d/%d"
                            .formatted(
                                    each.share(),
                                    Math.round(each.usedBytes() / MIB),
                                    Math.round(each.limitBytes() / MIB)))
                    .collect(Collectors.joining(", ", "MiB in use, on the node where a share is fullest: ", ".")));
        }
    }

    /** Reports how near the nodes are to their limits on connections and watches, beyond which they refuse clients. */
    private void checkClientLimits(Map<String, List<MemoryUsage>> memory) {
        currentCheck = "clients";
        Map<String, Long> highestPercent = new TreeMap<>();
        memory.forEach((node, shares) -> {
            for (MemoryUsage each : shares) {
                if (each.share().equals("connections") || each.share().equals("watches")) {
                    long percent = 100 * each.usedBytes() / each.limitBytes();
                    highestPercent.merge(each.share(), percent, Math::max);
                    warnIfNearLimit(node, percent, "memory for " + each.share(), "Raise 'heap' in the topology.");
                }
            }
        });
        if (highestPercent.isEmpty()) {
            return; // Nodes of older releases have fixed limits.
        }
        forEachHealthReport((node, vitals) -> {
            if (vitals.mostFiles() > 0) {
                // Table files count as connections here, so the result errs on the high side.
                long percent = Math.min(
                        100, 100 * vitals.openFiles() / new OpenFileBudget(vitals.mostFiles()).maxConnections());
                highestPercent.merge("connections", percent, Math::max);
                warnIfNearLimit(node, percent, "file descriptors for connections", RAISE_OPEN_FILE_LIMIT_ADVICE);
            }
        });
        addOkResultIfNoFindings(highestPercent.entrySet().stream()
                .map(each -> each.getValue() + "% of its limit on " + each.getKey())
                .collect(Collectors.joining(" or ", "No node uses more than ", ".")));
    }

    private void warnIfNearLimit(String node, long percent, String resource, String advice) {
        if (percent >= NEAR_LIMIT_PERCENT) {
            addFinding(WARNING, node, node + " uses " + percent + "% of its " + resource + ".", advice);
        }
    }

    private void checkOpenFileLimits() {
        currentCheck = "files";
        forEachHealthReport((node, vitals) -> {
            if (vitals.mostFiles() > 0 && vitals.openFiles() > vitals.mostFiles() * 0.8) {
                addFinding(
                        PROBLEM,
                        node,
                        node + " has " + vitals.openFiles() + " files and sockets open; its limit is "
                                + vitals.mostFiles() + ".",
                        RAISE_OPEN_FILE_LIMIT_ADVICE);
            } else if (vitals.mostFiles() > 0 && vitals.mostFiles() < MIN_OPEN_FILE_LIMIT) {
                addFinding(
                        WARNING,
                        node,
                        node + " may open only " + vitals.mostFiles()
                                + " files and sockets; with many clients it needs " + MIN_OPEN_FILE_LIMIT + ".",
                        RAISE_OPEN_FILE_LIMIT_ADVICE);
            }
        });
        if (samples.values().stream().anyMatch(sample -> sample.vitals().mostFiles() > 0)) {
            addOkResultIfNoFindings("No node is near its limit of open files.");
        }
    }

    private void checkClockSkew(Diagnosis diagnosis) {
        currentCheck = "clocks";
        boolean hasClockFault = diagnosis.nodes().stream()
                .anyMatch(node -> diagnosis.otherFaultKinds(node.nodeId()).contains("clock"));
        samples.forEach((node, sample) -> {
            long clockSkewMs = sample.clockSkewMs();
            if (Math.abs(clockSkewMs) > MAX_CLOCK_SKEW_MS) {
                addFinding(
                        WARNING,
                        node,
                        "The clock of " + node + " is " + Durations.format(Math.abs(clockSkewMs))
                                + (clockSkewMs > 0 ? " ahead of" : " behind") + " this machine's.",
                        "Run NTP on both. The data is safe, but log timestamps are misleading and"
                                + " certificates may be rejected.");
            }
        });
        addOkResultIfHealthReportsPass(
                "No system clock is more than " + MAX_CLOCK_SKEW_MS / 1000 + " s away from this machine's."
                        + (hasClockFault ? " A clock fault changes only a node's timers." : ""));
    }

    private void checkCertificates() {
        currentCheck = "certificates";
        List<Tls.Ends> all = new ArrayList<>();
        forEachHealthReport((node, vitals) -> {
            if (vitals.ends() != null) {
                all.add(vitals.ends());
                checkCertificateExpiry(node, vitals.ends());
            }
        });
        if (local.certificateExpiry() != null) {
            all.add(local.certificateExpiry());
            checkCertificateExpiry(null, local.certificateExpiry());
        }
        if (all.isEmpty()) {
            addOkResultIfHealthReportsPass("There are none: connections are not encrypted.");
        } else {
            long earliestMs = all.stream().mapToLong(Tls.Ends::firstMs).min().orElseThrow();
            addOkResultIfNoFindings("The first one expires " + formatExpiry(earliestMs) + ".");
        }
    }

    /**
     * Adds a finding if the certificate or its certificate authority has expired or expires soon.
     *
     * @param node the node that uses the certificate, or null for the client
     */
    private void checkCertificateExpiry(@Nullable String node, Tls.Ends certificateExpiry) {
        if (!certificateExpiry.isSoon(local.nowMs())) {
            return;
        }
        long remainingMs = certificateExpiry.firstMs() - local.nowMs();
        String subject = (certificateExpiry.authorityMs() <= certificateExpiry.certificateMs()
                        ? "The certificate authority of "
                        : "The certificate of ")
                + (node == null ? "this client" : node);
        addFinding(
                remainingMs < URGENT_EXPIRY_THRESHOLD_MS ? PROBLEM : WARNING,
                node,
                subject + (remainingMs < 0 ? " expired " : " expires ") + formatExpiry(certificateExpiry.firstMs())
                        + ".",
                "Renew it: 'kvctl help cluster certs' explains how.");
    }

    private String formatExpiry(long expiryMs) {
        long remainingMs = expiryMs - local.nowMs();
        String remaining = remainingMs < 2 * DAY_MS ? Durations.format(remainingMs) : remainingMs / DAY_MS + " days";
        return "on " + Tls.Ends.day(expiryMs) + (remainingMs < 0 ? "" : ", in " + remaining);
    }

    private void checkVersions(ClusterView view, Map<Integer, String> builds) {
        currentCheck = "versions";
        view.nodes().stream()
                .filter(node -> node.isUp() && !builds.containsKey(node.info().nodeId()))
                .map(node -> node.info().name())
                .forEach(name -> addFinding(
                        WARNING,
                        name,
                        name + " did not report its build.",
                        "It is stalled, or its release is too old for that."));
        Map<String, String> nodes = view.nodes().stream()
                .filter(node -> builds.containsKey(node.info().nodeId()))
                .collect(Collectors.groupingBy(
                        node -> builds.get(node.info().nodeId()),
                        TreeMap::new,
                        Collectors.mapping(node -> node.info().name(), Collectors.joining(", "))));
        String restart = local.isLocal()
                ? formatSuggestedCommand("cluster restart") + " moves the nodes to this command's build."
                : "Install the same build everywhere, and restart one node at a time.";
        if (nodes.size() > 1) {
            String buildList = nodes.entrySet().stream()
                    .map(build -> build.getKey() + " on " + build.getValue())
                    .collect(Collectors.joining("; "));
            addFinding(WARNING, null, "The nodes run different builds: " + buildList + ".", restart);
        } else if (nodes.containsKey(local.build())) {
            addOkResultIfNoFindings("The nodes and this command run " + local.build() + ".");
        } else {
            nodes.keySet()
                    .forEach(build -> addFinding(
                            WARNING,
                            null,
                            "The nodes run " + build + ", and this command is " + local.build() + ".",
                            restart));
        }
    }

    private void checkRollback() {
        Map<String, Integer> versions = new LinkedHashMap<>();
        samples.forEach((name, sample) -> versions.put(name, sample.vitals().dataVersion()));
        unchecked.forEach(name -> versions.put(name, 0));
        RollbackCheck.run(versions).ifPresent(findings::add);
    }

    private void checkInjectedFaults(Diagnosis diagnosis) {
        currentCheck = "faults";
        List<String> names =
                diagnosis.faults().stream().map(DiagnosisText::faultName).toList();
        if (!names.isEmpty()) {
            addFinding(
                    WARNING,
                    null,
                    DiagnosisText.list(names, "and") + (names.size() == 1 ? " is active." : " are active."),
                    "undo: " + describe(diagnosis).command("heal"));
        }
        addOkResultIfNoFindings("None is active.");
    }

    private void checkBackupAge() {
        currentCheck = "backup";
        // Each backup's age is computed from the node's own clock, which may differ from this machine's.
        long ageMs = samples.values().stream()
                .map(HealthSample::vitals)
                .filter(vitals -> vitals.backupMs() > 0)
                .mapToLong(vitals -> Math.max(0, vitals.nowMs() - vitals.backupMs()))
                .min()
                .orElse(-1);
        String text = ageMs < 0
                ? "The nodes have no record of a backup."
                : "The last backup is " + Durations.format(ageMs) + " old.";
        if (!samples.isEmpty() && (ageMs < 0 || ageMs > MAX_BACKUP_AGE_MS)) {
            addFinding(
                    WARNING,
                    null,
                    text,
                    "If the data matters, run " + formatSuggestedCommand("backup FILE") + " every day.");
        }
        addOkResultIfHealthReportsPass(text);
    }

    /**
     * Converts a hint to a capitalized sentence. A hint that is a command is left unchanged so that it can be copied.
     */
    static String hintToSentence(String hint) {
        if (hint.startsWith("kvctl ")) {
            return hint;
        }
        String capitalized = Character.toUpperCase(hint.charAt(0)) + hint.substring(1);
        return hint.contains("\n") ? capitalized : withFinalPeriod(capitalized);
    }

    private static String withFinalPeriod(String text) {
        return text.endsWith(".") ? text : text + ".";
    }
}
