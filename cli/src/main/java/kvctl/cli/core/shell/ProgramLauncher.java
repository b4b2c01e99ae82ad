package kvctl.cli.core.shell;

import java.io.IOException;
import java.util.List;
import kvctl.cluster.platform.Platform;
import kvctl.program.process.CallerEnvironment;
import kvctl.text.Suggestion;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;

/** Validates and prepares a user's program, with the standard streams and the environment that kvctl's caller provided. */
public final class ProgramLauncher {

    private final List<String> command;
    private final String program;

    /**
     * Validates the command, so that a mistake is reported before the wait for a lock or a cluster.
     *
     * @throws UserException if the program does not exist, or Java cannot pass an argument to it unchanged
     */
    public ProgramLauncher(List<String> command) {
        this.program = command.get(0);
        this.command = Platform.CURRENT.prepareCommand(command);
    }

    /**
     * Rejects the named command unless it is the command line of the kvctl process itself, because it runs any program,
     * and takes over the standard streams and signals.
     */
    public static void requireSystemShell(Shell shell, String name, Suggestion usage) {
        if (!shell.session().isProcessCommandLine()) {
            throw UserException.usage(
                    "'" + name + "' runs another program, so it works only as a command of its own in a system shell.",
                    shell.session().isRepl() ? "\\! runs a command in a system shell" : usage);
        }
    }

    /**
     * Returns whether the command consists of all arguments after {@code --}. The separator is required, because
     * otherwise kvctl would take the program's options for its own.
     */
    public static boolean followsSeparator(CommandSpec spec, @Nullable List<String> command) {
        List<String> args = spec.root().commandLine().getParseResult().originalArgs();
        return args.subList(args.indexOf("--") + 1, args.size()).equals(command);
    }

    public ProcessBuilder newProcessBuilder() {
        return CallerEnvironment.restore(new ProcessBuilder(command)).inheritIO();
    }

    /** Returns the error for a program that passed validation but could not be started. */
    public UserException startError(IOException cause) {
        String reason = (cause.getCause() == null ? cause : cause.getCause()).getMessage();
        return UserException.usage(
                "Can't run '" + program + "': " + reason.strip() + ".",
                "if it is a script, check the interpreter in its first line");
    }
}
