package kvctl.cli.verify.bench;

import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import kvctl.cli.core.output.Json;
import kvctl.cli.core.output.PageTemplate;
import kvctl.cli.core.output.PageText;

/**
 * Renders benchmark results as a self-contained HTML report with summary metrics, charts annotated with cluster events,
 * and a table of latency percentiles. Only the charts require JavaScript.
 */
final class BenchPage {
    /** Limit on the incidents in the report. With more, their markers in the chart would be indistinguishable. */
    private static final int INCIDENTS_MAX = 99;

    private final List<String> settings;
    private final BenchResult figures;
    private final TimeSeries course;
    private final List<Incident> incidents;

    /**
     * Creates the HTML report for one benchmark run.
     *
     * @param settings short descriptions of the benchmark's settings
     * @param incidents the faults, elections and shard migrations in chronological order
     */
    BenchPage(List<String> settings, BenchResult figures, TimeSeries course, List<Incident> incidents) {
        this.settings = settings;
        this.figures = figures;
        this.course = course;
        this.incidents = incidents.subList(0, Math.min(INCIDENTS_MAX, incidents.size()));
    }

    String text() throws IOException {
        return PageTemplate.of(BenchPage.class, "report.html")
                .filled(Map.of(
                        "settings",
                        settings.stream()
                                .map(each -> "<li>" + PageText.html(PageText.shown(each, 200)))
                                .collect(Collectors.joining("\n")),
                        "figures",
                        figures(),
                        "incidents",
                        incidents(),
                        "percentiles",
                        percentiles(),
                        "data",
                        data()));
    }

    private String figures() {
        StringBuilder out = new StringBuilder();
        BenchResult.Latency all = figures.all();
        figure(out, "throughput", number(figures.perSecond(all.count())), "answers per second");
        figure(out, "p50", time(all.p50Us()), "half of the requests were faster");
        figure(out, "p99", time(all.p99Us()), "99 of 100 requests were faster");
        figure(out, "longest", time(all.maxUs()), "");
        figure(out, "longest gap", time(figures.longestGapMs() * 1_000), "without any answer");
        figure(out, "failed", number(figures.errors()), "had no effect");
        figure(out, "unknown", number(figures.unknown()), "no answer");
        if (figures.unsent() > 0) {
            figure(out, "never sent", number(figures.unsent()), "the cluster was too slow");
        }
        return out.toString();
    }

    private static void figure(StringBuilder out, String name, String value, String note) {
        out.append("<div><dt>").append(name).append("</dt><dd>").append(value);
        out.append(note.isEmpty() ? "" : "<small>" + note + "</small>").append("</dd></div>\n");
    }

    private static String number(long number) {
        return String.format(Locale.ROOT, "%,d", number);
    }

    /** Formats a duration given in microseconds as milliseconds or seconds, with up to three significant digits. */
    private static String time(Long us) {
        if (us == null) {
            return "–";
        }
        double size = us >= 999_500 ? us / 1e6 : us / 1e3;
        int digits = size < 9.995 ? 2 : size < 99.95 ? 1 : 0;
        return String.format(Locale.ROOT, "%." + digits + "f ", size) + (us >= 999_500 ? "s" : "ms");
    }

    private String incidents() {
        if (incidents.isEmpty()) {
            return "<p>There was no fault, no election and no move of a shard.</p>\n";
        }
        StringBuilder out = new StringBuilder("<div class=\"scroll\"><table>\n<thead><tr><th><th>at<th>what happened");
        out.append("<th>delayed writes for</tr></thead>\n<tbody>\n");
        for (int i = 0; i < incidents.size(); i++) {
            Incident incident = incidents.get(i);
            TimeSeries.Wait write = incident.write();
            out.append("<tr><td><b class=\"").append(incident.kind().name().toLowerCase(Locale.ROOT));
            out.append("\">").append(i + 1).append("</b><td>");
            out.append(String.format(Locale.ROOT, "%.1f s", (incident.fromNs() - course.beginNs()) / 1e9));
            out.append("<td>").append(PageText.html(PageText.shown(incident.text(), 300)));
            out.append("<td>")
                    .append(write == null ? "no write at that time" : time(write.ns() / 1_000))
                    .append("</tr>\n");
        }
        Long usual = figures.ops().get(Workload.Op.WRITE).p50Us();
        return out.append("</tbody></table></div>\n<p class=\"note\">Delayed: the longest write that was waiting at "
                        + "that time; for ")
                .append("an election or a move, only writes to the shards concerned.")
                .append(usual == null ? "" : " Half of all writes take less than " + time(usual) + ".")
                .append("</p>\n")
                .toString();
    }

    private String percentiles() {
        StringBuilder out = new StringBuilder();
        figures.ops().forEach((op, latency) -> row(out, op.word() + "s", latency));
        row(out, "all", figures.all());
        return out.toString();
    }

    private void row(StringBuilder out, String name, BenchResult.Latency latency) {
        if (latency.count() == 0) {
            return;
        }
        out.append("<tr><td>").append(name).append("<td>").append(number(latency.count()));
        out.append("<td>").append(number(figures.perSecond(latency.count())));
        for (Long us : List.of(latency.p50Us(), latency.p90Us(), latency.p99Us(), latency.p999Us(), latency.maxUs())) {
            out.append("<td>").append(time(us));
        }
        out.append("</tr>\n");
    }

    /** Returns the JSON data from which the report's script draws the charts. */
    private String data() {
        List<TimeSeries.Stretch> stretches = course.stretches();
        long stretchNs = course.stretchNs();
        Json json = new Json().open('{').name("from").number(0);
        json.name("to").number(Math.max(1, stretches.size()) * stretchNs);
        json.name("stretch").number(stretchNs);
        curve(json, "answered", stretches, stretch -> stretch.answered);
        curve(json, "failed", stretches, stretch -> stretch.failed);
        curve(json, "p50", stretches, stretch -> percentile(stretch, 50));
        curve(json, "p99", stretches, stretch -> percentile(stretch, 99));
        curve(json, "max", stretches, stretch -> percentile(stretch, 100));
        json.name("incidents").open('[');
        for (Incident incident : incidents) {
            json.open('[').text(incident.kind().name().toLowerCase(Locale.ROOT));
            json.text(PageText.shown(incident.text(), 300));
            json.number(incident.fromNs() - course.beginNs()).number(incident.toNs() - course.beginNs());
            TimeSeries.Wait write = incident.write();
            json.number(write == null ? 0 : write.fromNs() - course.beginNs());
            json.number(write == null ? 0 : write.toNs() - course.beginNs()).close(']');
        }
        return PageText.data(json.close(']').close('}'));
    }

    private static void curve(
            Json json, String name, List<TimeSeries.Stretch> stretches, ToLongFunction<TimeSeries.Stretch> value) {
        json.name(name).open('[');
        stretches.forEach(stretch -> json.number(value.applyAsLong(stretch)));
        json.close(']');
    }

    /** Returns a latency percentile of a time bucket in nanoseconds, or 0 if the bucket has no latency samples. */
    private static long percentile(TimeSeries.Stretch stretch, double percent) {
        return stretch.latency.getTotalCount() == 0
                ? 0
                : Math.max(1, stretch.latency.getValueAtPercentile(percent)) * 1_000;
    }
}
