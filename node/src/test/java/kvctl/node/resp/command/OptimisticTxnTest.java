package kvctl.node.resp.command;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Arrays;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.protocol.Txn;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the transactions that {@link OptimisticTxn} builds for Redis commands. The wall clock is fixed at 1000 seconds.
 */
final class OptimisticTxnTest {
    private static final Key KEY = new Key(new byte[] {'k'});

    private static OptimisticTxn draft(Map<Key, OptimisticTxn.Found> fetched, boolean mayGuess) {
        return new OptimisticTxn(fetched, 1, 1_000_000, mayGuess);
    }

    private static Reply answer(OptimisticTxn draft, String commands) {
        Reply last = null;
        for (String command : commands.split("; ", -1)) {
            byte[][] words = Arrays.stream(command.split(" "))
                    .map(word -> word.getBytes(UTF_8))
                    .toArray(byte[][]::new);
            last = draft.answer(RedisCommand.of(words[0]), words);
        }
        return last;
    }

    private static String steps(Txn txn) {
        return Stream.concat(
                        txn.conditions().stream().map(each -> each.test() + ":" + each.number()),
                        txn.writes().stream().map(each -> each.action() + ":" + each.number()))
                .collect(Collectors.joining(" "));
    }

    @ParameterizedTest
    @CsvSource({
        "set k v nx ex 5, VERSION_IS:0 PUT:5000",
        "set k v ifeq old keepttl, VALUE_IS:0 PUT:-1",
        "set k v pxat 1000007, PUT:7",
        "set k v exat 999, DELETE:0",
        "expire k 5 gt, VERSION_IS_NOT:0 TTL_BELOW:5000 EXPIRE:5000",
        "pexpire k -1, VERSION_IS_NOT:0 DELETE:0",
        "decrby k 3, INCR:-3",
        "msetnx k 1 j 2, VERSION_IS:0 VERSION_IS:0 PUT:0 PUT:0",
        "delex k ifne v, VERSION_IS_NOT:0 VALUE_IS_NOT:0 DELETE:0",
        "incr k; expire k 60, INCR:1 EXPIRE:60000",
        "incr k; expire k 60 nx, TTL_BELOW:9223372036854775807 INCR:1",
        "set k 1; incr k; pexpire k 9; get k; set j 2, PUT:9 PUT:0"
    })
    void theseCommandsNeedNoRead(String commands, String steps) {
        OptimisticTxn draft = draft(Map.of(), true);
        answer(draft, commands);
        assertThat(steps(draft.txn())).isEqualTo(steps);
    }

    /**
     * The stored TTL differs slightly from the TTL that the same timestamp yields later, because of the latencies of
     * the two commands.
     */
    @ParameterizedTest
    @CsvSource({
        "59997, expireat k 1060 gt, 0",
        "60003, expireat k 1060 lt, 0",
        "60003, expireat k 1061 gt, 1",
        "59997, expireat k 1059 lt, 1",
        "59997, pexpireat k 1060000 gt, 0",
        "60003, pexpireat k 1060000 lt, 0",
        "100, pexpireat k 1000200 gt, 1",
        "100, expireat k 999 lt, 1",
        "100, expireat k 999 gt, 0",
        "59997, pexpire k 60000 gt, 1",
        "100, pexpireat k 1060000; pexpireat k 1060001 gt, 1"
    })
    void equalDatesAreNeitherGreaterNorLess(long storedTtlMs, String commands, int reply) {
        OptimisticTxn draft = draft(Map.of(KEY, new OptimisticTxn.Found(new byte[] {'1'}, 7, storedTtlMs)), false);
        assertThat(answer(draft, commands)).isEqualTo(Reply.number(reply));
    }

    @Test
    void aWrongGuessIsAnsweredWithoutARead() {
        OptimisticTxn corrected = draft(Map.of(), true).corrected(1);
        assertThat(answer(corrected, "msetnx k 1 j 2 i 3")).isEqualTo(Reply.number(0));
        assertThat(corrected.isSettled()).isTrue();
    }

    @Test
    void aSumThatIsOverwrittenIsRead() {
        OptimisticTxn draft = draft(Map.of(), true);
        assertThatThrownBy(() -> answer(draft, "incr k; del k")).isInstanceOf(OptimisticTxn.Stop.class);
        assertThat(draft.lacking()).containsExactly(KEY);
    }

    /** A cluster that has a node of an older release accepts a CAS but rejects transactions. */
    @ParameterizedTest
    @CsvSource({"incr k", "set k v xx keepttl", "setbit k 1 1", "getset k v"})
    void withoutGuessesTheseCommandsAreACas(String command) {
        OptimisticTxn draft = draft(Map.of(KEY, new OptimisticTxn.Found(new byte[] {'1'}, 7, 0)), false);
        answer(draft, command);
        assertThat(steps(draft.txn())).isEqualTo("VERSION_IS:7 PUT:0");
    }
}
