package kvctl.cli.verify.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.e2e.LivePage;

/**
 * A test helper that opens saved HTML reports one after another in a single browser. Screenshots are saved in
 * {@code target/report}.
 */
public final class Browser implements AutoCloseable {
    private static final Path PICTURES = Path.of("target", "report");

    private final LivePage tab;

    /**
     * Starts the browser.
     *
     * @param directory the directory in which the browser stores its profile
     */
    public Browser(Path directory) throws Exception {
        Files.createDirectories(PICTURES);
        tab = LivePage.open(Files.createDirectories(directory.resolve("profile")), "about:blank");
    }

    /** Loads a report and returns its HTML after its script has run, without the script itself. */
    public String drawn(Path page) {
        load(page);
        String drawn = tab.ask("document.documentElement.outerHTML.split('<script type', 1)[0]");
        assertThat(drawn).isNotEmpty().doesNotContain("The drawing failed: ");
        return drawn;
    }

    /**
     * Saves a screenshot of a report and asserts that it is not blank.
     *
     * @param colorScheme {@code light} or {@code dark}
     */
    public void picture(Path page, String title, String colors, int width) throws Exception {
        tab.resize(width, 1700);
        tab.prefer(colors);
        load(page);
        Path picture = Files.write(PICTURES.resolve(title + ".png"), tab.png());
        assertThat(Files.size(picture)).as("bytes of " + picture).isGreaterThan(30_000);
    }

    /**
     * Opens a report and waits until it has fully loaded. All images have loaded or failed by then, so any injected
     * {@code onerror} handler would have run.
     */
    private void load(Path page) {
        tab.openAnew(page.toUri().toString());
        tab.until("location.protocol + document.readyState", "file:complete");
    }

    @Override
    public void close() {
        tab.close();
    }
}
