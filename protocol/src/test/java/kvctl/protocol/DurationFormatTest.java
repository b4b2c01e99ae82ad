package kvctl.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import kvctl.client.Reads;
import org.junit.jupiter.api.Test;

/** Tests duration parsing in {@link DurationFormat} and in the staleness bounds of reads. */
class DurationFormatTest {
    @Test
    void parsesAllUnits() {
        assertThat(DurationFormat.parseMs("500ms")).isEqualTo(500);
        assertThat(DurationFormat.parseMs("1.5s")).isEqualTo(1_500);
        assertThat(DurationFormat.parseMs(".25 S")).isEqualTo(250);
        assertThat(DurationFormat.parseMs("3m")).isEqualTo(180_000);
        assertThat(DurationFormat.parseMs("3min")).isEqualTo(180_000);
        assertThat(DurationFormat.parseMs("2h")).isEqualTo(7_200_000);
        assertThat(DurationFormat.parseMs("30d")).isEqualTo(2_592_000_000L);
        assertThat(DurationFormat.parseMsDefaultingToSeconds("2")).isEqualTo(2_000);
        assertThat(DurationFormat.parseMsDefaultingToSeconds("2ms")).isEqualTo(2);
    }

    @Test
    void rejectsMalformedDurations() {
        for (String text : List.of("", "s", ".", ".s", "-1s", "+1s", "1x", "1..2s", "1e9", "1s2", "12345678901s")) {
            assertThat(DurationFormat.parseMs(text)).as(text).isEqualTo(-1);
            assertThat(DurationFormat.parseMsDefaultingToSeconds(text)).as(text).isEqualTo(-1);
        }
        assertThat(DurationFormat.parseMs("2"))
                .as("only some callers default to seconds")
                .isEqualTo(-1);
    }

    @Test
    void staleReadBoundAcceptsAnyUnitUpToOneDay() {
        assertThat(Reads.of("stale:500ms")).isEqualTo(Reads.stale(Duration.ofMillis(500)));
        assertThat(Reads.of("stale:1")).isEqualTo(Reads.stale(Duration.ofMillis(1_000)));
        assertThat(Reads.of("STALE:1min")).isEqualTo(Reads.stale(Duration.ofMillis(60_000)));
        assertThat(Reads.of("stale:24h")).isEqualTo(Reads.stale(Duration.ofMillis(86_400_000)));
        for (String text : List.of("stale:", "stale:0", "stale:0.1ms", "stale:25h", "stale:-1s", "stale:x")) {
            assertThat(Reads.of(text)).as(text).isNull();
        }
    }
}
