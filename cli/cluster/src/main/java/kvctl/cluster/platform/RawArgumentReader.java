package kvctl.cluster.platform;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import kvctl.text.Bytes;

/** Recovers the command-line arguments exactly as the user passed them, regardless of the locale. */
public final class RawArgumentReader {
    private RawArgumentReader() {}

    /**
     * Returns the original command-line arguments. The JVM decodes arguments in the locale's charset and loses any
     * character that the charset cannot represent, which under {@code LANG=C} is every non-ASCII character. If that may
     * have happened, the raw bytes are read from {@code /proc/self/cmdline}, where available.
     */
    static String[] recoverOriginalArguments(String[] args) {
        String charset = System.getProperty("sun.jnu.encoding", "UTF-8");
        boolean isLossless = charset.equalsIgnoreCase("UTF-8");
        for (String arg : args) {
            isLossless &= arg.indexOf('\ufffd') < 0;
        }
        if (isLossless) {
            return args;
        }
        try {
            List<String> processArgs = splitAtNulBytes(Files.readAllBytes(Path.of("/proc/self/cmdline")));
            int first = processArgs.size() - args.length;
            return first < 0
                    ? args
                    : processArgs.subList(first, processArgs.size()).toArray(String[]::new);
        } catch (IOException e) {
            return args;
        }
    }

    /** Splits the contents of {@code /proc/self/cmdline} into arguments, each of which is terminated by a NUL byte. */
    public static List<String> splitAtNulBytes(byte[] commandLine) {
        List<String> args = new ArrayList<>();
        int start = 0;
        for (int i = 0; i < commandLine.length; i++) {
            if (commandLine[i] == 0) {
                args.add(Bytes.toText(java.util.Arrays.copyOfRange(commandLine, start, i)));
                start = i + 1;
            }
        }
        return args;
    }
}
