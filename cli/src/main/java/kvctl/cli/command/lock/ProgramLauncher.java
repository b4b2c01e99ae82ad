package kvctl.cli.command.lock;

import java.io.File;
import java.io.IOException;
import java.nio.charset.Charset;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.cli.program.process.CallerEnvironment;
import kvctl.text.UserException;

/**
 * Validates and starts the program of {@code kvctl lock}, with the standard streams and the environment that kvctl's
 * caller provided.
 */
final class ProgramLauncher {
    /** Matches an argument that names a descriptor above 2, as the shell's {@code <(...)} does. */
    private static final Pattern DESCRIPTOR_PATH =
            Pattern.compile("(?:.*[=@])?(/(?:dev|proc/self)/fd/(?:[3-9]|\\d{2,}))");

    private final List<String> command;

    /**
     * Validates the command, so that a mistake is reported before the wait for the lock.
     *
     * @throws UserException if the program does not exist, or Java cannot pass an argument to it unchanged
     */
    ProgramLauncher(List<String> command) {
        this.command = command;
        Charset charset = Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8"));
        if (!command.stream().allMatch(arg -> charset.newEncoder().canEncode(arg))) {
            throw UserException.usage(
                    "An argument of the command is not valid " + charset + ", so kvctl can't pass it on.",
                    "put the command into a script, and run that");
        }
        command.forEach(ProgramLauncher::rejectDescriptorPath);
        String program = command.get(0);
        if (findCandidates(program).noneMatch(file -> file.isFile() && file.canExecute())) {
            throw UserException.usage(
                    "Can't run '" + program + "': "
                            + (program.contains("/") ? "it is not an executable file." : "it is not in the PATH."),
                    program.contains(" ") ? "to run a line of shell code, write: -- sh -c 'CODE'" : null);
        }
    }

    /** Rejects the path of an open descriptor, because Java closes all but the standard streams in a child process. */
    private static void rejectDescriptorPath(String argument) {
        Matcher path = DESCRIPTOR_PATH.matcher(argument);
        if (path.matches() && new File(path.group(1)).exists()) {
            throw UserException.usage(
                    "The command can't open " + path.group(1) + ", because it inherits only the standard streams.",
                    "move the redirection into the command: -- bash -c 'COMMAND <(...)'");
        }
    }

    private static Stream<File> findCandidates(String program) {
        if (program.contains("/")) {
            return Stream.of(new File(program));
        }
        return Arrays.stream(
                        System.getenv().getOrDefault("PATH", ":/bin:/usr/bin").split(":", -1))
                .map(directory -> new File(directory.isEmpty() ? "." : directory, program));
    }

    ProcessTree start(Map<String, String> additionalVariables) throws IOException {
        ProcessBuilder builder =
                CallerEnvironment.restore(new ProcessBuilder(command)).inheritIO();
        builder.environment().putAll(additionalVariables);
        return new ProcessTree(builder);
    }

    /** Returns the error for a program that passed validation but could not be started. */
    UserException startError(IOException cause) {
        String reason = (cause.getCause() == null ? cause : cause.getCause()).getMessage();
        return UserException.usage(
                "Can't run '" + command.get(0) + "': " + reason.replaceFirst("^error=\\d+, ", "") + ".",
                "if it is a script, check the interpreter in its first line");
    }
}
