package kvctl.node.kv.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Txn;
import kvctl.raft.Members;
import kvctl.text.Bytes;
import org.junit.jupiter.api.Test;

/** Tests the human-readable summaries of log commands. */
final class LogCommandFormatterTest {
    private static String summarize(Op op, byte[] key, byte[] value) {
        return LogCommandFormatter.summarize(
                WriteCommand.encode(Request.Write.of(op, new Request.WriteId(1, 2, 3, 1), key, 7, value), 5));
    }

    private static String summarize(Op op, String key, String value) {
        return summarize(op, Bytes.fromText(key), Bytes.fromText(value));
    }

    @Test
    void membershipEntryNamesItsNodesExceptForScripts() {
        Members members = Members.ofInitialVoters(List.of(1, 2)).withLearner(3, 9);
        String summary = LogCommandFormatter.summarize(members, id -> "n" + id);
        assertThat(summary).isEqualTo("members: n1 n2, learner n3");
        assertThat(LogCommandFormatter.toStableSummary(summary)).isEqualTo("members");
        assertThat(LogCommandFormatter.toStableSummary("members: n1=x")).isEqualTo("members: n1=x");
    }

    @Test
    void eachCommandHasShortSummary() {
        assertThat(summarize(Op.PUT, "city", "Delhi")).isEqualTo("city=Delhi");
        assertThat(summarize(Op.APPEND, "log", "x")).isEqualTo("log+=x (sent with request id 1-2-3)");
        assertThat(summarize(Op.DELETE, "city", "")).isEqualTo("delete city");
        assertThat(summarize(Op.CAS, "city", "Agra")).isEqualTo("city=Agra if v7");
        assertThat(LogCommandFormatter.summarize(
                        new MigrationCommand(MigrationCommand.Op.FREEZE, 3, 2, 0, null).encode()))
                .isEqualTo("freeze shard 3");
    }

    @Test
    void transactionSummaryShowsExpectedVersion() {
        Txn txn = new Txn(
                List.of(Txn.Condition.version(Bytes.fromText("lock"), 12)),
                List.of(Txn.Write.put(Bytes.fromText("file"), Bytes.fromText("Ann"))));
        assertThat(LogCommandFormatter.summarize(txn)).isEqualTo("file=Ann if lock v12");
    }

    @Test
    void stableSummaryOmitsRefusalAndExpectedVersionOfTransaction() {
        String refused = EntryOutcome.CONDITION_FAILED.mark();
        assertThat(LogCommandFormatter.toStableSummary("file=Ann if lock v12" + refused))
                .isEqualTo("file=Ann if lock …");
        assertThat(LogCommandFormatter.toStableSummary("city=Agra if v7" + refused))
                .isEqualTo("city=Agra if v7");
        assertThat(LogCommandFormatter.toStableSummary("a=ask if late if v7")).isEqualTo("a=ask if late if v7");
        assertThat(LogCommandFormatter.toStableSummary("api=kvctl v2")).isEqualTo("api=kvctl v2");
    }

    @Test
    void stableSummaryOmitsRequestIdOfAppend() {
        String append = summarize(Op.APPEND, "log", "x");
        assertThat(List.of(append, append + EntryOutcome.DUPLICATE_APPEND.mark()))
                .extracting(LogCommandFormatter::toStableSummary)
                .containsOnly("log+=x");
        assertThat(Stream.of("", EntryOutcome.DUPLICATE_APPEND.mark())
                        .map(outcome ->
                                LogCommandFormatter.withoutRequestId("a+=b (sent with request id 1-2-3)" + outcome)))
                .containsExactly("a+=b", "a+=b (duplicate: skipped)");
        assertThat(LogCommandFormatter.toStableSummary("a=b (duplicate: skipped)"))
                .isEqualTo("a=b (duplicate: skipped)");
    }

    @Test
    void longValueIsTruncatedAtCharacterBoundary() {
        assertThat(summarize(Op.PUT, "a", "x" + "दिल्ली".repeat(1000))).isEqualTo("a=xदिल्लीद…");
    }

    @Test
    void summaryOfRandomBytesIsShortAndHasNoControlCharacters() {
        Random random = new Random(1);
        for (int i = 0; i < 2000; i++) {
            byte[] key = new byte[1 + random.nextInt(Limits.MAX_KEY_BYTES)];
            byte[] value = new byte[random.nextInt(1 << random.nextInt(14))];
            random.nextBytes(key);
            random.nextBytes(value);
            Op op = Op.ofLog(1 + random.nextInt(4));
            assertThat(summarize(op, key, value)).hasSizeLessThan(220).doesNotContainPattern("\\p{Cc}");
        }
    }
}
