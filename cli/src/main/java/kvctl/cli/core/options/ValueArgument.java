package kvctl.cli.core.options;

import java.io.IOException;
import kvctl.cli.core.shell.Shell;
import kvctl.protocol.ByteSizeFormat;
import kvctl.protocol.Limits;
import kvctl.text.Bytes;
import kvctl.text.UserException;
import picocli.CommandLine.Model.CommandSpec;

/**
 * Resolves a VALUE argument in the same way for all commands: {@code -} means standard input, unless the command line
 * contains {@code --}.
 */
public final class ValueArgument {
    private ValueArgument() {}

    /** Returns the value that the argument stands for, which it may read from standard input. */
    public static byte[] read(Shell shell, CommandSpec command, String arg) {
        return meansStdin(command, arg) ? readStdin(shell, command) : Bytes.fromText(arg);
    }

    public static boolean meansStdin(CommandSpec command, String arg) {
        return arg.equals("-")
                && !command.commandLine().getParseResult().originalArgs().contains("--");
    }

    private static byte[] readStdin(Shell shell, CommandSpec command) {
        if (shell.session().isStdinReservedForCommands()) {
            throw UserException.usage(
                    "Standard input is already used for the commands, so it can't supply a value, too.",
                    command.findOption("--from-file") != null
                            ? "use --from-file FILE"
                            : "if the value is a dash, write -- before it");
        }
        try {
            byte[] value = shell.console().in().readNBytes(Limits.MAX_VALUE_BYTES + 1);
            if (value.length > Limits.MAX_VALUE_BYTES) {
                // The "value too large" error cannot give the total size, because a pipe has no length and may never
                // end.
                throw UserException.usage(
                        "Standard input is larger than the limit for a value, "
                                + ByteSizeFormat.format(Limits.MAX_VALUE_BYTES) + ".",
                        null);
            }
            return value;
        } catch (IOException e) {
            throw UserException.usage("Cannot read standard input: " + e.getMessage() + ".", null);
        }
    }
}
