package kvctl.cluster.platform;

import java.io.File;
import java.nio.charset.Charset;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.text.UserException;

/** Validates the command line of a user's program on a POSIX system. */
final class PosixCommandLine {
    /** Matches an argument that names a descriptor above 2, as the shell's {@code <(...)} does. */
    private static final Pattern DESCRIPTOR_PATH =
            Pattern.compile("(?:.*[=@])?(/(?:dev|proc/self)/fd/(?:[3-9]|\\d{2,}))");

    private PosixCommandLine() {}

    static void validate(List<String> command) {
        command.forEach(PosixCommandLine::requireEncodable);
        command.forEach(PosixCommandLine::rejectDescriptorPath);
        String program = command.getFirst();
        if (findCandidates(program).noneMatch(file -> file.isFile() && file.canExecute())) {
            throw UserException.usage(
                    "Can't run '" + program + "': "
                            + (program.contains("/") ? "it is not an executable file." : "it is not in the PATH."),
                    program.contains(" ") ? "to run a line of shell code, write: -- sh -c 'CODE'" : null);
        }
    }

    /** Rejects an argument that the JDK would change, because it encodes arguments in the locale's charset. */
    private static void requireEncodable(String argument) {
        Charset locale = Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8"));
        if (!locale.newEncoder().canEncode(argument)) {
            throw UserException.usage(
                    "An argument of the command is not valid " + locale + ", so kvctl can't pass it on.",
                    "put the command into a script, and run that");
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
}
