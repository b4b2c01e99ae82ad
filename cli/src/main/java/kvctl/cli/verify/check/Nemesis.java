package kvctl.cli.verify.check;

import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import kvctl.cli.verify.workload.SystemUnderTest;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * A fault injector, named after Jepsen's nemesis. It executes a {@link Schedule} on a dedicated thread by running kvctl
 * commands as a user would. It always removes all faults when it finishes, even if it is stopped early.
 */
final class Nemesis implements AutoCloseable {
    private static final List<String> HEAL_ALL = List.of("resume all", "heal", "start all --wait 0");

    private final Schedule schedule;
    private final SystemUnderTest cluster;
    private final Consumer<String> told;
    private final CountDownLatch stop = new CountDownLatch(1);
    private final Thread thread;
    private final long startNs;
    private int done;
    private String problem;

    /**
     * Starts the thread that injects the scheduled faults.
     *
     * @param cluster executes the commands, which the nemesis thread issues
     * @param logger receives a human-readable line for each fault command
     */
    Nemesis(Schedule schedule, SystemUnderTest cluster, Consumer<String> told) {
        this.schedule = schedule;
        this.cluster = cluster;
        this.told = told;
        this.startNs = System.nanoTime();
        this.thread = new Thread(this::run, "kvctl-nemesis");
        thread.setDaemon(true);
        thread.start();
    }

    private void run() {
        try {
            for (Schedule.Episode episode : schedule.episodes()) {
                if (sleptUntil(episode.atMs())) {
                    return;
                }
                carryOut(episode);
            }
        } catch (RuntimeException e) {
            problem = e.toString();
        } finally {
            healAll();
        }
    }

    private void carryOut(Schedule.Episode episode) {
        long number = cluster.troubles().begin(episode.command(), System.nanoTime());
        boolean made = false;
        try {
            int code = cluster.run(episode.command());
            made = code == 0;
            told.accept(episode.command() + (made ? "" : "   (exit code " + code + ")"));
            if (!made && code != ExitCode.CONFLICT.code()) {
                // A conflict, for example with a change that is in progress, does not count as a nemesis failure.
                return;
            }
            synchronized (this) {
                done += made ? 1 : 0;
            }
            sleptUntil(episode.healAtMs());
            if (episode.heal() != null) {
                cluster.run(episode.heal());
            }
        } finally {
            if (made) {
                cluster.troubles().end(number, System.nanoTime());
            } else {
                cluster.troubles().forget(number);
            }
        }
    }

    private void healAll() {
        HEAL_ALL.forEach(cluster::run);
    }

    /**
     * Waits until {@code ms} milliseconds after the start of the schedule.
     *
     * @return true if the nemesis was stopped or interrupted before that time
     */
    private boolean sleptUntil(long ms) {
        try {
            long leftNs = startNs + ms * 1_000_000 - System.nanoTime();
            return stop.await(Math.max(0, leftNs), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            return true;
        }
    }

    /** Returns the number of faults injected so far. */
    synchronized int done() {
        return done;
    }

    /**
     * Stops the nemesis and waits until all faults have been removed.
     *
     * @throws IllegalStateException if the nemesis thread failed with an exception
     */
    @Override
    public void close() {
        stop.countDown();
        try {
            thread.join(TimeUnit.MINUTES.toMillis(2));
        } catch (InterruptedException e) {
            throw new UserException(
                    ExitCode.INTERRUPTED,
                    "Interrupted while everything was being healed: some faults may still be in force.",
                    "kvctl resume all; kvctl heal; kvctl start all",
                    e);
        }
        if (problem != null) {
            throw new IllegalStateException("the nemesis broke: " + problem);
        }
    }
}
