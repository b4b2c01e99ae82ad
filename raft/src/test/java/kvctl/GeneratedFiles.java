package kvctl;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;

/** Checks that a committed file equals the text that a test generates. With -Dkvctl.rewrite=true, it replaces the file. */
public final class GeneratedFiles {
    private GeneratedFiles() {}

    /**
     * Fails with the first line that differs, and with the command that refreshes the file.
     *
     * @param test the module and the class of the calling test, as {@code .ci/test} takes them
     */
    public static void assertUpToDate(Path file, String generated, String test) throws IOException {
        if (Boolean.getBoolean("kvctl.rewrite")) {
            Files.writeString(file, generated);
        }
        String[] committedLines = Files.readString(file).split("\n", -1);
        String[] generatedLines = generated.split("\n", -1);
        int index = Arrays.mismatch(committedLines, generatedLines);
        if (index >= 0) {
            throw new AssertionError(String.join(
                    "\n",
                    file + " differs from the generated text in line " + (index + 1) + ".",
                    "  committed: " + lineAt(committedLines, index),
                    "  generated: " + lineAt(generatedLines, index),
                    "If the change is intended, run: .ci/test " + test + " -Dkvctl.rewrite=true"));
        }
    }

    private static String lineAt(String[] lines, int index) {
        return index < lines.length ? lines[index] : "(end of file)";
    }
}
