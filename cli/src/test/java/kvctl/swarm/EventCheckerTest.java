package kvctl.swarm;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Shards;
import org.junit.jupiter.api.Test;

/** Checks that the swarm test detects lost, repeated and reordered events. */
final class EventCheckerTest {
    private static final int SHARDS = 16;
    private static final Event FIRST = new Event(KeyEvent.Kind.PUT, "k{1}", "1");
    private static final Event SECOND = new Event(KeyEvent.Kind.PUT, "k{1}:copy", "2");
    private static final Event IN_OTHER_SHARD = new Event(KeyEvent.Kind.DELETE, "k{2}", "");

    private final List<Event> log = new ArrayList<>();
    private final EventChecker checker = new EventChecker(log, SHARDS, KeyEvent.Scope.PREFIX, "k");

    @Test
    void eventsOfDifferentShardsMayArriveInAnyOrder() {
        assertThat(Shards.forKey(FIRST.key().getBytes(US_ASCII), SHARDS))
                .isNotEqualTo(Shards.forKey(IN_OTHER_SHARD.key().getBytes(US_ASCII), SHARDS));
        log.addAll(List.of(FIRST, IN_OTHER_SHARD));
        assertThat(checker.receive(IN_OTHER_SHARD)).isNull();
        assertThat(checker.firstMissing()).isEqualTo(FIRST);
        assertThat(checker.receive(FIRST)).isNull();
        assertThat(checker.firstMissing()).isNull();
    }

    @Test
    void gapWithinShardIsDetected() {
        log.addAll(List.of(FIRST, SECOND));
        assertThat(checker.receive(SECOND)).isNotNull();
    }

    @Test
    void repeatedEventIsDetected() {
        log.add(FIRST);
        assertThat(checker.receive(FIRST)).isNull();
        assertThat(checker.receive(FIRST)).isNotNull();
    }

    @Test
    void eventOfUnwatchedKeyIsDetected() {
        EventChecker keyChecker = new EventChecker(log, SHARDS, KeyEvent.Scope.KEY, FIRST.key());
        log.add(SECOND);
        assertThat(keyChecker.receive(SECOND)).isNotNull();
    }
}
