package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Applies an edited topology file to a running cluster. */
final class ApplyTopologyIT {
    @TempDir
    private static Path home;

    private static KvctlRunner kvctl;

    @BeforeAll
    static void startCluster() throws Exception {
        kvctl = new KvctlRunner(home);
        kvctl.startCluster("--nodes", "5", "--groups", "1");
    }

    @AfterAll
    static void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    void applyMovesControllerGroupAndListsChangesThatNeedRestart() throws Exception {
        int port = kvctl.basePort();
        Path file = Files.writeString(home.resolve("edited.yaml"), """
                cluster: demo
                base_port: %d
                nodes: { n1: , n2: , n3: , n4: , n5: }
                controller: [n3, n4, n5]
                groups: { g1: [n1, n2, n3, n4, n5] }
                """.formatted(port));
        String[] apply = {"cluster", "up", "-f", file.toString(), "--apply"};
        assertThat(kvctl.run(apply).assertSuccess().err())
                .containsPattern("replica move controller n\\d n\\d")
                .contains("now matches " + file);
        assertThat(kvctl.run("status", "-o", "json").assertSuccess().out())
                .containsPattern("\"group\":\"controller\"[^\\]]*\"n3\"[^\\]]*\"n4\"[^\\]]*\"n5\"");
        Files.writeString(file, Files.readString(file) + "read: stale\n");
        assertThat(kvctl.run(apply).assertSuccess().err())
                .contains(
                        "the cluster needs a restart for: read.",
                        "To restart it: kvctl cluster down demo, then kvctl cluster up -f " + file)
                .doesNotContain("now matches");
    }
}
