package kvctl.ops.fault;

import java.util.List;
import kvctl.client.KvException;
import kvctl.cluster.ActiveFaults;
import kvctl.cluster.RunningFaults;
import kvctl.node.health.NodeCondition;
import kvctl.node.health.NodeReport;
import kvctl.ops.OperationContext;
import kvctl.ops.diagnosis.Cause;
import kvctl.ops.diagnosis.Diagnosis;
import kvctl.ops.diagnosis.DiagnosisText;
import kvctl.ops.output.Column;
import kvctl.ops.output.ResultOutput;
import kvctl.ops.output.RowWriter;
import kvctl.protocol.FaultDescription;
import kvctl.protocol.FaultEffect;
import kvctl.text.Durations;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Prints the reports of the commands that break and repair a cluster: what happened, its effect on reads and writes, and
 * the command that undoes it.
 */
public class FaultReport implements FaultOperations.FollowListener {
    private static final long POLL_INTERVAL_MS = 50;

    private final OperationContext context;
    private final ResultOutput out;

    public FaultReport(OperationContext context, ResultOutput out) {
        this.context = context;
        this.out = out;
    }

    /** Returns whether the cluster's availability follows from its majorities. */
    protected boolean usesQuorums() {
        return true;
    }

    /** Returns whether a repair is followed by what is still broken. */
    protected boolean showsRemainingProblems() {
        return true;
    }

    protected Diagnosis diagnose() {
        return context.connection().diagnose();
    }

    // --- The parts of a report ---

    /** Prints a sentence in place of a table, or as a note if standard output is for a program. */
    public void print(CharSequence sentence) {
        if (out.isTableOutput()) {
            out.console().println(out.formatHint(sentence, 0));
        } else {
            out.printInfo(sentence);
        }
    }

    /** Prints a cause. In a table, a remedy that does not fit behind it gets its own line. */
    public void print(Cause cause) {
        CharSequence line = cause.toText(" ");
        boolean fits = !out.isTableOutput() || out.formatHint(line, 0).equals(out.formatHint(line));
        print(fits ? line : cause.toText("\n"));
    }

    /** Prints the command that undoes what has just been done. */
    public void printUndo(Suggestion command) {
        out.printInfo(Text.of("undo: ", command));
    }

    /** Prints what is still broken after a repair, or that nothing is. Returns null if no node responds. */
    public @Nullable Diagnosis printRemainingProblems() {
        Diagnosis diagnosis;
        try {
            // Until the nodes have reconnected, a link that has just been healed looks like a failure of the network.
            diagnosis = context.cancellation()
                    .pollUntil(
                            context.deadlineIn(NodeReport.CONNECT_TIME_MS),
                            POLL_INTERVAL_MS,
                            this::diagnose,
                            FaultReport::hasReconnected);
        } catch (KvException | UserException e) {
            print("No node responds.");
            return null;
        }
        if (showsRemainingProblems()) {
            DiagnosisText text = context.describe(diagnosis);
            if (diagnosis.isHealthy() || usesQuorums()) {
                print(diagnosis.isHealthy() ? "The cluster is healthy." : text.availability());
            }
            text.causeFinder().allExcept(List.of()).forEach(this::print);
        }
        return diagnosis;
    }

    private static boolean hasReconnected(Diagnosis diagnosis) {
        // A leader also needs a moment to hear from the members that have just returned.
        boolean isConfirmed = diagnosis.groups().stream()
                .allMatch(group -> group.leaderId() == 0
                        || group.members().stream()
                                .map(diagnosis::node)
                                .noneMatch(node -> node != null
                                        && node.condition() == NodeCondition.UP
                                        && diagnosis.network().effectBetween(node.nodeId(), group.leaderId())
                                                == FaultEffect.NONE
                                        && !group.connected().contains(node.nodeId())));
        // The controller notices a node's return only with its next poll.
        boolean hasOutdatedTasks = diagnosis.placementTasks().stream()
                        .anyMatch(task -> !task.reason().isEmpty())
                && diagnosis.nodes().stream().allMatch(node -> node.condition() == NodeCondition.UP);
        return isConfirmed
                && !hasOutdatedTasks
                && diagnosis.nodes().stream()
                        .noneMatch(node -> node.condition() == NodeCondition.STARTING
                                || node.unreachablePeers().stream()
                                        .anyMatch(peer -> diagnosis.network().isBroken(node.nodeId(), peer)));
    }

    // --- Injected faults ---

    /** Prints an injected fault and how to undo it. Fails afterwards if the fault does not work. */
    public void printInjection(InjectedFault fault) {
        onInjected(fault);
        printUndo(fault.undo());
        fault.requireEffective();
    }

    @Override
    public void onInjected(InjectedFault fault) {
        if (!out.isTableOutput()) {
            printRow(fault);
        } else if (fault.probes().open() == 0) {
            printSentences(fault);
            if (fault.usesSeed()) {
                out.printInfo("--seed " + fault.seed() + " repeats the random choices.");
            }
        }
        for (String node : fault.unresponsive()) {
            out.printInfo(node + " does not respond; the fault works only at the other ends of its links.");
        }
    }

    @Override
    public void onMoved(InjectedFault fault) {
        out.printInfo(fault.id() + " is now " + fault.spec().text());
        if (out.isTableOutput()) {
            printSentences(fault);
        }
    }

    @Override
    public void onHealedAfterCancellation(String id) {
        out.printInfo(id + " was healed.");
    }

    private void printSentences(InjectedFault fault) {
        print(new FaultText(fault.map(), fault.spec().rules()).describe()
                + (fault.durationMs() == 0
                        ? ""
                        : " The fault ends after " + Durations.format(fault.durationMs()) + "."));
        if (fault.affectsAvailability() && usesQuorums()) {
            print(context.describe(diagnose()).effect());
        }
    }

    private void printRow(InjectedFault fault) {
        try (RowWriter rows = out.openSingleRowWriter(
                "fault",
                Column.ofText("id"),
                Column.ofText("fault"),
                Column.ofInteger("rules"),
                Column.ofInteger("seed"),
                Column.ofDurationMs("for_ms", "FOR"),
                Column.ofText("verified"))) {
            rows.writeRow(
                    fault.id(),
                    fault.spec().text(),
                    fault.spec().rules().size(),
                    fault.seed(),
                    fault.durationMs() == 0 ? null : fault.durationMs(),
                    formatProbes(fault.probes()));
        }
    }

    private static @Nullable String formatProbes(RunningFaults.ProbeResult probes) {
        if (probes.cuts() == 0) {
            return null;
        }
        return probes.open() == 0 ? "verified" : probes.cuts() - probes.open() + " of " + probes.cuts();
    }

    public void printSlowMotion(int factor) {
        if (!out.isTableOutput()) {
            try (RowWriter rows = out.openConfirmationRowWriter("slow", Column.ofInteger("times_slower"))) {
                rows.writeRow(factor);
            }
        } else if (!out.options().quiet()) {
            print(factor == 1 ? "Slow motion is off." : "The cluster runs " + factor + " times slower.");
        }
        if (factor > 1) {
            printUndo(Suggestion.of("slow off"));
        }
    }

    // --- Healed and active faults ---

    /** Prints what was healed. Fails afterwards if the result is partial. */
    public void printHealing(HealResult result) {
        if (!out.isTableOutput()) {
            try (RowWriter rows = out.openRowWriter(
                    "healed", Column.ofText("id"), Column.ofText("fault"), Column.ofDurationMs("age_ms", "AGE"))) {
                result.healed().forEach(entry -> rows.writeRow(entry.id(), entry.command(), entry.ageMs()));
            }
        } else if (!result.healed().isEmpty()) {
            List<String> names = result.healed().stream()
                    .map(fault -> DiagnosisText.faultName(fault.id(), fault.command()))
                    .toList();
            print("Healed " + DiagnosisText.list(names, "and")
                    + (result instanceof HealResult.Complete ? "." : " on the nodes that respond."));
        } else if (result instanceof HealResult.Complete complete) {
            print("There was no fault to heal"
                    + (complete.nodes().isEmpty() ? "." : " on " + DiagnosisText.list(complete.nodes(), "or") + "."));
        }
        result.requireComplete();
        if (out.isTableOutput()) {
            printRemainingProblems();
        }
    }

    /** Prints the active faults. Fails afterwards if the list may be incomplete. */
    public void printFaults(FaultList list) {
        ActiveFaults faults = list.active();
        try (RowWriter rows = out.openRowWriter(
                "faults",
                Column.ofText("id"),
                Column.ofText("fault"),
                Column.ofDurationMs("age_ms", "AGE"),
                Column.ofDurationMs("left_ms", "LEFT"),
                Column.ofInteger("hits"),
                Column.ofText("nodes"))) {
            for (ActiveFaults.Entry entry : faults.entries()) {
                Long remainingMs = entry.remainingMs() == 0 ? null : entry.remainingMs();
                rows.writeRow(
                        entry.id(),
                        out.isTableOutput() ? omitUnusedSeed(entry) : entry.command(),
                        entry.ageMs(),
                        remainingMs,
                        entry.hits(),
                        out.isTableOutput() ? null : String.join(" ", entry.nodes()));
            }
        }
        if (out.isTableOutput()) {
            if (faults.entries().isEmpty() && list.isComplete()) {
                print("There are no active faults.");
            }
            LinkMatrix.print(list.map(), faults, out.console());
            printRemainingProblems();
        } else {
            faults.unresponsive().stream()
                    .filter(node -> !faults.paused().contains(node)
                            && !list.unreachable().contains(node))
                    .forEach(node -> out.printInfo(node + " does not respond; it has no faults."));
        }
        list.requireComplete();
    }

    /** Returns a fault's command, with its seed only if repeating the fault needs it. */
    private static String omitUnusedSeed(ActiveFaults.Entry entry) {
        boolean isRandom = FaultText.isRandom(entry.rules()) || FaultDescription.isRandomPartition(entry.command());
        return isRandom ? entry.command() : FaultDescription.withoutSeed(entry.command());
    }
}
