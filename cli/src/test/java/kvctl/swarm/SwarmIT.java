package kvctl.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Swarm test of real node processes under generated loads. Each seed picks a subset of features and extreme parameters
 * ({@link ScenarioGenerator}), and every seed checks the same properties ({@link Property}).
 */
@Tag("alone")
@Tag("exclusive")
@Timeout(value = 6, unit = TimeUnit.HOURS)
final class SwarmIT {
    /** The number of clusters that may exist at once. One of them is under load, and the others are becoming idle. */
    private static final int MAX_CLUSTERS = 4;

    /** Hundreds of clients would each report every killed node. The field keeps the logger and its level alive. */
    private static final Logger CLIENT_LOGGER = Logger.getLogger("kvctl.client");

    static {
        CLIENT_LOGGER.setLevel(Level.SEVERE);
    }

    @Test
    void nodesSurviveGeneratedLoadsAndReleaseDiskSpace(@TempDir Path directory) throws Exception {
        SwarmOptions options = SwarmOptions.fromSystemProperties();
        Semaphore clusters = new Semaphore(MAX_CLUSTERS);
        ExecutorService executor = Executors.newCachedThreadPool();
        List<Future<String>> failureReports = new ArrayList<>();
        try {
            for (long seed : options.seeds()) {
                clusters.acquire();
                SeedRun run = new SeedRun(seed, directory.resolve(failureReports.size() + "-seed-" + seed), options);
                try {
                    run.runLoad();
                } finally {
                    failureReports.add(executor.submit(() -> finish(run, clusters)));
                }
            }
        } finally {
            executor.shutdown();
        }
        StringBuilder failures = new StringBuilder();
        for (Future<String> report : failureReports) {
            failures.append(report.get());
        }
        assertThat(failureReports).as("seeds").isNotEmpty();
        assertThat(failures.isEmpty()).withFailMessage("%n%s", failures).isTrue();
    }

    /** Finishes the run and prints its report. Returns the report if the seed failed, and otherwise an empty string. */
    private static String finish(SeedRun run, Semaphore clusters) throws IOException {
        try {
            run.finish();
        } finally {
            clusters.release();
        }
        String report = run.report();
        System.out.print(report);
        return run.hasPassed() ? "" : report;
    }
}
