package kvctl.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Tests the parsing and formatting of build names and commit hashes in {@link BuildInfo}. */
final class BuildInfoTest {
    private static final String COMMIT = "28bc628d" + "0".repeat(32);

    @Test
    void parsesCommitHashAndIgnoresUnexpandedPlaceholder() {
        assertThat(BuildInfo.parseCommit(COMMIT + "\n")).isEqualTo("28bc628d");
        assertThat(BuildInfo.parseCommit(COMMIT + "-dirty\n")).isEqualTo("28bc628d-dirty");
        assertThat(BuildInfo.parseCommit("$Format:%H$\n")).isEmpty();
    }

    @Test
    void buildNameContainsVersionAndOptionalCommit() {
        assertThat(BuildInfo.parse("0.1.0+28bc628d")).isEqualTo(new BuildInfo("0.1.0", "28bc628d"));
        assertThat(BuildInfo.parse("0.1.0+28bc628d").versionWithCommit()).isEqualTo("0.1.0+28bc628d");
        assertThat(BuildInfo.parse("0.1.0").versionWithCommit()).isEqualTo("0.1.0");
    }
}
