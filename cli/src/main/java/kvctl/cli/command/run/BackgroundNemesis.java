package kvctl.cli.command.run;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.time.Instant;
import kvctl.cli.command.verify.SilentSession;
import kvctl.cli.core.shell.Shell;
import kvctl.lab.check.Nemesis;
import kvctl.lab.check.NemesisPlanner;
import kvctl.lab.check.NemesisSchedule;
import kvctl.lab.workload.FaultLog;
import kvctl.lab.workload.SystemUnderTest;
import kvctl.text.Text;
import org.jspecify.annotations.Nullable;

/** The nemesis of {@code cluster run}. It reports each fault on standard error, and in a log for the artifacts. */
final class BackgroundNemesis implements AutoCloseable {
    static final String LOG_FILE = "nemesis.log";

    private final Shell shell;
    private final TemporaryShellFactory shells;
    private @Nullable Shell clusterShell;
    private @Nullable SystemUnderTest cluster;
    private @Nullable NemesisSchedule schedule;
    private @Nullable Nemesis nemesis;

    /** Creates a nemesis for the temporary cluster. It does nothing unless faults are planned. */
    BackgroundNemesis(Shell shell, TemporaryShellFactory shells) {
        this.shell = shell;
        this.shells = shells;
    }

    /** Plans the faults, which fails if the cluster does not support them. */
    void plan(NemesisPlanner planner, String kinds, long seed) {
        clusterShell = shells.create(OutputStream.nullOutputStream(), OutputStream.nullOutputStream());
        cluster = SilentSession.connect(clusterShell, new FaultLog());
        schedule = planner.createEndlessSchedule(kinds, cluster, seed);
        NemesisPlanner.requireEffectiveLinks(schedule, cluster);
        report("--seed " + seed + " repeats this schedule");
    }

    void start() {
        if (schedule != null) {
            nemesis = new Nemesis(schedule, cluster, this::report);
        }
    }

    private void report(String line) {
        shell.output().printInfo("nemesis: " + line);
        try {
            Files.writeString(shells.home().resolve(LOG_FILE), Instant.now() + " " + line + "\n", CREATE, APPEND);
        } catch (IOException e) {
            // A full disk must not stop the faults, and the line is on standard error.
        }
    }

    /** Marks the exit of the command in the log, because faults continue while the artifacts are being saved. */
    void reportCommandExit(int exitCode) {
        if (nemesis != null) {
            report("the command has exited with code " + exitCode + "; later faults did not affect it");
        }
    }

    boolean hasInjectedFault() {
        return nemesis != null && nemesis.injectedFaultCount() > 0;
    }

    /** Returns which of the requested faults have not been injected so far, or null if all have. */
    @Nullable
    Text describeOmittedFaults() {
        return nemesis == null
                ? null
                : nemesis.describeOmittedTypes("run the command for longer, shorten --every, or request fewer faults");
    }

    void stop() {
        if (nemesis != null) {
            nemesis.close();
        }
    }

    @Override
    public void close() {
        stop();
        if (cluster != null) {
            cluster.close();
        }
        if (clusterShell != null) {
            clusterShell.close();
        }
    }
}
