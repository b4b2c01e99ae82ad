package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.e2e.Release;
import org.junit.jupiter.api.Test;

/** Checks that the executable, the changelog and the compatibility tests agree on the number of this release. */
final class ReleaseNumberTest extends FakeNodeTestBase {
    @Test
    void versionNamesTheFirstReleaseOfTheChangelog() throws IOException {
        int number = Release.previous().number() + 1;

        assertThat(kv.run("version")).isZero();

        assertThat(kv.out()).contains("(release " + number + ",");
        assertThat(Files.readAllLines(Path.of("docs/changelog.md")))
                .filteredOn(line -> line.startsWith("## "))
                .first()
                .isEqualTo("## Release " + number);
    }
}
