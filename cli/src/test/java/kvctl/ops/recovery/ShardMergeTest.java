package kvctl.ops.recovery;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import kvctl.node.kv.LoggedCommands;
import kvctl.node.kv.LoggedWrites;
import kvctl.protocol.Response;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Tests which copy decides a key. A copy is written as its keys with their versions, and {@code ?} for a gap. */
final class ShardMergeTest {
    private static final class Copy implements ShardSource {
        private final Deque<String> items;
        private final long version;
        private final boolean hasAllWrites;
        private boolean followsGap;

        Copy(String text, long version, boolean hasAllWrites) {
            this.items = new ArrayDeque<>(List.of(text.split(" ")));
            this.version = version;
            this.hasAllWrites = hasAllWrites;
        }

        @Override
        public Response.@Nullable Row next() {
            String item = items.poll();
            followsGap = "?".equals(item);
            item = followsGap ? items.poll() : item;
            return item == null
                    ? null
                    : new Response.Row(
                            item.substring(0, 1).getBytes(UTF_8),
                            item.getBytes(UTF_8),
                            Long.parseLong(item.substring(1)));
        }

        @Override
        public boolean followsGap() {
            return followsGap;
        }

        @Override
        public String describe() {
            return "n1";
        }

        @Override
        public long version() {
            return version;
        }

        @Override
        public boolean hasAllWrites() {
            return hasAllWrites;
        }

        @Override
        public boolean includes(LoggedCommands.Position entry) {
            return entry.index() <= version;
        }

        @Override
        public boolean readSessions(SessionConsumer out) {
            return true;
        }
    }

    private static LoggedCommands.Position at(long index) {
        return new LoggedCommands.Position(1, 1, index);
    }

    private static String read(ShardMerge merge) throws IOException {
        List<String> values = new ArrayList<>();
        for (Response.Row row = merge.next(); row != null; row = merge.next()) {
            values.add(new String(row.value(), UTF_8));
        }
        return String.join(" ", values);
    }

    @Test
    void equallyNewCopiesWithOtherGapsAreCompleteTogether() throws IOException {
        ShardMerge merge = new ShardMerge(List.of(new Copy("a1 ? c3 d4", 4, true), new Copy("a1 b2 c3 ?", 4, true)));

        assertThat(read(merge)).isEqualTo("a1 b2 c3 d4");
        assertThat(merge.hasAllWrites()).isTrue();
    }

    @Test
    void olderCopyFillsOnlyGapsAndMakesTheShardIncomplete() throws IOException {
        ShardMerge merge = new ShardMerge(List.of(new Copy("a5 ? c3", 6, true), new Copy("a1 b2 c3 d4", 4, false)));

        assertThat(read(merge)).isEqualTo("a5 b2 c3");
        assertThat(merge.hasAllWrites()).isFalse();
        assertThat(merge.hasGaps()).isFalse();
    }

    @Test
    void gapAtTheEndOfTheOnlyCopyIsReported() throws IOException {
        ShardMerge merge = new ShardMerge(List.of(new Copy("a1 ?", 2, true)));

        assertThat(read(merge)).isEqualTo("a1");
        assertThat(merge.hasAllWrites()).isFalse();
        assertThat(merge.hasGaps()).isTrue();
    }

    @Test
    void partialCopyAndLogSupplyOnlyLaterWrites() throws IOException {
        ShardMerge merge = new ShardMerge(List.of(new Copy("a1 c3 d4", 5, false), new Copy("? a6 ? b2 ?", 0, false)));
        merge.addLoggedWrites(Map.of(
                "c".getBytes(UTF_8), new LoggedWrites.Write(at(7), null, 0, false),
                "d".getBytes(UTF_8), new LoggedWrites.Write(at(2), "d2".getBytes(UTF_8), 0, false),
                "e".getBytes(UTF_8), new LoggedWrites.Write(at(8), "e8".getBytes(UTF_8), 0, false)));

        assertThat(read(merge)).isEqualTo("a6 d4 e8");
    }
}
