package kvctl.e2e.web;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A student's phone that saves a picture of each open question in {@code questions}, and its answer in {@code answers}.
 * The pictures leave out the captions that the page computes, so that a reviewer can tell whether the drawing alone
 * leads to the right answer.
 */
final class SpectatorPhone implements AutoCloseable {
    private static final String HIDE_CAPTIONS = """
            (sheet => (sheet.replaceSync('#state, .note { visibility: hidden }'), document.adoptedStyleSheets = [sheet]))
              (new CSSStyleSheet())""";

    private static final String RIGHT_CHOICE = "document.querySelector('#lesson.next #choices .right')";

    private final BrowserPage page;
    private final Path directory;

    SpectatorPhone(Path browserDirectory, String sharedUrl, Path directory) throws Exception {
        this.directory = directory;
        page = BrowserPage.open(Files.createDirectories(browserDirectory.resolve("profile")), "about:blank");
        page.resize(390, 844, 2);
        page.navigate(sharedUrl);
        page.awaitExpressionValue("!!document.body?.classList.contains('phone')", "true");
    }

    void saveQuestion(String label, String question) throws IOException {
        page.awaitExpressionValue("document.querySelector('#lesson.guess p')?.textContent.trim()", question);
        page.evaluate(HIDE_CAPTIONS);
        savePicture("questions", label);
        page.evaluate("document.adoptedStyleSheets = []");
    }

    void saveAnswer(String label) throws IOException {
        page.awaitExpressionValue("!!" + RIGHT_CHOICE, "true");
        savePicture("answers", label);
        Files.writeString(
                directory.resolve("answers").resolve(label + ".txt"),
                page.evaluate(RIGHT_CHOICE + ".textContent") + "\n");
    }

    private void savePicture(String folder, String label) throws IOException {
        // Let transitions end and rates settle, as they do while a class reads the slide.
        page.evaluate("new Promise(done => setTimeout(done, 1000))");
        Files.write(Files.createDirectories(directory.resolve(folder)).resolve(label + ".png"), page.capturePng());
    }

    @Override
    public void close() {
        page.close();
    }
}
