package kvctl.cli;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import kvctl.text.Bytes;

/** Recovers the command-line arguments exactly as the user passed them, regardless of the locale. */
final class Arguments {
    private Arguments() {}

    /**
     * Returns the original command-line arguments. The JVM decodes arguments in the locale's charset and loses any
     * character that the charset cannot represent, which under {@code LANG=C} is every non-ASCII character. If that may
     * have happened, the raw bytes are read from {@code /proc/self/cmdline}, where available.
     */
    static String[] exact(String[] args) {
        String charset = System.getProperty("sun.jnu.encoding", "UTF-8");
        boolean trusted = charset.equalsIgnoreCase("UTF-8");
        for (String arg : args) {
            trusted &= arg.indexOf('\ufffd') < 0;
        }
        if (trusted) {
            return args;
        }
        try {
            List<String> words = split(Files.readAllBytes(Path.of("/proc/self/cmdline")));
            int first = words.size() - args.length;
            return first < 0 ? args : words.subList(first, words.size()).toArray(String[]::new);
        } catch (IOException e) {
            return args;
        }
    }

    /** Splits the contents of {@code /proc/self/cmdline} into arguments, each of which is terminated by a NUL byte. */
    static List<String> split(byte[] commandLine) {
        List<String> words = new ArrayList<>();
        int start = 0;
        for (int i = 0; i < commandLine.length; i++) {
            if (commandLine[i] == 0) {
                words.add(Bytes.toText(java.util.Arrays.copyOfRange(commandLine, start, i)));
                start = i + 1;
            }
        }
        return words;
    }
}
