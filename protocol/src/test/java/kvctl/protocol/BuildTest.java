package kvctl.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Tests the parsing and formatting of build names and commit hashes in {@link Build}. */
final class BuildTest {
    private static final String COMMIT = "28bc628d" + "0".repeat(32);

    @Test
    void theCommitComesFromACloneOrAnArchiveOrIsUnknown() {
        assertThat(Build.commitIn(COMMIT + "\n")).isEqualTo("28bc628d");
        assertThat(Build.commitIn(COMMIT + "-dirty\n")).isEqualTo("28bc628d-dirty");
        assertThat(Build.commitIn("$Format:%H$\n")).isEmpty();
    }

    @Test
    void aNameHasTheNumberAndTheCommitIfThereIsOne() {
        assertThat(Build.named("0.1.0+28bc628d")).isEqualTo(new Build("0.1.0", "28bc628d"));
        assertThat(Build.named("0.1.0+28bc628d").name()).isEqualTo("0.1.0+28bc628d");
        assertThat(Build.named("0.1.0").name()).isEqualTo("0.1.0");
    }
}
