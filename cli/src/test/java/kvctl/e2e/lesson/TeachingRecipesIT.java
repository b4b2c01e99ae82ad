package kvctl.e2e.lesson;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the recipes of the teaching page on real nodes without any pause, and checks the events that nodes report. */
final class TeachingRecipesIT {
    @TempDir
    Path temp;

    private KvctlRunner kvctl;

    @BeforeEach
    void startCluster() throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
        Path topology = Files.writeString(
                temp.resolve("class.yaml"),
                "nodes: 5\ngroups: {g1: [n1, n2, n3, n4, n5]}\nbase_port: " + kvctl.basePort());
        kvctl.startCluster("-f", topology.toString());
    }

    @AfterEach
    void stopCluster() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    @Tag("soak")
    void recipesWorkAndEventsHaveReasons() throws Exception {
        for (TeachingRecipes recipe : TeachingRecipes.values()) {
            Path script = Files.write(
                    temp.resolve("recipe.kv"),
                    recipe.readCommands().stream()
                            .map(line -> line.endsWith(TeachingRecipes.FAILS)
                                    ? "expect-error " + (line.startsWith("put") ? 6 : 5) + " "
                                            + line.replace(TeachingRecipes.FAILS, " --timeout 2s")
                                    : line)
                            .toList());
            KvctlRunner.CommandResult result =
                    kvctl.run("-o", "table", "-f", script.toString()).assertSuccess();
            recipe.check(result.out() + result.err());
        }
        for (String line : new String[] {
            "transfer g1 n2",
            "migrate pause --at copy",
            "join g2 n1 --no-wait --yes",
            "migrate cancel",
            "migrate resume",
            "join g3 n1 --wait --yes",
            "replica add g3 n2 --wait"
        }) {
            kvctl.run("-e", line).assertSuccess();
        }
        for (String view : new String[] {"timeline", "cluster logs -n 1000"}) {
            await().atMost(Duration.ofMinutes(1))
                    .untilAsserted(() -> assertThat(kvctl.run("-e", view).out())
                            .contains(
                                    "hands leadership to n2: a command requested it",
                                    "the candidate's log is older",
                                    "compacts its log",
                                    "receives a snapshot",
                                    "installs the snapshot",
                                    "becomes a voter",
                                    "freezes shard",
                                    "its move was cancelled"));
        }
    }
}
