package kvctl.cli.core.output;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Asks the user to confirm a destructive operation. */
public final class ConfirmPrompt {
    private ConfirmPrompt() {}

    /**
     * Asks the question and returns whether the user typed {@code yes}. Returns false immediately if the console is not
     * interactive.
     */
    public static boolean confirm(Console console, String question) {
        if (!console.isInteractive()) {
            return false;
        }
        console.printErr(question + " Type yes to continue:");
        try {
            String typed = readLine(console);
            boolean isYes =
                    typed != null && typed.strip().toLowerCase(Locale.ROOT).equals("yes");
            if (isYes) {
                console.setImpliedOption("--yes");
            }
            return isYes;
        } catch (IOException e) {
            return false;
        }
    }

    /** Reads one line from standard input, or returns null at the end of the input. */
    public static @Nullable String readLine(Console console) throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        int c = console.in().read();
        if (c < 0) {
            return null;
        }
        while (c >= 0 && c != '\n') {
            line.write(c);
            c = console.in().read();
        }
        return line.toString(StandardCharsets.UTF_8);
    }
}
