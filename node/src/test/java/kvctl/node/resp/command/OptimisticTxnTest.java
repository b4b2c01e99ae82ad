package kvctl.node.resp.command;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Arrays;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Txn;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the transactions that {@link OptimisticTxn} builds for Redis commands. The system time is fixed at 1000 seconds.
 */
final class OptimisticTxnTest {
    private static final Key KEY = new Key(new byte[] {'k'});

    private static OptimisticTxn newAttempt(Map<Key, OptimisticTxn.FetchedKey> fetched, boolean maySpeculate) {
        return new OptimisticTxn(fetched, 1, 1_000_000, maySpeculate);
    }

    private static Reply executeAll(OptimisticTxn attempt, String commands) {
        Reply last = null;
        for (String command : commands.split("; ", -1)) {
            byte[][] args = Arrays.stream(command.split(" "))
                    .map(arg -> arg.getBytes(UTF_8))
                    .toArray(byte[][]::new);
            last = attempt.execute(RedisCommand.fromName(args[0]), args);
        }
        return last;
    }

    private static String formatConditionsAndWrites(Txn txn) {
        return Stream.concat(
                        txn.conditions().stream().map(each -> each.test() + ":" + each.number()),
                        txn.writes().stream().map(each -> each.action() + ":" + each.number()))
                .collect(Collectors.joining(" "));
    }

    @ParameterizedTest
    @CsvSource({
        "set k v nx ex 5, VERSION_IS:0 PUT:5000",
        "set k v ifeq old keepttl, VALUE_IS:0 PUT:-1",
        "set k v pxat 1000007, PUT:" + (AbsoluteExpiry.MIN + 1_000_007),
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
    void speculativeCommandsCommitWithoutReading(String commands, String steps) {
        OptimisticTxn attempt = newAttempt(Map.of(), true);
        executeAll(attempt, commands);
        assertThat(formatConditionsAndWrites(attempt.buildTxn())).isEqualTo(steps);
    }

    @ParameterizedTest
    @CsvSource({
        "1060000, expireat k 1060 gt, 0",
        "1060000, expireat k 1060 lt, 0",
        "1060000, expireat k 1061 gt, 1",
        "1060000, expireat k 1059 lt, 1",
        "1060000, pexpireat k 1060001 gt, 1",
        "1060000, pexpireat k 1059999 lt, 1",
        "1000100, expireat k 999 lt, 1",
        "1000100, expireat k 999 gt, 0",
        "1059997, pexpire k 60000 gt, 1",
        "1000100, pexpire k 60000; pexpireat k 1060000 gt, 0",
        "1000100, pexpireat k 1060000; pexpireat k 1060001 gt, 1"
    })
    void gtAndLtCompareExpiryTimesExactly(long storedUnixMs, String commands, int reply) {
        OptimisticTxn.FetchedKey stored =
                new OptimisticTxn.FetchedKey(new byte[] {'1'}, 7, AbsoluteExpiry.encode(storedUnixMs));
        assertThat(executeAll(newAttempt(Map.of(KEY, stored), false), commands)).isEqualTo(Reply.ofInteger(reply));
    }

    @Test
    void falseWriteConditionYieldsReplyWithoutReadingKeys() {
        OptimisticTxn corrected = newAttempt(Map.of(), true).newAttemptAfterFailedAssumption(1);
        assertThat(executeAll(corrected, "msetnx k 1 j 2 i 3")).isEqualTo(Reply.ofInteger(0));
        assertThat(corrected.canSkipCommit()).isTrue();
    }

    @Test
    void incrementFollowedByOverwriteRequiresRead() {
        OptimisticTxn attempt = newAttempt(Map.of(), true);
        assertThatThrownBy(() -> executeAll(attempt, "incr k; del k"))
                .isInstanceOf(OptimisticTxn.AttemptAbortedException.class);
        assertThat(attempt.keysToFetch()).containsExactly(KEY);
    }

    /**
     * Single-key writes must be expressible as a CAS, because a cluster that has a node of an older release accepts a
     * CAS but rejects transactions.
     */
    @ParameterizedTest
    @CsvSource({"incr k", "set k v xx keepttl", "setbit k 1 1", "getset k v"})
    void singleKeyWriteBecomesCasWhenKeyMustBeReadFirst(String command) {
        OptimisticTxn attempt = newAttempt(Map.of(KEY, new OptimisticTxn.FetchedKey(new byte[] {'1'}, 7, 0)), false);
        executeAll(attempt, command);
        assertThat(formatConditionsAndWrites(attempt.buildTxn())).isEqualTo("VERSION_IS:7 PUT:0");
    }
}
