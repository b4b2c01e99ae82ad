package kvctl.cli.command.script;

import java.util.concurrent.Callable;
import kvctl.cli.core.options.DurationConverter;
import kvctl.cli.core.shell.Shell;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The {@code sleep} command, which pauses a script or the REPL for a given time. */
@Command(
        name = "sleep",
        header = "Wait for some time.",
        footer = {"  Wait for two seconds (in a script or in the REPL):", "    sleep 2s"})
public final class SleepCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(paramLabel = "TIME", converter = DurationConverter.class, description = "How long: 500ms, 2s, 1m.")
    private long durationMs;

    public SleepCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        shell.cancellation().sleep(durationMs);
        return 0;
    }
}
