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

    private ProgramHostDir stage;

    @BeforeEach
    void recordAStage() throws IOException {
        stage = stageIn(temp.resolve("home"));
        stage.write(ProcessRef.self());
    }

    /** If the host were not found through a symbolic link, the next node start would launch a second host. */
    @Test
    void aStageIsFoundThroughALinkToItsHome() throws IOException {
        ProgramHostDir linked = stageIn(Files.createSymbolicLink(temp.resolve("link"), temp.resolve("home")));
        assertThat(linked.process()).contains(ProcessRef.self());
        linked.write(ProcessRef.self());
        assertThat(stage.process()).contains(ProcessRef.self());
    }

    @Test
    void aCopyOfTheDirectoryHasNoStage() throws IOException {
        ProgramHostDir copy = stageIn(temp.resolve("copy"));
        Files.copy(
                stage.root().resolve("process.properties"),
                Files.createDirectories(copy.root()).resolve("process.properties"));
        assertThat(copy.process()).isEmpty();
    }

    private static ProgramHostDir stageIn(Path home) {
        return ProgramHostDir.of(ClusterDir.of(home, "program"));
    }
}
