package kvctl.cli.command.lock;

import java.io.File;
import java.io.IOException;
import java.nio.charset.Charset;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import kvctl.text.UserException;

/**
 * Validates and starts the program of {@code kvctl lock}, with the standard streams and the environment that kvctl's
 * caller provided.
 */
final class ProgramLauncher {
    /**
     * The prefix under which kvctl's launcher script saves each variable that it changes for the JVM. The saved value
     * is {@code =VALUE}, or empty if the variable was not set.
     */
    private static final String SAVED_VARIABLE_PREFIX = "KVCTL_SAVED_";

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
        String program = command.get(0);
        if (findCandidates(program).noneMatch(file -> file.isFile() && file.canExecute())) {
            throw UserException.usage(
                    "Can't run '" + program + "': "
                            + (program.contains("/") ? "it is not an executable file." : "it is not in the PATH."),
                    program.contains(" ") ? "to run a line of shell code, write: -- sh -c 'CODE'" : null);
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
        ProcessBuilder builder = new ProcessBuilder(command).inheritIO();
        restoreSavedVariables(builder.environment());
        builder.environment().putAll(additionalVariables);
        return new ProcessTree(builder);
    }

    private static void restoreSavedVariables(Map<String, String> environment) {
        for (String savedName : List.copyOf(environment.keySet())) {
            if (savedName.startsWith(SAVED_VARIABLE_PREFIX)) {
                String name = savedName.substring(SAVED_VARIABLE_PREFIX.length());
                String saved = environment.remove(savedName);
                if (saved.isEmpty()) {
                    environment.remove(name);
                } else {
                    environment.put(name, saved.substring(1));
                }
            }
        }
    }

    /** Returns the error for a program that passed validation but could not be started. */
    UserException startError(IOException cause) {
        String reason = (cause.getCause() == null ? cause : cause.getCause()).getMessage();
        return UserException.usage(
                "Can't run '" + command.get(0) + "': " + reason.replaceFirst("^error=\\d+, ", "") + ".",
                "if it is a script, check the interpreter in its first line");
    }
}
