package kvctl.cli.core.shell;

import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.IntSupplier;
import kvctl.client.Credentials;
import kvctl.ops.GlobalSettings;
import kvctl.ops.Target;
import kvctl.ops.output.Console;
import kvctl.ops.output.OutputOptions;
import kvctl.ops.syntax.ClusterEffect;
import kvctl.ops.syntax.CommandInfo;
import kvctl.ops.syntax.HelpGroup;
import org.jspecify.annotations.Nullable;

/**
 * Checks the commands of a script for {@code --dry-run}. There is no separate validation: each command runs its own code
 * until it first uses the cluster, reads standard input or calls {@link SessionState#stopIfDryRun}, and is valid if it gets that far.
 */
public final class DryRun implements AutoCloseable {
    /** A placeholder for the cluster, which the script may start itself. No request is ever sent to it. */
    private static final Target NO_CLUSTER = new Target("dry-run", "", List.of("127.0.0.1:1"), null, Credentials.NONE);

    private final Shell shell;
    private final Set<String> writtenFiles = new HashSet<>();

    /** The valid commands of the earlier lines, without the start of background work that has been stopped since. */
    private final Set<CommandInfo> accepted = EnumSet.noneOf(CommandInfo.class);

    private boolean mayHaveWrittenAnyFile;
    private @Nullable ShellConnection connection;

    /** Unwinds a valid command. It is an {@link Error}, so that no handler for a command's failures catches it. */
    public static final class CommandStopped extends Error {
        private static final long serialVersionUID = 1;

        private CommandStopped() {
            super(null, null, false, false);
        }
    }

    private static final class StoppingInputStream extends InputStream {
        @Override
        public int read() {
            throw new CommandStopped();
        }

        @Override
        public int read(byte[] bytes, int offset, int length) {
            throw new CommandStopped();
        }
    }

    public DryRun(Shell shell) {
        this.shell = shell;
    }

    static void stopCommand() {
        throw new CommandStopped();
    }

    /** Runs a command up to its first effect and without output. Returns 0, or the exit code of the error that it has reported. */
    public int check(IntSupplier command) {
        Console console = shell.console();
        InputStream in = console.in();
        DryRun outer = shell.session().dryRun();
        GlobalSettings base = shell.session().baseSettings();
        Console.OutputDestination out = console.redirectOutput(
                new Console.OutputDestination(OutputStream.nullOutputStream(), console.isStdoutTty()));
        console.setIn(new StoppingInputStream());
        shell.session().setDryRun(this);
        shell.session().setBaseSettings(base.withOutput(withoutPagerAndNotes(base.output())));
        try {
            return command.getAsInt();
        } catch (CommandStopped e) {
            return 0;
        } finally {
            shell.session().setBaseSettings(base);
            shell.session().setDryRun(outer);
            console.setIn(in);
            console.restoreOutput(out);
        }
    }

    private static OutputOptions withoutPagerAndNotes(OutputOptions output) {
        return new OutputOptions(
                output.format(), output.header(), output.vertical(), output.color(), false, true, output.debug());
    }

    /**
     * Stops a command that has been parsed, if it cannot be checked any further. That includes a command with a file that
     * an earlier line may write, or that reading would consume.
     */
    public void stopUnlessCheckable(CommandInfo command, List<String> files) {
        boolean isCheckable = command != CommandInfo.SLEEP;
        for (String file : files) {
            Path path = Path.of(file);
            boolean isStream = Files.exists(path) && !Files.isRegularFile(path) && !Files.isDirectory(path);
            isCheckable &= file.equals("-") || !(writtenFiles.contains(file) || mayHaveWrittenAnyFile || isStream);
        }
        if (command.effect() != ClusterEffect.WRITES
                || !HelpGroup.DATA.commands().contains(command.fullName())) {
            writtenFiles.addAll(files); // A command that writes keys only reads its files.
        }
        mayHaveWrittenAnyFile |= command == CommandInfo.TOPOLOGY_INIT; // Its file has a default name.
        if (!isCheckable) {
            stopCommand();
        }
    }

    /** Records a command that was stopped because it is valid. */
    public void accept(CommandInfo command) {
        switch (command) {
            case NEMESIS_STOP -> accepted.remove(CommandInfo.NEMESIS_START);
            case CHECK_STOP -> accepted.remove(CommandInfo.CHECK_START);
            default -> accepted.add(command);
        }
    }

    boolean hasAccepted(CommandInfo command) {
        return accepted.contains(command);
    }

    /** Returns whether an earlier line would have created a cluster, or has a shell command that might have. */
    public boolean mayHaveCreatedCluster() {
        return mayHaveWrittenAnyFile || hasAccepted(CommandInfo.CLUSTER_UP) || hasAccepted(CommandInfo.CLUSTER_RECOVER);
    }

    /** Runs a command without the shell command that follows it, which may write any file. */
    int runWithoutPipe(IntSupplier command) {
        try {
            return command.getAsInt();
        } finally {
            mayHaveWrittenAnyFile = true;
        }
    }

    /** Returns a connection that stops the command at its first use. */
    ShellConnection connection() {
        if (connection == null) {
            connection = new ShellConnection(shell, shell.settings(), NO_CLUSTER, shell.requestTimeoutMs(), 0);
        }
        return connection;
    }

    @Override
    public void close() {
        if (connection != null) {
            connection.close();
            connection = null;
        }
    }
}
