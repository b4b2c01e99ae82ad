package kvctl.cluster.local;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a running program host is associated with the directory that it was started for. */
class ProgramHostDirTest {
    @TempDir
    Path temp;

    private ProgramHostDir hostDir;

    @BeforeEach
    void recordHostProcess() throws IOException {
        hostDir = programHostDirUnder(temp.resolve("home"));
        hostDir.recordHostProcess(ProcessRef.self());
    }

    /**
     * If the running program host were not found when the state directory is reached through a symbolic link, the next
     * node start would launch a second host.
     */
    @Test
    void hostIsFoundThroughSymlinkToStateDirectory() throws IOException {
        ProgramHostDir linked =
                programHostDirUnder(Files.createSymbolicLink(temp.resolve("link"), temp.resolve("home")));
        assertThat(linked.findRunningHostProcess()).contains(ProcessRef.self());
        linked.recordHostProcess(ProcessRef.self());
        assertThat(hostDir.findRunningHostProcess()).contains(ProcessRef.self());
    }

    @Test
    void copiedDirectoryHasNoRunningHost() throws IOException {
        ProgramHostDir copy = programHostDirUnder(temp.resolve("copy"));
        Files.copy(
                hostDir.root().resolve("process.properties"),
                Files.createDirectories(copy.root()).resolve("process.properties"));
        assertThat(copy.findRunningHostProcess()).isEmpty();
    }

    private static ProgramHostDir programHostDirUnder(Path home) {
        return ProgramHostDir.forCluster(ClusterDir.of(home, "program"));
    }
}
