package kvctl.cli.verify.check;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import kvctl.cli.verify.workload.SystemUnderTest;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * A fault injector, named after Jepsen's nemesis. It executes a {@link NemesisSchedule} on a dedicated thread by running kvctl
 * commands as a user would. It always removes all faults when it finishes, even if it is stopped early.
 */
final class Nemesis implements AutoCloseable {
    private final NemesisSchedule schedule;
    private final SystemUnderTest cluster;
    private final Consumer<String> logger;
    private final CountDownLatch stopRequested = new CountDownLatch(1);
    private final Thread thread;
    private long startNs;
    private volatile boolean healed;
    private int injectedFaultCount;
    private @Nullable String failure;

    /**
     * Starts the thread that injects the scheduled faults.
     *
     * @param cluster executes the commands, which the nemesis thread issues
     * @param logger receives a human-readable line for each fault command
     */
    Nemesis(NemesisSchedule schedule, SystemUnderTest cluster, Consumer<String> logger) {
        this.schedule = schedule;
        this.cluster = cluster;
        this.logger = logger;
        this.startNs = System.nanoTime();
        this.thread = new Thread(this::run, "kvctl-nemesis");
        thread.setDaemon(true);
        thread.start();
    }

    private void run() {
        try {
            do {
                for (NemesisSchedule.ScheduledFault fault : schedule.faults()) {
                    if (sleepUntilTimeOrStop(fault.atMs())) {
                        return;
                    }
                    injectAndHeal(fault);
                }
                startNs += TimeUnit.MILLISECONDS.toNanos(schedule.periodMs());
            } while (schedule.periodMs() > 0 && !sleepUntilTimeOrStop(0));
        } catch (RuntimeException e) {
            failure = e.toString();
        } finally {
            healAll();
        }
    }

    private void injectAndHeal(NemesisSchedule.ScheduledFault fault) {
        long faultId = cluster.faultLog().recordStart(fault.command(), System.nanoTime());
        boolean injected = false;
        try {
            int code = cluster.runCommand(fault.command());
            injected = code == 0;
            logger.accept(fault.command() + (injected ? "" : "   (exit code " + code + ")"));
            if (!injected && code != ExitCode.CONFLICT.code()) {
                // Skip a fault whose command failed. A conflict, for example with a configuration change in progress,
                // does not count as a failure.
                return;
            }
            synchronized (this) {
                injectedFaultCount += injected ? 1 : 0;
            }
            sleepUntilTimeOrStop(fault.healAtMs());
            if (fault.healCommand() != null) {
                cluster.runCommand(fault.healCommand());
            }
        } finally {
            if (injected) {
                cluster.faultLog().recordEnd(faultId, System.nanoTime());
            } else {
                cluster.faultLog().discard(faultId);
            }
        }
    }

    private void healAll() {
        // Only the exit code of heal counts, because resume and start always fail on a cluster that is not local.
        cluster.runCommand("resume all");
        int healCode = cluster.runCommand("heal");
        cluster.runCommand("start all --wait 0");
        healed = healCode == 0;
    }

    /**
     * Waits until {@code ms} milliseconds after the start of the schedule.
     *
     * @return true if the nemesis was stopped or interrupted before that time
     */
    private boolean sleepUntilTimeOrStop(long ms) {
        try {
            long remainingNs = startNs + ms * 1_000_000 - System.nanoTime();
            return stopRequested.await(Math.max(0, remainingNs), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            return true;
        }
    }

    /** Returns the number of faults injected so far. */
    synchronized int injectedFaultCount() {
        return injectedFaultCount;
    }

    /** Returns a line that says how many faults were injected and whether all of them have been removed. */
    String formatSummary() {
        return injectedFaultCount() + " faults injected, "
                + (healed ? "all healed" : "but some may still be active. To remove them: kvctl mend");
    }

    /**
     * Stops the nemesis and waits up to two minutes until all faults have been removed.
     *
     * @throws IllegalStateException if the nemesis thread failed with an exception
     */
    @Override
    public void close() {
        stop(TimeUnit.MINUTES.toMillis(2));
    }

    /** Stops the nemesis like {@link #close}, waiting at most {@code timeoutMs} for the faults to be removed. */
    void stop(long timeoutMs) {
        stopRequested.countDown();
        try {
            thread.join(timeoutMs);
        } catch (InterruptedException e) {
            throw new UserException(
                    ExitCode.INTERRUPTED,
                    "Interrupted while removing the faults: some faults may still be active.",
                    "kvctl mend",
                    e);
        }
        if (failure != null) {
            throw new IllegalStateException("the nemesis failed: " + failure);
        }
    }
}
