package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import kvctl.node.topology.KeyVersionFloor;
import kvctl.text.UserException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the version floor, which keeps the versions in a restored cluster above those that were issued before the
 * restore.
 */
class KeyVersionFloorTest {
    private static long floorAt(String time, long knownVersion) {
        return KeyVersionFloor.computeForRestore(
                knownVersion, Instant.parse(time).toEpochMilli());
    }

    @Test
    void floorGrowsByOneMillionPerSecondRegardlessOfKnownVersion() {
        long first = floorAt("2027-01-01T00:00:00Z", 50);
        assertThat(floorAt("2027-01-01T00:00:01Z", 50)).isEqualTo(first + 1_000_000);
        assertThat(floorAt("2027-01-01T00:00:01Z", first + 10)).isEqualTo(first + 1_000_000);
    }

    @Test
    void floorExceedsKnownVersionsEvenIfClockIsBehind() {
        long known = floorAt("2027-01-01T00:00:00Z", 0);
        assertThat(floorAt("1970-01-01T00:00:00Z", known)).isGreaterThan(known);
    }

    @Test
    void floorIsExactlyRepresentableAsJavaScriptNumber() {
        assertThat(floorAt("2160-01-01T00:00:00Z", 0)).isLessThan(1L << 52);
        assertThatThrownBy(() -> floorAt("2400-01-01T00:00:00Z", 0))
                .isInstanceOf(UserException.class)
                .hasMessageContaining("clock");
    }

    @Test
    void missingFileMeansNoFloorAndCorruptFileIsAnError(@TempDir Path data) throws IOException {
        assertThat(KeyVersionFloor.read(data)).isZero();
        Files.writeString(KeyVersionFloor.filePath(data), "12x\n");
        assertThatThrownBy(() -> KeyVersionFloor.read(data)).hasMessageContaining("version-floor is corrupt");
    }
}
