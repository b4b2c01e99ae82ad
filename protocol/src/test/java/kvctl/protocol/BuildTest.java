package kvctl.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Tests the parsing and formatting of build names and commit hashes in {@link Build}. */
final class BuildTest {
    private static final String COMMIT = "28bc628d" + "0".repeat(32);

    @Test
    void parsesCommitHashAndIgnoresUnexpandedPlaceholder() {
        assertThat(Build.parseCommit(COMMIT + "\n")).isEqualTo("28bc628d");
        assertThat(Build.parseCommit(COMMIT + "-dirty\n")).isEqualTo("28bc628d-dirty");
        assertThat(Build.parseCommit("$Format:%H$\n")).isEmpty();
    }

    @Test
    void nameContainsVersionAndOptionalCommit() {
        assertThat(Build.parse("0.1.0+28bc628d")).isEqualTo(new Build("0.1.0", "28bc628d"));
        assertThat(Build.parse("0.1.0+28bc628d").name()).isEqualTo("0.1.0+28bc628d");
        assertThat(Build.parse("0.1.0").name()).isEqualTo("0.1.0");
    }
}
