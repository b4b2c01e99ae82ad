package kvctl.ops;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import kvctl.client.KvException;
import kvctl.cluster.view.ClusterState;
import kvctl.cluster.view.Deadline;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;
import kvctl.ops.diagnosis.Cause;
import kvctl.ops.diagnosis.Diagnosis;
import kvctl.ops.diagnosis.DiagnosisText;
import kvctl.ops.diagnosis.ObstacleFinder;
import kvctl.protocol.FaultStatus;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;

/**
 * One wait of a command for a state of the cluster. After a second, it says what it is waiting for and what is in the way.
 * It ends at its limit or at {@code --max-wait}, and in the REPL as soon as only another command can help. A script keeps
 * waiting, because another process may run that command.
 */
public final class ClusterWait {

    private static final long MIN_POLL_INTERVAL_MS = 10;
    private static final long MAX_POLL_INTERVAL_MS = 150;

    /** The time before the first diagnosis, and between the later ones. Most migrations and elections take less. */
    private static final long DIAGNOSIS_INTERVAL_MS = 1_000;

    /** The time after which a timer announces the wait, because a poll may take a whole request timeout. */
    private static final long ANNOUNCEMENT_DELAY_MS = 1_400;

    /** A fault that expires within this time is waited for. */
    private static final long MAX_FAULT_EXPIRY_MS = 60_000;

    private final OperationContext context;
    private final String subject;
    private final Function<ObstacleFinder, List<Cause>> obstacleFinder;
    private final Progress display;
    private final long startNs;

    private long limitMs;
    private Deadline deadline;
    private long extensionMs;
    private long blockedLimitMs;
    private long nextDiagnosisMs = DIAGNOSIS_INTERVAL_MS;
    private List<Text> obstacles = List.of();
    private boolean isBlocked;
    private boolean needsAnnouncement = true;
    private String progress = "";

    /** Creates a wait that reports no obstacles. */
    public ClusterWait(OperationContext context, String subject) {
        this(context, subject, finder -> List.of());
    }

    /**
     * Creates a wait.
     *
     * @param subject the words after "Waiting for"
     */
    public ClusterWait(OperationContext context, String subject, Function<ObstacleFinder, List<Cause>> obstacleFinder) {
        this.context = context;
        this.subject = subject;
        this.obstacleFinder = obstacleFinder;
        this.display = context.listener().openProgress();
        this.startNs = context.clock().nowNs();
        Long deadlineMs = context.waitDeadlineMs();
        this.limitMs = deadlineMs == null ? Time.FOREVER_MS : deadlineMs - startNs / 1_000_000;
        this.deadline = Deadline.fixed(context.clock(), limitMs);
        this.blockedLimitMs = context.holdsPrompt() ? 0 : Time.FOREVER_MS;
    }

    public static boolean expiresSoon(FaultStatus fault) {
        return fault.leftMs() > 0 && fault.leftMs() <= MAX_FAULT_EXPIRY_MS;
    }

    /** Limits the wait. Starved nodes get longer, unless only another command can help. */
    public ClusterWait limitedTo(long ms) {
        if (ms < limitMs) {
            limitMs = ms;
            deadline = context.deadlineIn(ms);
        }
        return this;
    }

    /** Limits the wait to the time that an election may take, or to a longer request timeout. */
    public ClusterWait limitedToElection() {
        return limitedTo(Math.max(ClusterState.ELECTION_WAIT_MS, context.requestTimeoutMs()));
    }

    /** Sets a limit that applies only while the wait cannot succeed without another command. */
    public ClusterWait limitedIfBlockedTo(long ms) {
        blockedLimitMs = Math.min(blockedLimitMs, ms);
        return this;
    }

    /** Polls until the condition holds, and returns false if the wait has ended first. */
    public boolean until(BooleanSupplier condition) {
        return until(condition::getAsBoolean, isMet -> isMet);
    }

    /** Polls at least once, until the value is accepted or the wait ends, and returns the last value. */
    public <T> T until(Supplier<T> poll, Predicate<? super T> isDone) {
        return during(() -> {
            T value = poll.get();
            while (!isDone.test(value) && shouldContinue()) {
                context.cancellation()
                        .sleep(Math.max(MIN_POLL_INTERVAL_MS, Math.min(MAX_POLL_INTERVAL_MS, elapsedMs() / 10)));
                value = poll.get();
            }
            return value;
        });
    }

    /** Runs a step that blocks until its own limit, and announces the wait if the step takes long. */
    public <T, E extends Exception> T during(Poll.CheckedSupplier<T, E> step) throws E {
        context.clock().later(ANNOUNCEMENT_DELAY_MS, this::announce);
        try {
            return step.get();
        } finally {
            finish();
        }
    }

    private boolean shouldContinue() {
        extensionMs = isBlocked ? extensionMs : deadline.extensionMs();
        boolean isExpired = elapsedMs() - extensionMs >= limitMs;
        if (!isExpired && elapsedMs() < nextDiagnosisMs) {
            return true;
        }
        List<Text> reported = obstacles;
        diagnose();
        if (isExpired || isBlocked && elapsedMs() >= blockedLimitMs) {
            return false;
        }
        announce();
        if (!obstacles.equals(reported)) {
            obstacles.forEach(this::print);
        }
        nextDiagnosisMs = elapsedMs() + DIAGNOSIS_INTERVAL_MS;
        return true;
    }

    private void diagnose() {
        try {
            ClusterConnection connection = context.connection();
            Diagnosis diagnosis = connection.withRequestTimeout(ClusterState.NODE_TIMEOUT_MS, connection::diagnose);
            DiagnosisText text = context.describe(diagnosis);
            List<Cause> causes = obstacleFinder.apply(new ObstacleFinder(diagnosis, text));
            obstacles = causes.stream().map(cause -> cause.toText(" ")).toList();
            isBlocked = causes.stream().anyMatch(cause -> !cause.remedy().isEmpty())
                    && diagnosis.faults().stream().noneMatch(ClusterWait::expiresSoon);
        } catch (KvException | UserException e) {
            obstacles = List.of(); // The caller's own poll reports an unreachable cluster.
            isBlocked = false;
        }
    }

    private synchronized void announce() {
        if (needsAnnouncement) {
            needsAnnouncement = false;
            print("Waiting for " + subject + ".");
        }
    }

    /** Prints a note, unless a program expects nothing but an error in JSON on standard error. */
    private synchronized void print(CharSequence note) {
        if (!display.isReadByProgram()) {
            display.eraseLine();
            progress = display.canRedraw() ? "" : progress;
            context.listener().note(note);
        }
    }

    /** Shows a line of progress, which replaces the announcement and, on a terminal, the previous line. */
    public synchronized void showProgress(String line) {
        needsAnnouncement = false;
        if (!line.equals(progress) && (display.canRedraw() || !display.isReadByProgram())) {
            progress = line;
            int width = display.width();
            display.update(
                    display.canRedraw() && width > 1 && line.length() >= width ? line.substring(0, width - 1) : line);
        }
    }

    private synchronized void finish() {
        needsAnnouncement = false;
        if (!context.cancellation().isCancelled()) { // After Ctrl-C, the terminal has moved the cursor.
            display.eraseLine();
        }
    }

    /** Returns whether only another command could have helped when the cluster was last diagnosed. */
    public boolean isBlocked() {
        return isBlocked;
    }

    /** Returns how long the next poll should give each node to respond. */
    public long probeTimeoutMs() {
        return Poll.probeTimeoutMs(ClusterState.NODE_TIMEOUT_MS, elapsedMs(), limitMs);
    }

    public long elapsedMs() {
        return (context.clock().nowNs() - startNs) / 1_000_000;
    }

    /** Returns the time that the wait has taken, without the part by which its last poll has exceeded the limit. */
    public String formatDuration() {
        return Durations.format(Math.max(0, Math.min(limitMs, elapsedMs() - extensionMs) + extensionMs));
    }

    /** Returns the error for a wait that has ended early. Its hint lists the obstacles, and then the next step. */
    public UserException failure(ExitCode code, CharSequence message, CharSequence nextStep) {
        List<CharSequence> hints = new ArrayList<>(obstacles);
        hints.add(nextStep);
        return new UserException(code, message, Text.join("\n", hints));
    }

    /** Returns the error for a wait that has ended early, if there is no next step other than to find the obstacles. */
    public UserException failure(ExitCode code, CharSequence message) {
        return new UserException(
                code, message, obstacles.isEmpty() ? Suggestion.of("status") : Text.join("\n", obstacles));
    }
}
