package kvctl;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Locates the Chromium or Chrome browser that the web UI tests use, and builds its command line. */
public final class Chromium {
    /** The reason given for a browser test that cannot run because no browser is installed. */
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

    /**
     * Returns the command line that starts the browser headless and with its background network traffic disabled.
     *
     * @param profile the directory in which the browser stores its user data
     */
    public static List<String> command(Path profile, String... more) {
        if (!isInstalled()) {
            throw new AssertionError(MISSING);
        }
        List<String> words = new ArrayList<>(List.of(program(), "--headless", "--disable-gpu", "--disable-quic"));
        words.addAll(List.of("--no-first-run", "--disable-background-networking", "--disable-component-update"));
        words.addAll(List.of("--disable-sync", "--user-data-dir=" + profile));
        if ("root".equals(System.getProperty("user.name"))) {
            words.add("--no-sandbox"); // Chromium does not support its sandbox when it runs as root.
        }
        words.addAll(List.of(more));
        return words;
    }
}
