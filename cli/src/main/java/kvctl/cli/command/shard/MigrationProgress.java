package kvctl.cli.command.shard;

import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Supplier;
import kvctl.cli.command.status.ShardStatusView;
import kvctl.cli.core.diagnosis.Diagnosis;
import kvctl.cli.core.diagnosis.DiagnosisText;
import kvctl.cli.core.output.MessageWrapper;
import kvctl.cli.core.shell.ClusterConnection;
import kvctl.cli.core.shell.ProgressDisplay;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.view.Time;
import kvctl.node.health.GroupDiagnosis;
import kvctl.node.health.NodeCondition;
import kvctl.protocol.ByteSizeFormat;
import kvctl.protocol.Configuration;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Displays the progress of one configuration's shard migrations on standard error until all have finished. A terminal
 * gets a progress bar that is redrawn in place; other output gets one line per step.
 */
final class MigrationProgress {
    private static final long POLL_INTERVAL_MS = 150;
    private static final long UNRESPONSIVE_TIMEOUT_MS = 30_000;
    private static final int BAR_WIDTH = 24;

    /**
     * How long shard migrations must make no progress before the reason is reported. Most migrations and most elections
     * finish sooner.
     */
    private static final long STALL_REPORT_DELAY_MS = 1_000;

    /**
     * Weight of the latest sample in the moving average of the transfer rate. Chunks arrive in bursts, so an unsmoothed
     * rate would be unreadable.
     */
    private static final double RATE_SMOOTHING_FACTOR = 0.1;

    private final Shell shell;
    private final ProgressDisplay display;
    private final long configurationNumber;
    private final List<Configuration.Move> moves;
    private final long startNs;
    private final Map<Integer, Long> copiedBytesByShard = new HashMap<>();
    private long lastSampleNs;
    private double bytesPerS;
    private String lastLine = "";
    private int lastCompleted = -1;
    private long lastProgressNs;
    private boolean stallReported;

    MigrationProgress(Shell shell, Response.Reconfigured change) {
        this.shell = shell;
        this.startNs = shell.clock().nowNs();
        this.lastSampleNs = startNs;
        this.display = new ProgressDisplay(shell);
        this.configurationNumber = change.after().number();
        this.moves = change.before().movesTo(change.after());
    }

    /**
     * Displays progress until all migrations have finished.
     *
     * @return the time that the migrations took, as text
     * @throws kvctl.client.KvException if the controller does not respond for {@code UNRESPONSIVE_TIMEOUT_MS}
     */
    String displayUntilComplete() {
        pollUntilDone(shell, POLL_INTERVAL_MS, () -> {
            int remaining = shell.connection()
                    .admin()
                    .fetchShardConfiguration(configurationNumber)
                    .movesLeft();
            if (remaining > 0) {
                updateDisplay(Math.max(0, moves.size() - remaining));
            } else {
                display.eraseLine();
                requireNotCancelled();
            }
            return remaining == 0;
        });
        return Durations.format((shell.clock().nowNs() - startNs) / 1_000_000);
    }

    /** A source that has kept a shard serves it under this configuration's number, unlike one that has got it back. */
    private void requireNotCancelled() {
        if (shell.connection()
                        .admin()
                        .fetchShardConfiguration(0)
                        .configuration()
                        .number()
                <= configurationNumber) {
            return;
        }
        ShardStatusView view = shell.connection().sendAndAwait(ShardStatusView::fetch);
        long kept = moves.stream()
                .map(move -> view.statusInGroup(move.shardId(), move.fromGroupId()))
                .filter(status ->
                        status != null && status.state().equals("serving") && status.number() == configurationNumber)
                .count();
        if (kept > 0) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "The change was cancelled: " + kept + " of " + ReconfigurationRunner.formatShardCount(moves.size())
                            + " did not move.",
                    "kvctl query");
        }
    }

    /**
     * Polls {@code isDone} every {@code intervalMs} until it reports that the migrations have finished, retrying
     * transient errors.
     *
     * @throws kvctl.client.KvException if the cluster does not respond for {@code UNRESPONSIVE_TIMEOUT_MS}
     */
    static void pollUntilDone(Shell shell, long intervalMs, Supplier<Boolean> isDone) {
        try {
            shell.pollUntil(
                    Time.FOREVER_MS,
                    intervalMs,
                    () -> shell.retry(
                            UNRESPONSIVE_TIMEOUT_MS, intervalMs, ClusterConnection::isRetryable, last -> isDone.get()));
        } catch (Shell.CancelledException e) {
            shell.printInfo("The migrations continue in the background; kvctl migrations shows them.");
            throw e;
        }
    }

    private void updateDisplay(int completed) {
        if (completed != lastCompleted) {
            lastCompleted = completed;
            lastProgressNs = shell.clock().nowNs();
        }
        boolean isStalled = shell.clock().nowNs() - lastProgressNs >= STALL_REPORT_DELAY_MS * 1_000_000;
        if (!display.canRedraw()) {
            printProgressLine(completed + " of " + ReconfigurationRunner.formatShardCount(moves.size()) + " moved");
            if (isStalled && !stallReported) {
                reportStall(shell.connection().sendAndAwait(ShardStatusView::fetch));
            }
            return;
        }
        ShardStatusView view = shell.connection().sendAndAwait(ShardStatusView::fetch);
        if (isStalled && !stallReported) {
            reportStall(view);
        }
        double progress = completed;
        String waitsFor = "";
        for (Configuration.Move move : moves) {
            if (view.shardMap().movingTo()[move.shardId()] == ShardMap.NO_GROUP) {
                continue;
            }
            progress += view.migrationProgress(move.shardId());
            String reason = view.migrationWaitReason(move.shardId());
            if (waitsFor.isEmpty() && reason != null) {
                waitsFor = "  shard " + move.shardId() + ": "
                        + (view.shardMap().steering().needsResume() ? "" : "waiting for ") + reason;
            }
        }
        updateTransferRate(view);
        double fraction = Math.min(1, progress / moves.size());
        int filled = (int) (fraction * BAR_WIDTH);
        printProgressLine(String.format(
                Locale.ROOT,
                "[%s%s] %3d %%  %d of %s%s%s",
                "#".repeat(filled),
                "-".repeat(BAR_WIDTH - filled),
                (int) (fraction * 100),
                completed,
                ReconfigurationRunner.formatShardCount(moves.size()),
                bytesPerS < 1 ? "" : "  " + ByteSizeFormat.format((long) bytesPerS) + "/s",
                waitsFor));
    }

    /** Reports why the migrations have stalled if they cannot finish without the user, and otherwise does nothing. */
    private void reportStall(ShardStatusView view) {
        String message = view.shardMap().steering().needsResume()
                ? formatStallMessage(view, view.migrationWaitReason(moves.get(0).shardId()))
                        + "; kvctl migrate resume continues them"
                : describeOutage(view);
        if (message != null && !shell.settings().isQuiet()) {
            stallReported = true;
            display.eraseLine();
            lastLine = display.canRedraw() ? "" : lastLine;
            shell.console().printErr(shell.formatHint(MessageWrapper.wrap(shell.console(), message, 0)));
        }
    }

    private @Nullable String describeOutage(ShardStatusView view) {
        Diagnosis diagnosis = shell.connection().diagnose(view.cluster());
        List<Configuration.Move> pending = moves.stream()
                .filter(move -> view.shardMap().movingTo()[move.shardId()] != ShardMap.NO_GROUP)
                .toList();
        List<GroupDiagnosis> broken = QuorumPrecheck.findUnavailableGroups(diagnosis, pending).stream()
                .filter(GroupDiagnosis::needsRepair)
                .toList();
        DiagnosisText text = shell.describe(diagnosis);
        // A group that has just joined has no majority either, until its nodes have created their replicas.
        if (diagnosis.faults().isEmpty()
                && !diagnosis.network().hasBlockedLinks()
                && diagnosis.nodes().stream().allMatch(node -> node.condition() == NodeCondition.UP)) {
            return null;
        }
        if (broken.isEmpty()) {
            boolean isStuck = diagnosis.shards().stream()
                    .anyMatch(shard -> text.causeFinder().findObstacle(shard) != null);
            return isStuck ? String.join("\n", text.causes()) : null;
        }
        return "The shards are waiting, because " + text.describeUnavailable(broken) + "\nhint: "
                + QuorumPrecheck.suggestRemedy(text, broken)
                + "Ctrl-C stops only this display; the shards move once the majority is back.";
    }

    /** Returns a sentence for a reason from {@link ShardStatusView#migrationWaitReason}. */
    static String formatStallMessage(ShardStatusView view, String reason) {
        return (view.shardMap().steering().needsResume() ? "The shards are waiting: " : "A shard is waiting for ")
                + reason;
    }

    /**
     * Updates the smoothed transfer rate from the bytes copied since the previous poll. Shards that have finished
     * migrating are no longer counted.
     */
    private void updateTransferRate(ShardStatusView view) {
        long nowNs = shell.clock().nowNs();
        Map<Integer, Long> current = view.copiedBytesByShard();
        long bytes = 0;
        for (var shard : current.entrySet()) {
            bytes += Math.max(0, shard.getValue() - copiedBytesByShard.getOrDefault(shard.getKey(), 0L));
        }
        double sample = bytes / Math.max(0.001, (nowNs - lastSampleNs) / 1e9);
        bytesPerS = bytesPerS == 0 ? sample : bytesPerS + RATE_SMOOTHING_FACTOR * (sample - bytesPerS);
        copiedBytesByShard.clear();
        copiedBytesByShard.putAll(current);
        lastSampleNs = nowNs;
    }

    private void printProgressLine(String text) {
        if (shell.settings().isQuiet() || text.equals(lastLine)) {
            return;
        }
        lastLine = text;
        int width = shell.console().width();
        boolean isTooWide = display.canRedraw() && width > 1 && text.length() >= width;
        display.update(isTooWide ? text.substring(0, width - 1) : text);
    }
}
