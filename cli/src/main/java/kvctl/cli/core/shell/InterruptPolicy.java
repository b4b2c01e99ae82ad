package kvctl.cli.core.shell;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Classifies every command by what an interrupt (Ctrl-C or SIGTERM) leaves behind. The policy determines the hint that
 * follows "Cancelled." and how long a terminating process waits for the command. A command that knows more, such as the
 * number of keys that it has written, catches {@link Shell.CancelledException} and reports that instead.
 */
public enum InterruptPolicy {
    /** Finishes at once, or only runs other commands, whose own policies then apply. */
    QUICK(
            Shutdown.SHORT_WAIT,
            null,
            "help, version, completion, echo, record, repl, client, expect, expect-error, cluster list, cluster use,"
                    + " checkpoint list, topology export, bench compare"),

    /** Runs until it is stopped, and has its own shutdown hook. */
    SERVICE(Shutdown.NO_WAIT, null, "node run, ui, top"),

    READ(
            Shutdown.SHORT_WAIT,
            "the command changed nothing",
            "get, scan, keys, watch, status, doctor, log, timeline, shards, locate, query, faults, migrations, wait,"
                    + " sleep, explain get, explain join, check, check status, cluster status, cluster logs,"
                    + " cluster verify"),

    WRITE(
            Shutdown.SHORT_WAIT,
            "a write that was already sent may take effect; read the keys before you run the command again",
            "put, append, cas, incr, ttl, persist, txn, send, explain put, explain append"),

    /** Reports its progress itself once it has sent the first write. */
    BULK_WRITE(Shutdown.SHORT_WAIT, "it is safe to run the command again", "delete, import"),

    SAVE(
            Shutdown.SHORT_WAIT,
            "no file was created or replaced, and output to a pipe is incomplete; run the command again to start over",
            "export, backup"),

    RESTORE(
            Shutdown.SHORT_WAIT,
            "some keys may have been restored; to restore the rest, run the command again with --missing",
            "restore"),

    FAULT(
            Shutdown.WAIT_FOR_CLEANUP,
            "to see which faults are active now: kvctl faults",
            "partition, isolate, cut, delay, drop, clog, duplicate, reorder, throttle, disk, clock, slow, heal"),

    PROCESS_CONTROL(
            Shutdown.WAIT_FOR_CLEANUP,
            "nodes that were already started or stopped stay that way; run the command again to finish, or check with:"
                    + " kvctl cluster status",
            "kill, stop, start, restart, pause, resume, mend, cluster up, cluster down, cluster restart,"
                    + " cluster repair, node replace"),

    RECONFIGURATION(
            Shutdown.WAIT_FOR_CLEANUP,
            "a change that the cluster has accepted continues in the background; to check: kvctl status",
            "replica add, replica remove, replica move, rebalance, transfer, campaign, join, leave, move,"
                    + " migrate pause, migrate resume, migrate slow, migrate throttle"),

    /** Consists of steps that are either undone or safe to repeat. */
    REPEATABLE(
            Shutdown.WAIT_FOR_CLEANUP,
            "the command did not finish; run it again to complete it",
            "node add, node remove, checkpoint save, checkpoint restore, checkpoint delete, cluster clean,"
                    + " cluster certs, setup"),

    /** Handles signals itself while it runs, in order to undo its faults and report its partial results. */
    WORKLOAD(
            Shutdown.WAIT_FOR_CLEANUP,
            null,
            "bench, check run, check start, check stop, check echo, nemesis run, nemesis start, nemesis stop, simulate,"
                    + " verify, lesson, demo, lock");

    /** How a process that has received a signal waits for the cancelled command. */
    enum Shutdown {
        NO_WAIT,
        /** Waits only briefly, because the command may be blocked on a full pipe and has nothing to undo. */
        SHORT_WAIT,
        WAIT_FOR_CLEANUP
    }

    private final Shutdown shutdown;
    private final @Nullable String hint;
    private final String commandNames;

    InterruptPolicy(Shutdown shutdown, @Nullable String hint, String commandNames) {
        this.shutdown = shutdown;
        this.hint = hint;
        this.commandNames = commandNames;
    }

    /** Returns the policy of a command such as {@code node add}, or {@link #QUICK} if the command is not listed. */
    public static InterruptPolicy forCommand(String name) {
        for (InterruptPolicy policy : values()) {
            if (policy.commands().contains(name)) {
                return policy;
            }
        }
        return QUICK;
    }

    public List<String> commands() {
        return List.of(commandNames.split(", "));
    }

    /** Returns what the user should know after an interrupt, or null if there is nothing to add. */
    public @Nullable String hint() {
        return hint;
    }

    Shutdown shutdown() {
        return shutdown;
    }
}
