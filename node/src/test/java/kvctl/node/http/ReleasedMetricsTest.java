package kvctl.node.http;

import java.io.IOException;
import java.util.List;
import java.util.regex.Pattern;
import kvctl.ReleasedNames;
import org.junit.jupiter.api.Test;

/** Checks that released metrics keep their names, types and labels, on which dashboards and alerts depend. */
final class ReleasedMetricsTest {
    private static final Pattern LABEL = Pattern.compile("(\\w+)=\"");

    @Test
    void releasedMetricsKeepTheirTypesAndLabels() throws IOException {
        ReleasedNames metrics = new ReleasedNames("released-metrics.txt");
        String family = "";
        for (String line :
                PrometheusFormatterTest.formatExampleMetrics().lines().toList()) {
            String[] tokens = line.split("[ {]", -1);
            if (line.startsWith("# TYPE ")) {
                family = tokens[2];
                metrics.recordNamesInCurrentBuild(family, List.of("type " + tokens[3]));
            } else if (!line.startsWith("#")) {
                metrics.recordNamesInCurrentBuild(family, List.of("sample " + tokens[0]));
                metrics.recordNamesInCurrentBuild(
                        family,
                        LABEL.matcher(line)
                                .results()
                                .map(label -> "label " + label.group(1))
                                .toList());
            }
        }
        metrics.assertNoneRemoved();
    }
}
