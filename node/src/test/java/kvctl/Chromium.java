package kvctl;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Locates the Chromium or Chrome browser that the web UI tests use, and builds its command line. */
public final class Chromium {
    /** The reason given for a browser test that cannot run because no browser is installed. */
    public static final String NOT_INSTALLED_MESSAGE = "no browser is installed (Debian: apt-get install chromium)";

    private Chromium() {}

    public static boolean isInstalled() {
        return findExecutable() != null;
    }

    private static String findExecutable() {
        for (String name : List.of("chromium", "chromium-browser", "google-chrome")) {
            for (String directory : System.getenv("PATH").split(":")) {
                if (Files.isExecutable(Path.of(directory, name))) {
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
    public static List<String> headlessCommand(Path profile, String... extraArgs) {
        if (!isInstalled()) {
            throw new AssertionError(NOT_INSTALLED_MESSAGE);
        }
        List<String> args = new ArrayList<>(List.of(findExecutable(), "--headless", "--disable-gpu", "--disable-quic"));
        args.addAll(List.of("--no-first-run", "--disable-background-networking", "--disable-component-update"));
        args.addAll(List.of("--disable-sync", "--user-data-dir=" + profile));
        if ("root".equals(System.getProperty("user.name"))) {
            args.add("--no-sandbox"); // Chromium does not support its sandbox when it runs as root.
        }
        args.addAll(List.of(extraArgs));
        return args;
    }
}
