package kvctl.cli.core.output;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Locale;

/** Asks a human before something is lost. */
public final class ConfirmPrompt {
    private ConfirmPrompt() {}

    /** Whether the answer is yes; no at once if nobody is there to answer. */
    public static boolean yes(Console console, String question) {
        if (!console.interactive()) {
            return false;
        }
        console.note(question + " Type yes to continue:");
        try {
            String typed = line(console);
            boolean isYes =
                    typed != null && typed.strip().toLowerCase(Locale.ROOT).equals("yes");
            if (isYes) {
                console.implies("--yes");
            }
            return isYes;
        } catch (IOException e) {
            return false;
        }
    }

    /** The next line that is typed; null if no more comes. */
    public static String line(Console console) throws IOException {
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
