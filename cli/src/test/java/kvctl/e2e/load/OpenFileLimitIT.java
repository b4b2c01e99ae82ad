package kvctl.e2e.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Checks that a node can have more table files than its process may open. */
@Timeout(value = 3, unit = TimeUnit.MINUTES)
@Tag("soak")
final class OpenFileLimitIT {
    private static final int FILE_LIMIT = 100;

    /** Each value occupies a file of its own. */
    private static final int KEYS = FILE_LIMIT + 20;

    @TempDir
    Path temp;

    @Test
    void nodeWritesAndReadsMoreFilesThanItMayOpen() throws Exception {
        KvctlRunner kvctl = new KvctlRunner(temp)
                .withHomeAndEnvironment(
                        "home", List.of("sh", "-c", "ulimit -n " + FILE_LIMIT + " && exec \"$@\"", "sh"), Map.of());
        try {
            kvctl.startCluster("--nodes", "1");
            kvctl.run("bench", "--fill", "--keys", "" + KEYS, "--value-size", "2500000", "--clients", "2")
                    .assertSuccess();
            kvctl.run("restart", "n1", "--wait", "120s").assertSuccess();
            kvctl.run("backup", temp.resolve("backup").toString()).assertSuccess();

            assertThat(kvctl.run("scan", "bench:", "--count").assertSuccess().out())
                    .isEqualToIgnoringNewLines("" + KEYS);
            assertThat(kvctl.clusterDir("demo")
                            .dataDir("n1")
                            .resolve("env")
                            .toFile()
                            .list())
                    .hasSizeGreaterThan(FILE_LIMIT);
        } finally {
            kvctl.cleanUp();
        }
    }
}
