package kvctl.cli.command.cluster;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.process.NodeWatch;
import kvctl.cluster.process.ProcessManager;
import kvctl.cluster.process.Started;
import kvctl.node.external.ProgramDiagnostic;
import kvctl.node.topology.Topology;
import kvctl.text.Durations;

/**
 * Supervises a cluster that {@code cluster up} started without {@code --detach}. It runs the REPL or waits for a
 * signal, and then stops the nodes.
 */
final class Foreground {
    private static final long STEP_MS = 200;

    /**
     * How long to wait for the exit code of a dead node. The code becomes available shortly after the process exits,
     * but can be delayed on a busy machine.
     */
    private static final long EXIT_CODE_MS = 10_000;

    private final Shell shell;
    private final UpPlan plan;
    private final Map<Topology.Node, Started> processes;
    private final SignalHandler interrupts;

    Foreground(Shell shell, UpPlan plan, Map<Topology.Node, Started> processes, SignalHandler interrupts) {
        this.shell = shell;
        this.plan = plan;
        this.processes = processes;
        this.interrupts = interrupts;
    }

    /**
     * Runs until the user or another command ends the session, stops the nodes and returns the exit code.
     *
     * @param commands runs the REPL until the user leaves it; if null, this method waits for a signal instead
     */
    int run(Runner commands) throws IOException {
        if (commands != null) {
            Settings base = shell.base();
            shell.base(base.withCluster(plan.dir().name()));
            commands.openPrompt(interrupts::onFirst);
            shell.base(base);
        } else {
            shell.note("Ctrl-C stops the nodes.");
            NodeWatch watch = new NodeWatch(plan.dir(), plan.names(), this::tell);
            try {
                awaitEnd();
            } finally {
                watch.close();
            }
        }
        int code = interrupts.code();
        interrupts.nextIsSecond();
        return stop(code);
    }

    private boolean isOurs() {
        return plan.dir()
                .launch()
                .flatMap(Launch::launcher)
                .filter(ProcessRef.self()::equals)
                .isPresent();
    }

    private void awaitEnd() {
        try {
            long toldMs = System.currentTimeMillis();
            while (!interrupts.await(STEP_MS)) {
                for (ProgramDiagnostic remark : ProgramHostDir.of(plan.dir()).remarks(toldMs + 1)) {
                    shell.note(remark.formatWithTime());
                    toldMs = remark.atMs();
                }
                if (!isOurs()) {
                    shell.note("Cluster '" + plan.dir().name() + "' was stopped by another command.");
                    return;
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Stops the running nodes gracefully. A second signal during the shutdown kills them. */
    private int stop(int code) throws IOException {
        if (!isOurs()) {
            // Another command is stopping the cluster, or has stopped and perhaps restarted it. That command now owns
            // the nodes.
            awaitGone();
            return code;
        }
        long startNs = System.nanoTime();
        ProcessManager fleet = new ProcessManager(plan.dir());
        List<String> alive = fleet.alive(plan.names());
        if (!alive.isEmpty()) {
            shell.note("Stopping " + String.join(", ", alive) + " ...");
            List<String> killed = fleet.stop(alive, DownCommand.STOP_MS);
            String how = killed.isEmpty() ? "" : " (" + String.join(", ", killed) + " had to be killed)";
            long tookMs = (System.nanoTime() - startNs) / 1_000_000;
            shell.note("Stopped in " + Durations.format(tookMs) + how + ". Data is kept in "
                    + plan.dir().root() + ".");
            shell.note("kvctl cluster up " + plan.dir().name() + " starts it again.");
        }
        fleet.endStage();
        plan.dir().forgetLaunch();
        CurrentCluster.tell(shell, Optional.of(plan.dir()), CurrentCluster.of(shell));
        return code;
    }

    private void awaitGone() {
        long endNs = System.nanoTime() + DownCommand.STOP_MS * 1_000_000;
        processes.values().forEach(process -> process.exitCode(Math.max(0, endNs - System.nanoTime()) / 1_000_000));
    }

    private void tell(String node, State from, State to, long pid) {
        switch (to) {
            case DIED ->
                shell.note(node + " died" + exitCode(pid) + ". hint: kvctl start " + node + ", kvctl cluster logs "
                        + node);
            case RUNNING ->
                shell.note(node + (from == State.PAUSED ? " continues" : " runs again") + " (pid " + pid + ").");
            case PAUSED, STOPPED, KILLED -> shell.note(node + " was " + to.text() + " (pid " + pid + ").");
            case NEW -> shell.note(node + " was removed.");
        }
    }

    private String exitCode(long pid) {
        for (Started process : processes.values()) {
            OptionalInt code = process.pid() == pid ? process.exitCode(EXIT_CODE_MS) : OptionalInt.empty();
            if (code.isPresent()) {
                return " (pid " + pid + ", exit code " + code.getAsInt() + ")";
            }
        }
        return " (pid " + pid + ")";
    }
}
