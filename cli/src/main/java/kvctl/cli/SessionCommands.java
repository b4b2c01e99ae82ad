package kvctl.cli;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import kvctl.cli.core.shell.CommandRunner;
import kvctl.cli.core.shell.DryRun;
import kvctl.cli.core.shell.Shell;
import kvctl.ops.syntax.CommandInfo;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Guards the commands whose effect lasts only as long as the process. They are refused outside a REPL session or script,
 * and background work that is still running at the end of the session is stopped properly. Not thread-safe.
 */
final class SessionCommands {
    private record BackgroundWork(CommandInfo start, CommandInfo stop) {}

    private final Shell shell;
    private final Set<CommandInfo> started = EnumSet.noneOf(CommandInfo.class);
    private boolean isStartedBySystemShell;
    private @Nullable CommandInfo lastCommand;

    SessionCommands(Shell shell) {
        this.shell = shell;
    }

    /** Records that the process ends after its command line, unless that opens the REPL or runs a script. */
    void markStartedBySystemShell() {
        isStartedBySystemShell = true;
    }

    /** Throws a usage error if the command would succeed without any effect, because the process ends after it. */
    void requireSessionIfNeeded(CommandInfo command) {
        CharSequence alternative = alternativeOutsideSession(command);
        if (alternative != null
                && isStartedBySystemShell
                && !shell.session().isRepl()
                && shell.session().scriptPosition() == null) {
            throw UserException.usage(
                    "'" + command.fullName() + "' works only in the REPL or in a script, because its effect ends when"
                            + " kvctl exits.",
                    alternative);
        }
    }

    /** Returns what to type in a system shell instead of the command, or null if the command works there. */
    private static @Nullable CharSequence alternativeOutsideSession(CommandInfo command) {
        return switch (command) {
            case NEMESIS_START -> Text.of("to inject faults for a fixed time: ", Suggestion.of("nemesis run --for 1m"));
            case CHECK_START -> Text.of("to run a check for a fixed time: ", Suggestion.of("check run --for 30s"));
            case CLIENT -> Suggestion.of("-e", "client at n1", "-e", "get city");
            default -> null;
        };
    }

    void recordSuccess(CommandInfo command) {
        lastCommand = command;
        DryRun dryRun = shell.session().dryRun();
        if (dryRun != null) {
            dryRun.accept(command);
        } else if (startsBackgroundWork(command)) {
            started.add(command);
        }
    }

    private static boolean startsBackgroundWork(@Nullable CommandInfo command) {
        return command == CommandInfo.NEMESIS_START || command == CommandInfo.CHECK_START;
    }

    /** Records that a command begins. A stop command ends its background work whatever its exit code is. */
    void recordStart(CommandInfo command) {
        lastCommand = null;
        if (shell.session().dryRun() != null) {
            return;
        }
        if (command == CommandInfo.NEMESIS_STOP) {
            started.remove(CommandInfo.NEMESIS_START);
        } else if (command == CommandInfo.CHECK_STOP) {
            started.remove(CommandInfo.CHECK_START);
        }
    }

    /** Implements {@link CommandRunner#stopBackgroundWork}. */
    int stopBackgroundWork(CommandRunner commands) {
        if (shell.cancellation().isCancelled()) {
            return 0; // After a signal, the background work removes its faults itself.
        }
        // Standard input may have been idle for any time after its last command.
        boolean isUnused = startsBackgroundWork(lastCommand) && !shell.session().isStdinReservedForCommands();
        CommandInfo unused = isUnused ? lastCommand : null;
        lastCommand = null;
        int code = 0;
        // The nemesis comes first, because the final reads of a check need a healthy cluster.
        for (BackgroundWork work : List.of(
                new BackgroundWork(CommandInfo.NEMESIS_START, CommandInfo.NEMESIS_STOP),
                new BackgroundWork(CommandInfo.CHECK_START, CommandInfo.CHECK_STOP))) {
            if (started.contains(work.start())) {
                shell.output()
                        .printInfo("The session ends: running '" + work.stop().fullName() + "'.");
                int stopCode = commands.run(work.stop().fullName().split(" ", -1));
                code = code == 0 ? stopCode : code;
            }
        }
        if (unused == null) {
            return code;
        }
        return shell.errorReporter()
                .report(UserException.usage(
                        "The script ended right after '" + unused.fullName() + "', which therefore had no time to run.",
                        alternativeOutsideSession(unused)));
    }
}
