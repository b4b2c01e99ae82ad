package kvctl.cli.command.shard;

import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import kvctl.cli.command.status.ShardsView;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.view.Time;
import kvctl.protocol.Configuration;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.SizeText;
import kvctl.text.Durations;

/**
 * Displays the progress of one configuration's shard migrations on standard error until all have finished. A terminal
 * gets a progress bar that is redrawn in place; other output gets one line per step.
 */
final class MoveProgress {
    private static final long STEP_MS = 150;
    private static final long SILENCE_MS = 30_000;
    private static final int BAR = 24;

    /** How long progress must stall before the reason is reported. Most migrations and most elections finish sooner. */
    private static final long PATIENCE_MS = 1_000;

    /**
     * Weight of the latest sample in the moving average of the transfer rate. Chunks arrive in bursts, so an unsmoothed
     * rate would be unreadable.
     */
    private static final double WEIGHT = 0.1;

    private final Shell shell;
    private final Console console;
    private final boolean inPlace;
    private final long number;
    private final List<Configuration.Move> moves;
    private final long startNs;
    private final Map<Integer, Long> copied = new HashMap<>();
    private long copiedNs;
    private double bytesPerS;
    private boolean drawn;
    private String said = "";
    private int doneBefore = -1;
    private long wentOnNs;
    private boolean isToldWhy;

    MoveProgress(Shell shell, Response.Reconfigured change) {
        this.shell = shell;
        this.startNs = shell.time().nowNs();
        this.copiedNs = startNs;
        this.console = shell.console();
        this.inPlace = console.errIsTty() && !"dumb".equals(console.env().get("TERM"));
        this.number = change.after().number();
        this.moves = change.before().movesTo(change.after());
    }

    /**
     * Displays progress until all migrations have finished.
     *
     * @throws KvException if the controller does not respond for {@code UNRESPONSIVE_TIMEOUT_MS}
     */
    void follow() {
        if (moves.isEmpty()) {
            return;
        }
        await(shell, STEP_MS, () -> {
            int left = shell.connection().configuration(number).movesLeft();
            if (left > 0) {
                step(Math.max(0, moves.size() - left));
            }
            return left == 0;
        });
        String time = Durations.format((shell.time().nowNs() - startNs) / 1_000_000);
        say(Changes.shards(moves.size()) + " moved in " + time);
    }

    /**
     * Polls {@code isDone} every {@code intervalMs} until it reports that the migrations have finished, retrying
     * transient errors.
     *
     * @throws KvException if the cluster does not respond for {@code UNRESPONSIVE_TIMEOUT_MS}
     */
    static void await(Shell shell, long everyMs, Supplier<Boolean> isDone) {
        try {
            shell.poll(
                    Time.FOREVER_MS,
                    everyMs,
                    () -> shell.retry(SILENCE_MS, everyMs, Connection::mayPass, last -> isDone.get()));
        } catch (Shell.Cancelled e) {
            shell.note("The moves continue in the background; kvctl migrations shows them.");
            throw e;
        }
    }

    private void step(int done) {
        if (!inPlace) {
            say(done + " of " + Changes.shards(moves.size()) + " moved");
            tellWhyNothingMoves(done);
            return;
        }
        ShardsView view = shell.connection().ask(ShardsView::ask);
        double arrived = done;
        String waitsFor = "";
        for (Configuration.Move move : moves) {
            if (view.map().movingTo()[move.shardId()] == ShardMap.NO_GROUP) {
                continue;
            }
            arrived += view.arrived(move.shardId());
            String reason = view.waitsFor(move.shardId());
            waitsFor = waitsFor.isEmpty() && reason != null ? "  shard " + move.shardId() + ": " + reason : waitsFor;
        }
        rate(view);
        double part = Math.min(1, arrived / moves.size());
        int filled = (int) (part * BAR);
        say(String.format(
                Locale.ROOT,
                "[%s%s] %3d %%  %d of %s%s%s",
                "#".repeat(filled),
                "-".repeat(BAR - filled),
                (int) (part * 100),
                done,
                Changes.shards(moves.size()),
                bytesPerS < 1 ? "" : "  " + SizeText.format((long) bytesPerS) + "/s",
                waitsFor));
    }

    /**
     * Reports, at most once, why the migrations have stalled. A migration that is paused or is waiting for a group
     * without a leader may never finish.
     */
    private void tellWhyNothingMoves(int done) {
        if (done != doneBefore) {
            doneBefore = done;
            wentOnNs = shell.time().nowNs();
        }
        if (isToldWhy || shell.time().nowNs() - wentOnNs < PATIENCE_MS * 1_000_000) {
            return;
        }
        ShardsView view = shell.connection().ask(ShardsView::ask);
        moves.stream()
                .map(Configuration.Move::shardId)
                .filter(shardId -> view.map().movingTo()[shardId] != ShardMap.NO_GROUP)
                .map(view::heldBy)
                .filter(Objects::nonNull)
                .findFirst()
                .ifPresent(reason -> {
                    isToldWhy = true;
                    boolean isPaused = view.map().steering().paused();
                    shell.note("The shards are waiting: " + reason
                            + (isPaused ? "; kvctl migrate resume continues them" : "; kvctl status " + "shows more"));
                });
    }

    /**
     * Updates the smoothed transfer rate from the bytes copied since the previous poll. Shards that have finished
     * migrating are no longer counted.
     */
    private void rate(ShardsView view) {
        long nowNs = shell.time().nowNs();
        Map<Integer, Long> now = view.copied();
        long bytes = 0;
        for (var shard : now.entrySet()) {
            bytes += Math.max(0, shard.getValue() - copied.getOrDefault(shard.getKey(), 0L));
        }
        double newest = bytes / Math.max(0.001, (nowNs - copiedNs) / 1e9);
        bytesPerS = bytesPerS == 0 ? newest : bytesPerS + WEIGHT * (newest - bytesPerS);
        copied.clear();
        copied.putAll(now);
        copiedNs = nowNs;
    }

    private void say(String text) {
        if (shell.settings().quiet() || text.equals(said)) {
            return;
        }
        said = text;
        int width = console.width();
        String line = inPlace && width > 1 && text.length() >= width ? text.substring(0, width - 1) : text;
        console.note((inPlace && drawn ? "\u001b[1A\u001b[2K" : "") + line);
        drawn = true;
    }
}
