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
 * Renders the result of a check as a self-contained HTML report. The report shows the violation first, then the
 * operations, faults, leaders and shard owners of the whole run on one timeline. It needs no network access, and the
 * essential information is readable without JavaScript. This class is stateless.
 */
final class ReportPage {
    /** Size limit of the HTML report, so that it opens quickly and is easy to share however long the run was. */
    static final int BYTES_MAX = 3_000_000;

    private ReportPage() {}

    /**
     * Writes the HTML report to a file, replacing any existing file.
     *
     * @param timeline the cluster events during the run, or null if only the history is available
     * @throws IOException if the file cannot be written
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
