package kvctl.cluster.platform;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.text.UserException;

/** Validates and prepares the command line of a user's program on a POSIX system. */
final class PosixCommandLine {
    /** Matches an argument that names a descriptor above 2, as the shell's {@code <(...)} does. */
    private static final Pattern DESCRIPTOR_PATH =
            Pattern.compile("(?:.*[=@])?(/(?:dev|proc/self)/fd/(?:[3-9]|\\d{2,}))");

    private static final Pattern INTERPRETER_LINE = Pattern.compile("#![ \\t]*([^ \\t\\n]+)");

    /** Before Java 20, a child process starts with SIGQUIT blocked (JDK-8234262). GNU env can unblock it. */
    private static final List<String> UNBLOCK_SIGQUIT = List.of("/usr/bin/env", "--default-signal=QUIT", "--");

    private PosixCommandLine() {}

    static List<String> prepare(List<String> command) {
        List<String> encoded =
                command.stream().map(PosixCommandLine::toProcessCharset).toList();
        command.forEach(PosixCommandLine::rejectDescriptorPath);
        String program = command.get(0);
        File executable = findCandidates(program)
                .filter(file -> file.isFile() && file.canExecute())
                .findFirst()
                .orElse(null);
        if (executable == null) {
            throw UserException.usage(
                    "Can't run '" + program + "': "
                            + (program.contains("/") ? "it is not an executable file." : "it is not in the PATH."),
                    program.contains(" ") ? "to run a line of shell code, write: -- sh -c 'CODE'" : null);
        }
        return shouldUnblockSigquit(program, executable)
                ? Stream.concat(UNBLOCK_SIGQUIT.stream(), encoded.stream()).toList()
                : encoded;
    }

    /** Returns the string that the JDK encodes to the bytes of the argument. Java 17 uses {@code file.encoding} for that. */
    private static String toProcessCharset(String argument) {
        Charset locale = Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8"));
        Charset used = Runtime.version().feature() == 17 ? Charset.defaultCharset() : locale;
        byte[] bytes = argument.getBytes(locale);
        String converted = new String(bytes, used);
        boolean isValid = locale.newEncoder().canEncode(argument);
        if (!isValid || !Arrays.equals(converted.getBytes(used), bytes)) {
            throw UserException.usage(
                    "An argument of the command is not valid " + (isValid ? used : locale)
                            + ", so kvctl can't pass it on.",
                    "put the command into a script, and run that");
        }
        return converted;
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

    /**
     * Returns whether {@link #UNBLOCK_SIGQUIT} is needed and can run the program. A script without its interpreter is
     * started directly, because a failure of {@code env} could not be told from an exit code of the program.
     */
    private static boolean shouldUnblockSigquit(String program, File file) {
        if (Runtime.version().feature() >= 20 || program.contains("=")) {
            return false;
        }
        try (InputStream in = new FileInputStream(file)) {
            Matcher script = INTERPRETER_LINE.matcher(new String(in.readNBytes(256), StandardCharsets.UTF_8));
            if (script.lookingAt() && !new File(script.group(1)).canExecute()) {
                return false;
            }
            ProcessBuilder probe = new ProcessBuilder(new ArrayList<>(UNBLOCK_SIGQUIT));
            probe.command().addAll(List.of("/bin/sh", "-c", ":"));
            return probe.start().onExit().join().exitValue() == 0;
        } catch (IOException e) {
            return false;
        }
    }
}
