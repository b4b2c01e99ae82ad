package kvctl.cli.verify.check;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import kvctl.check.History;
import kvctl.check.Verdict;
import kvctl.cli.core.output.PageTemplate;
import kvctl.cli.core.output.PageText;
import kvctl.cli.verify.workload.Timeline;

/**
 * A verdict as one HTML page: what was violated first, then the whole run, faults, leaders and shards on one time axis.
 * It needs no network and no other file, and says the essentials without JavaScript too. Stateless.
 */
final class ReportPage {
    /** A page opens at once, and can be sent to others, whatever the length of the run. */
    static final int BYTES_MAX = 3_000_000;

    private ReportPage() {}

    /**
     * Writes the page, over one that is there.
     *
     * @param timeline null if nothing is known but the history
     * @throws IOException if the file can't be written
     */
    static void write(Path file, Verdict verdict, History history, Timeline timeline, String title) throws IOException {
        Files.writeString(file, page(verdict, history, timeline, title));
    }

    static String page(Verdict verdict, History history, Timeline timeline, String title) throws IOException {
        PageTemplate template = PageTemplate.of(ReportPage.class, "report.html");
        ReportSummary facts = new ReportSummary(verdict, history, timeline);
        String head = PageText.html(PageText.shown(title, 200));
        String verdictPart = facts.verdict();
        String windowPart = facts.window();
        int taken =
                template.text().length() + 2 * head.length() + utf8Bytes(verdictPart) + utf8Bytes(windowPart) + 20_000;
        ReportData data = new ReportData(verdict, history, timeline, BYTES_MAX - taken);
        String json = data.json();
        String left = ReportSummary.list(data.leftOut());
        Map<String, String> parts = Map.of(
                "title", head,
                "verdict", verdictPart,
                "window", windowPart,
                "left", left.isEmpty() ? "" : "<section>\n<h2>What is left out</h2>\n" + left + "</section>\n",
                "data", json);
        return template.filled(parts);
    }

    private static int utf8Bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8).length;
    }
}
