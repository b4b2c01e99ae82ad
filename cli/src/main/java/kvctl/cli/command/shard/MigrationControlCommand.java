package kvctl.cli.command.shard;

import java.util.concurrent.Callable;
import kvctl.cli.core.options.RateParser;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.OutputFormat;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.Shell;
import kvctl.protocol.ByteSizeFormat;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The {@code migrate} command, whose subcommands pause, resume and throttle all shard migrations. */
@Command(
        name = "migrate",
        header = "Pause, resume or throttle shard migrations.",
        description = "%nThis applies to all migrations, including those of later changes, until you change it again."
                + " It starts no migration; to move a shard, use 'move'.",
        footer = {
            "  Pause all migrations:",
            "    kvctl migrate pause",
            "  Let each group copy at most 4 MiB per second:",
            "    kvctl migrate throttle 4MiB",
            "  Continue:",
            "    kvctl migrate resume"
        })
public final class MigrationControlCommand {
    /**
     * Confirms that migrations were paused, resumed or throttled. There is no other result, so the default output is
     * only an "ok" line on a terminal.
     */
    private static int printConfirmation(Shell shell, @Nullable Boolean paused, @Nullable Long bytesPerS, String text) {
        OutputFormat format = shell.settings().outputFormat();
        if (format == OutputFormat.AUTO || format == OutputFormat.RAW) {
            if (shell.console().isStdoutTty() && !shell.settings().isQuiet()) {
                shell.console().println(shell.console().colorize(Color.GREEN, "ok") + "  " + text);
            }
            return 0;
        }
        try (RowWriter rows = shell.openSingleRowWriter(
                "migrate", Column.ofBoolean("paused"), new Column("limit_bytes_per_s", "LIMIT/S", Column.Kind.SIZE))) {
            rows.writeRow(paused, bytesPerS);
        }
        return 0;
    }

    @Command(
            name = "pause",
            header = "Pause all migrations until 'migrate resume'.",
            description = "%nA shard that is in its final handover still completes it, because no group serves it at"
                    + " that moment.",
            footer = {"  Pause all migrations:", "    kvctl migrate pause"})
    static final class PauseMigrationsCommand implements Callable<Integer> {
        private final Shell shell;

        PauseMigrationsCommand(Shell shell) {
            this.shell = shell;
        }

        @Override
        public Integer call() {
            shell.connection().setMigrationPauseAndRate("migrate pause", true, -1);
            return printConfirmation(shell, true, null, "moves are paused");
        }
    }

    @Command(
            name = "resume",
            header = "Continue after 'migrate pause'.",
            footer = {"  Continue:", "    kvctl migrate resume"})
    static final class ResumeMigrationsCommand implements Callable<Integer> {
        private final Shell shell;

        ResumeMigrationsCommand(Shell shell) {
            this.shell = shell;
        }

        @Override
        public Integer call() {
            shell.connection().setMigrationPauseAndRate("migrate resume", false, -1);
            return printConfirmation(shell, false, null, "moves continue");
        }
    }

    @Command(
            name = "throttle",
            header = "Limit how many bytes per second each group copies.",
            footer = {
                "  At most 4 MiB per second:",
                "    kvctl migrate throttle 4MiB",
                "  Without a limit:",
                "    kvctl migrate throttle off"
            })
    static final class ThrottleMigrationsCommand implements Callable<Integer> {
        private final Shell shell;

        @Parameters(paramLabel = "RATE", description = "Bytes per second, such as 500000, 512KiB or 4MiB/s; or off.")
        private String rate;

        ThrottleMigrationsCommand(Shell shell) {
            this.shell = shell;
        }

        @Override
        public Integer call() {
            long bytesPerS = RateParser.parse(rate);
            shell.connection().setMigrationPauseAndRate("migrate throttle", null, bytesPerS);
            String text = bytesPerS == 0
                    ? "moves run at full speed"
                    : "each group copies at most " + ByteSizeFormat.format(bytesPerS) + "/s";
            return printConfirmation(shell, null, bytesPerS, text);
        }
    }
}
