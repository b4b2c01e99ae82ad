package kvctl.node.core;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import kvctl.protocol.SavedSessions;
import kvctl.protocol.Txn;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests that the puts of a {@link Request.PutMany} take effect in order, and either all or none. */
class OrderedPutsTest {
    /** Keys in the shards 0 and 3, which have been written to, and in the shard 2, which has not. */
    private static final String FIRST = "{3}";

    private static final String SECOND = "{0}";
    private static final String UNUSED = "{1}";

    private static final int SESSIONS = 4;

    private final SingleNodeFixture node = new SingleNodeFixture(4, SingleNodeFixture.sessionLimits(SESSIONS, 1 << 20));

    @BeforeEach
    void writeToBothShards() {
        node.send(put(1, FIRST), put(1, SECOND));
    }

    @Test
    void putsShareOneEntryButHaveTheirOwnVersions() {
        long index = node.status().lastLogIndex() + 1;

        assertThat(node.send(puts(id(5, 1), FIRST, SECOND, FIRST)))
                .containsExactly(new Response.WrittenMany(List.of(2L, 2L, 3L), 1, index));
        assertThat(node.status().lastLogIndex()).isEqualTo(index);
        assertThat(node.get(FIRST)).isEqualTo("2");
    }

    @Test
    void retryInOneShardReturnsTheFirstResponse() {
        Request request = puts(id(5, 1), FIRST, FIRST);
        Response first = node.send(request, put(6, FIRST)).getFirst();

        assertThat(node.send(request)).containsExactly(first);
        assertThat(node.get(FIRST)).isEqualTo("old");
    }

    @Test
    void E13_nothingIsWrittenIfEarlierEntriesMayEvictTheSessionFromOneShard() {
        Stream<Request> newSessions = IntStream.rangeClosed(10, 10 + SESSIONS).mapToObj(each -> put(each, FIRST));

        assertRejected(
                Code.CONFLICT,
                Stream.concat(newSessions, Stream.of(puts(id(5, 1), FIRST, SECOND)))
                        .toArray(Request[]::new));
    }

    @Test
    void E13_nothingIsWrittenIfAnEarlierRestoreMayExpireTheSessionInOneShard() {
        Request restore = new Request.RestoreSessions(0, new SavedSessions(new SavedSessions.Id(10, 0), List.of()));

        assertRejected(Code.CONFLICT, restore, puts(id(5, 1), FIRST, SECOND));
    }

    @Test
    void shardInTheOldFormatIsNotWrittenByABatch() {
        assertRejected(Code.CONFLICT, puts(id(5, 1), SECOND, UNUSED));
    }

    @Test
    void A1_putsThatWouldReadTooMuchAreRejected() {
        Txn large = Txn.of(Txn.Write.put(utf8(FIRST), new byte[Limits.MAX_VALUE_BYTES], 1_000_000));
        node.send(new Request.Transact(id(1, 2), large));

        assertRejected(Code.CONFLICT, puts(id(5, 1), SECOND, FIRST, FIRST, FIRST, FIRST));
    }

    @Test
    void invalidRequestsAreRejected() {
        byte[] large = new byte[Limits.MAX_VALUE_BYTES];

        assertRejected(Code.BAD_REQUEST, puts(id(5, 1), SECOND, "k".repeat(Limits.MAX_KEY_BYTES + 1)));
        assertRejected(Code.BAD_REQUEST, puts(id(5, Long.MAX_VALUE), SECOND, SECOND));
        assertRejected(Code.BAD_REQUEST, puts(Request.WriteId.named(1, 1, 1), SECOND, SECOND));
        assertRejected(
                Code.BAD_REQUEST,
                new Request.PutMany(id(5, 1), List.of(utf8(SECOND), utf8(SECOND)), List.of(large, large)));
    }

    @Test
    void outcomeIsUnknownIfAnotherWriteHasUsedOneOfTheRequestIds() {
        Response response =
                node.send(put(5, FIRST), puts(id(5, 1), FIRST, FIRST)).getLast();

        assertThat(((Response.Refused) response).code().definite()).isFalse();
    }

    private void assertRejected(Code code, Request... requests) {
        assertThat(node.send(requests).getLast())
                .isInstanceOfSatisfying(
                        Response.Refused.class,
                        refused -> assertThat(refused.code()).isEqualTo(code));
        assertThat(node.get(SECOND)).isEqualTo("old");
    }

    /** Creates a request in which the value of each put is its position. */
    private static Request puts(Request.WriteId id, String... keys) {
        return new Request.PutMany(
                id,
                Stream.of(keys).map(OrderedPutsTest::utf8).toList(),
                IntStream.range(0, keys.length).mapToObj(i -> utf8("" + i)).toList());
    }

    private static Request put(long session, String key) {
        return new Request.Put(id(session, 1), utf8(key), utf8("old"));
    }

    private static Request.WriteId id(long session, long seq) {
        return new Request.WriteId(session, 1, seq, 1);
    }

    private static byte[] utf8(String text) {
        return text.getBytes(UTF_8);
    }
}
