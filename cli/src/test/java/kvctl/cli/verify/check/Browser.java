package kvctl.cli.verify.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.e2e.LivePage;

/** Opens saved pages as users do, one after the other in one browser; the pictures stay in {@code target/report}. */
public final class Browser implements AutoCloseable {
    private static final Path PICTURES = Path.of("target", "report");

    private final LivePage tab;

    /** @param directory for what it writes down */
    public Browser(Path directory) throws Exception {
        Files.createDirectories(PICTURES);
        tab = LivePage.open(Files.createDirectories(directory.resolve("profile")), "about:blank");
    }

    /** The page after its script has run, without the script. */
    public String drawn(Path page) {
        load(page);
        String drawn = tab.ask("document.documentElement.outerHTML.split('<script type', 1)[0]");
        assertThat(drawn).isNotEmpty().doesNotContain("The drawing failed: ");
        return drawn;
    }

    /** @param colors {@code light} or {@code dark} */
    public void picture(Path page, String title, String colors, int width) throws Exception {
        tab.resize(width, 1700);
        tab.prefer(colors);
        load(page);
        Path picture = Files.write(PICTURES.resolve(title + ".png"), tab.png());
        assertThat(Files.size(picture)).as("bytes of " + picture).isGreaterThan(30_000);
    }

    /** A page is complete when its pictures have come or failed, so a hostile one has had its chance by then. */
    private void load(Path page) {
        tab.openAnew(page.toUri().toString());
        tab.until("location.protocol + document.readyState", "file:complete");
    }

    @Override
    public void close() {
        tab.close();
    }
}
