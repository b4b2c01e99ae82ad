package kvctl;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** The browser of the tests. */
public final class Chromium {
    /** Why a test can't be run. */
    public static final String MISSING = "no browser is installed (Debian: apt-get install chromium)";

    private Chromium() {}

    public static boolean isInstalled() {
        return program() != null;
    }

    private static String program() {
        for (String name : List.of("chromium", "chromium-browser", "google-chrome")) {
            for (String folder : System.getenv("PATH").split(":")) {
                if (Files.isExecutable(Path.of(folder, name))) {
                    return name;
                }
            }
        }
        return null;
    }

    /** The words that start it without a window, and without its talk to the world. @param profile for what it writes down */
    public static List<String> command(Path profile, String... more) {
        if (!isInstalled()) {
            throw new AssertionError(MISSING);
        }
        List<String> words = new ArrayList<>(List.of(program(), "--headless", "--disable-gpu", "--disable-quic"));
        words.addAll(List.of("--no-first-run", "--disable-background-networking", "--disable-component-update"));
        words.addAll(List.of("--disable-sync", "--user-data-dir=" + profile));
        if ("root".equals(System.getProperty("user.name"))) {
            words.add("--no-sandbox"); // For root it has none.
        }
        words.addAll(List.of(more));
        return words;
    }
}
