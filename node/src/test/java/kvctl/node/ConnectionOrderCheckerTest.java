package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.check.Call;
import kvctl.check.History;
import kvctl.check.Linearizability;
import kvctl.check.Operation;
import kvctl.check.Verdict;
import org.junit.jupiter.api.Test;

/**
 * Tests {@link ConnectionOrderChecker} on small histories in which connection 1 writes data and then a flag, while connection
 * 2 reads the flag and then the data.
 */
final class ConnectionOrderCheckerTest {
    private static Operation newPutOperation(String key, long startNs, long endNs) {
        return Call.put(1, key, "new", startNs).written(endNs, Operation.NOT_TOLD);
    }

    private static Operation newGetOperation(String key, String value, long startNs, long endNs) {
        return Call.get(2, key, startNs).read(endNs, value, Operation.NOT_TOLD);
    }

    private static boolean violatesOrder(Operation... operations) {
        assertThat(Linearizability.check(new History(List.of(operations))).kind())
                .isEqualTo(Verdict.Kind.OK);
        return !ConnectionOrderChecker.findViolation(List.of(operations)).isEmpty();
    }

    @Test
    void findsReorderedWrites() {
        Operation flag = newGetOperation("flag", "new", 1, 2);
        assertThat(violatesOrder(
                        newPutOperation("data", 0, 9),
                        newPutOperation("flag", 0, 9),
                        flag,
                        newGetOperation("data", null, 3, 4)))
                .isTrue();
        assertThat(violatesOrder(
                        newPutOperation("data", 0, 9),
                        newPutOperation("flag", 0, 9),
                        flag,
                        newGetOperation("data", "new", 3, 4)))
                .isFalse();
    }

    @Test
    void findsReorderedReads() {
        Operation data = newPutOperation("data", 1, 2);
        Operation flag = newPutOperation("flag", 3, 4);
        assertThat(violatesOrder(data, flag, newGetOperation("flag", "new", 0, 9), newGetOperation("data", null, 0, 9)))
                .isTrue();
        assertThat(violatesOrder(data, flag, newGetOperation("flag", null, 0, 9), newGetOperation("data", "new", 0, 9)))
                .isFalse();
    }

    @Test
    void findsWriteWithUnknownOutcomeAppliedAfterLaterWrite() {
        Operation unknown = Call.put(1, "data", "new", 0).unknown();
        Operation flag = newPutOperation("flag", 0, 2);
        assertThat(violatesOrder(
                        unknown, flag, newGetOperation("data", null, 3, 4), newGetOperation("data", "new", 5, 6)))
                .isTrue();
        assertThat(violatesOrder(
                        unknown, flag, newGetOperation("data", null, 3, 4), newGetOperation("data", null, 5, 6)))
                .isFalse();
    }
}
