package kvctl.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Tests what stale reads do and do not guarantee, with individual anomalies and with randomly generated histories. */
class StalenessTest {
    private static final long MS = 1_000_000;
    private static final long NOT_TOLD = Operation.NOT_TOLD;

    private final Operation a = Call.put(1, "k", "a", 0).written(10 * MS, 1);
    private final Operation b = Call.append(2, "k", "b", 20 * MS).written(30 * MS, 2);
    private final Operation delete = Call.delete(2, "k", 40 * MS).written(50 * MS, 5);

    private static Verdict checkStaleReads(long maxAgeMs, Operation... operations) {
        return Staleness.check(new History(List.of(operations)), maxAgeMs, Budget.USUAL, MinimumLoad.ANY);
    }

    private static void assertOk(Verdict verdict) {
        assertThat(verdict.kind()).as("%s", verdict).isEqualTo(Verdict.Kind.OK);
    }

    private static void assertViolation(Verdict verdict, String reason) {
        assertThat(verdict.kind()).isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(verdict.reason()).startsWith(reason);
        assertThat(verdict.window()).isNotEmpty();
    }

    private static Operation completedRead(int process, long atMs, String value, long version) {
        return Call.get(process, "k", atMs * MS).read((atMs + 5) * MS, value, version);
    }

    @Test
    void oldValueIsAllowedWithoutStalenessBound() {
        assertOk(checkStaleReads(0, a, b, delete, completedRead(3, 900, "a", 1)));
        assertThat(Linearizability.check(new History(List.of(a, b, delete, completedRead(3, 900, "a", 1))))
                        .kind())
                .isEqualTo(Verdict.Kind.VIOLATED);
        assertViolation(
                checkStaleReads(500, a, b, completedRead(3, 900, "a", 1)),
                "a read missed a write that is older than the staleness limit");
    }

    @Test
    void stalenessIsMeasuredFromWriteResponseToReadInvocation() {
        assertOk(checkStaleReads(500, a, b, completedRead(3, 530, "a", 1)));
        assertViolation(
                checkStaleReads(500, a, b, completedRead(3, 531, "a", 1)),
                "a read missed a write that is older than the staleness limit");
        assertOk(checkStaleReads(500, a, b, completedRead(3, 900, "ab", 2)));
        assertOk(checkStaleReads(500, a, b, delete, completedRead(3, 549, "ab", 2)));
        assertViolation(
                checkStaleReads(500, a, b, delete, completedRead(3, 551, "ab", 2)),
                "a read missed a write that is older than the staleness limit");
        assertOk(checkStaleReads(500, a, b, delete, completedRead(3, 900, null, 0)));
        assertViolation(
                checkStaleReads(500, a, b, completedRead(3, 900, null, 0)),
                "a read missed a write that is older than the staleness limit");
    }

    @Test
    void C10_clientNeverReadsOlderVersionThanItReadOrWrote() {
        assertViolation(
                checkStaleReads(0, a, b, completedRead(3, 40, "ab", 2), completedRead(3, 50, "a", 1)),
                "a client read an older version after a " + "newer one");
        assertOk(checkStaleReads(0, a, b, completedRead(3, 40, "ab", 2), completedRead(4, 50, "a", 1)));
        assertViolation(
                checkStaleReads(0, a, b, completedRead(2, 60, "a", 1)),
                "a client read an older version after a newer one");
        assertViolation(
                checkStaleReads(0, a, b, completedRead(3, 40, "ab", 2), completedRead(3, 50, null, 0)),
                "a client read an older version after a " + "newer one");
        Operation failedCas = Call.cas(3, "k", 7, "x", 35 * MS).unchanged(36 * MS, 2);
        assertViolation(
                checkStaleReads(0, a, b, failedCas, completedRead(3, 40, "a", 1)),
                "a client read an older version after a newer one");
    }

    @Test
    void missingKeyReadIsAttributedToEarliestPossibleDelete() {
        Operation again = Call.put(1, "k", "c", 60 * MS).written(70 * MS, 6);
        Operation deleteAgain = Call.delete(1, "k", 80 * MS).written(90 * MS, 8);
        Operation before = completedRead(3, 90, "ab", 2);
        assertOk(checkStaleReads(
                0,
                a,
                b,
                delete,
                again,
                deleteAgain,
                before,
                completedRead(3, 96, null, 0),
                completedRead(3, 105, "c", 6)));
        assertOk(checkStaleReads(0, a, b, completedRead(3, 95, null, 0), completedRead(3, 105, "a", 1)));
        assertViolation(
                checkStaleReads(
                        0,
                        a,
                        b,
                        delete,
                        completedRead(3, 60, "ab", 2),
                        completedRead(3, 70, null, 0),
                        completedRead(3, 80, "ab", 2)),
                "a client read an older version after a newer one");
        Operation indeterminate = Call.delete(4, "k", 60 * MS).unknown();
        assertOk(checkStaleReads(0, a, b, indeterminate, completedRead(3, 70, "ab", 2), completedRead(3, 80, null, 0)));
    }

    /** A delete with an unknown outcome may have removed the key, even if another client deletes it again later. */
    @Test
    void missingKeyMayResultFromIndeterminateDelete() {
        Operation indeterminate = Call.delete(4, "k", 60 * MS).unknown();
        Operation later = Call.delete(1, "k", 900 * MS).written(910 * MS, 8);
        assertOk(checkStaleReads(500, a, b, indeterminate, completedRead(3, 600, null, 0), later));
        assertViolation(
                checkStaleReads(500, a, b, completedRead(3, 600, null, 0), later),
                "a read missed a write that is older than the staleness limit");
    }

    @Test
    void everyValueReadMustHaveBeenWritten() {
        assertViolation(
                checkStaleReads(0, a, b, completedRead(3, 40, "x", 1)),
                "the value that was read is not the one that this version holds");
        assertViolation(
                checkStaleReads(0, a, b, completedRead(3, 40, "xb", 2)),
                "the value that was read is not the one that this version " + "holds");
        assertViolation(checkStaleReads(0, a, b, completedRead(3, 40, "x", 3)), "nobody wrote version 3");
        assertViolation(
                checkStaleReads(0, a, b, delete, completedRead(3, 40, "ab", 5)),
                "the value that was read is not the one that this " + "version holds");
        Operation indeterminate = Call.put(4, "k", "x", 35 * MS).unknown();
        assertOk(checkStaleReads(0, a, b, indeterminate, completedRead(3, 40, "x", 3)));
        assertViolation(
                checkStaleReads(0, a, b, indeterminate, completedRead(3, 40, "y", 3)),
                "nobody wrote the value that was read");
        assertViolation(
                checkStaleReads(0, a, b, completedRead(3, 4, "ab", 2)), "the value was read before it was written");
        assertViolation(
                checkStaleReads(0, a, Call.put(2, "k", "b", 0).written(5, 1)), "two writes got the same version");
    }

    @Test
    void writesMustStillBeLinearizable() {
        Operation late = Call.put(2, "k", "b", 20 * MS).written(30 * MS, 1);
        Operation early = Call.put(1, "k", "a", 0).written(10 * MS, 2);
        assertThat(checkStaleReads(0, late, early).kind()).isEqualTo(Verdict.Kind.VIOLATED);
    }

    @Test
    void verdictIsUnknownWithoutVersionsOrEnoughLoad() {
        assertThat(checkStaleReads(0, Call.get(1, "k", 0).read(1, null, NOT_TOLD))
                        .kind())
                .isEqualTo(Verdict.Kind.UNKNOWN);
        Verdict verdict =
                Staleness.check(new History(List.of(a)), 0, Budget.USUAL, new MinimumLoad(1, 0, 0, List.of(), 0));
        assertThat(verdict.kind()).isEqualTo(Verdict.Kind.UNKNOWN);
        assertThat(verdict.reason()).contains("not enough load");
        assertThat(verdict.counts().keys()).isEqualTo(1);
    }

    /**
     * Generates histories of five clients on one key, with replicas that lag by up to 300 ms, then changes one read to
     * return a value that is too old or not yet written.
     */
    @Test
    void C10_detectsSingleInvalidReadInLongHistory() {
        for (int seed = 0; seed < 200; seed++) {
            SplittableRandom random = new SplittableRandom(seed);
            List<Operation> valid = generateHistory(random, 400);
            Verdict verdict = checkStaleReads(300, valid.toArray(Operation[]::new));
            assertThat(verdict.kind()).as("seed %d: %s", seed, verdict).isEqualTo(Verdict.Kind.OK);
            assertThat(checkStaleReads(300, corruptOneRead(valid, random).toArray(Operation[]::new))
                            .kind())
                    .as("seed %d, mutated", seed)
                    .isEqualTo(Verdict.Kind.VIOLATED);
        }
    }

    private static List<Operation> generateHistory(SplittableRandom random, int count) {
        List<Operation> history = new ArrayList<>();
        List<Operation> writes = new ArrayList<>();
        long[] seen = new long[5];
        for (int i = 0; i < count; i++) {
            int process = random.nextInt(seen.length);
            long atMs = 10L * i;
            if (i == 0 || random.nextInt(4) == 0) {
                Call call = Call.put(process, "k", "v" + i, atMs * MS);
                writes.add(call.written((atMs + 3) * MS, writes.size() + 1));
                history.add(writes.get(writes.size() - 1));
                seen[process] = writes.size();
            } else {
                long fromMs = atMs - 300;
                long minVersion = writes.stream()
                        .filter(write -> write.endNs() < fromMs * MS)
                        .count();
                long version = random.nextLong(Math.max(1, Math.max(minVersion, seen[process])), writes.size() + 1);
                history.add(completedRead(
                        process, atMs, writes.get((int) version - 1).argument(), version));
                seen[process] = version;
            }
        }
        return history;
    }

    /**
     * Returns a copy of the history in which either the last read returns the first version, or the first read returns
     * the last version, which has not been written yet.
     */
    private static List<Operation> corruptOneRead(List<Operation> valid, SplittableRandom random) {
        List<Operation> copy = new ArrayList<>(valid);
        Operation first = valid.get(0);
        boolean future = random.nextBoolean();
        for (int i = future ? 1 : valid.size() - 1; ; i += future ? 1 : -1) {
            Operation op = valid.get(i);
            if (!op.isWrite()) {
                Operation last = valid.stream()
                        .filter(Operation::isWrite)
                        .reduce((one, other) -> other)
                        .orElseThrow();
                Operation other = future ? last : first;
                copy.set(i, op.call().read(op.endNs(), other.argument(), other.version()));
                return copy;
            }
        }
    }
}
