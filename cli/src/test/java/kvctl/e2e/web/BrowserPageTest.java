package kvctl.e2e.web;

import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.Chromium;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that an error in a page's script fails the browser test that has opened the page. */
@Tag("ci")
final class BrowserPageTest {
    @TempDir
    Path temp;

    @BeforeAll
    static void requireBrowser() {
        assumeTrue(Chromium.isInstalled(), Chromium.NOT_INSTALLED_MESSAGE);
    }

    @Test
    void uncaughtExceptionFailsWithMessageAndStack() throws Exception {
        try (BrowserPage page = openBrowser()) {
            assertThatThrownBy(() -> load(page, "function draw() { null.width; } draw();"))
                    .hasMessageContainingAll("Uncaught TypeError", "width", "at draw (", "page.html:1");
            assertThatThrownBy(() -> load(page, "let let;"))
                    .hasMessageContainingAll("Uncaught SyntaxError", "page.html:1");
        }
    }

    @Test
    void unhandledRejectionInTheLastStepOfATestFailsIt() {
        assertThatThrownBy(() -> {
                    try (BrowserPage page = openBrowser()) {
                        load(page, "onkeyup = async function save() { throw new Error('planted'); };");
                        page.pressKey("Enter");
                    }
                })
                .hasMessageContainingAll("Uncaught (in promise) Error: planted", "save (file:");
    }

    private BrowserPage openBrowser() throws Exception {
        return BrowserPage.open(Files.createDirectory(temp.resolve("profile")), "about:blank");
    }

    private void load(BrowserPage page, String script) throws Exception {
        Path file = Files.writeString(temp.resolve("page.html"), "<script type=module>" + script + "</script>");
        page.navigateViaBlankPage(file.toUri().toString());
        page.awaitExpressionValue("location.protocol + document.readyState", "file:complete");
    }
}
