package kvctl.check;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Checks one key in O(n log n) time, using the versions in the responses. Versions order the writes, and each read
 * follows the write that it observed, so it only remains to verify this single order against the register model and
 * real-time order.
 *
 * <p>Violations that hold regardless of what the indeterminate writes did are detected first. If the result depends on
 * indeterminate writes that can be placed in several ways, the check is inconclusive and leaves the key to
 * {@link LinearizationSearch}.
 */
final class VersionOrderChecker {
    /** One version of the key: the write that created it, its value and the operations that observed it. */
    private static final class Span {
        /**
         * The write that created this version, or null if the version was observed but its write has yet to be found
         * among the indeterminate writes.
         */
        Operation write;

        String value;
        final List<Operation> readers = new ArrayList<>();
        long earliestNs = Long.MIN_VALUE;
    }

    private static final String DIFFERENT = "the value that was read is not the one that this version holds";

    private final String key;
    private final TreeMap<Long, Span> spans = new TreeMap<>();
    private final List<Operation> unknown = new ArrayList<>();
    private final List<Operation> missing = new ArrayList<>();

    VersionOrderChecker(String key) {
        this.key = key;
    }

    /** Checks the operations of one key by version order. Returns null if the check is inconclusive. */
    static Verdict check(String key, List<Operation> operations) {
        for (Operation op : operations) {
            if (op.done() && op.version() == Operation.NOT_TOLD) {
                return null;
            }
        }
        VersionOrderChecker check = new VersionOrderChecker(key);
        Verdict verdict = check.sort(operations);
        if (verdict.equals(Verdict.OK)) {
            verdict = check.compare();
        }
        if (verdict.equals(Verdict.OK)) {
            verdict = check.time(false);
        }
        boolean mayVanish = check.unknown.stream().anyMatch(op -> op.kind() == Operation.Kind.DELETE);
        if (verdict.equals(Verdict.OK) && !mayVanish) {
            verdict = check.findMissing();
        }
        if (!verdict.equals(Verdict.OK)) {
            return verdict;
        }
        boolean guessed = !check.unknown.isEmpty();
        verdict = check.follow();
        if (verdict.equals(Verdict.OK)) {
            verdict = check.time(true);
        }
        if (verdict.equals(Verdict.OK)) {
            return check.findMissing().equals(Verdict.OK) ? Verdict.OK : null;
        }
        return guessed ? null : verdict;
    }

    /** Checks that the key held each observed value at some time, however long ago. Real-time order is ignored. */
    static Verdict existed(String key, List<Operation> operations) {
        VersionOrderChecker check = new VersionOrderChecker(key);
        Verdict verdict = check.sort(operations);
        if (verdict.equals(Verdict.OK)) {
            verdict = check.compare();
        }
        if (!verdict.equals(Verdict.OK)) {
            return verdict;
        }
        return check.unknown.isEmpty() ? check.follow() : check.findWriters();
    }

    /** Checks that each observed version without a known write can have been created by an indeterminate write. */
    private Verdict findWriters() {
        for (Span span : spans.values()) {
            for (Operation reader : span.write == null ? span.readers : List.<Operation>of()) {
                String seen = reader.value();
                boolean written = seen == null
                        || unknown.stream()
                                .filter(write -> write.argument() != null)
                                .anyMatch(write -> write.kind() == Operation.Kind.APPEND
                                        ? seen.endsWith(write.argument())
                                        : seen.equals(write.argument()));
                if (!written) {
                    return bad("nobody wrote the value that was read", reader);
                }
            }
        }
        return Verdict.OK;
    }

    /** Groups the completed operations by the version that they wrote or observed. */
    private Verdict sort(List<Operation> operations) {
        spans.put(0L, new Span());
        for (Operation op : operations) {
            if (!op.done()) {
                unknown.add(op);
            } else if (op.effective()) {
                Span span = spans.computeIfAbsent(op.version(), version -> new Span());
                if (op.version() <= 0 || span.write != null) {
                    return bad("two writes got the same version", op, span.write == null ? op : span.write);
                }
                span.write = op;
            } else if (op.version() == 0) {
                missing.add(op);
                if (op.value() != null) {
                    return bad("a value was read, but with version 0", op);
                }
                if (op.kind() == Operation.Kind.CAS && op.call().expectedVersion() == 0) {
                    return bad("a cas for a missing key found no key, but changed nothing", op);
                }
            } else {
                spans.computeIfAbsent(op.version(), version -> new Span())
                        .readers
                        .add(op);
            }
        }
        return Verdict.OK;
    }

    /**
     * Replays the writes in version order against the register model, and compares the resulting values with those that
     * were read.
     */
    private Verdict follow() {
        long version = 0;
        Span before = spans.get(0L);
        if (!before.readers.isEmpty()) {
            return bad("version 0 was read", before.readers.get(0));
        }
        for (Map.Entry<Long, Span> entry : spans.tailMap(0L, false).entrySet()) {
            Span span = entry.getValue();
            if (span.write == null) {
                span.write = writerOf(span, before, version);
                if (span.write == null) {
                    return bad("nobody wrote version " + entry.getKey(), span.readers.get(0));
                }
            }
            if (!fits(span.write, before, version)) {
                return bad("the write found version " + version + " and should not have succeeded", span.write);
            }
            span.value = valueAfter(span.write, before);
            for (Operation reader : span.readers) {
                if (!saw(reader, span.value)) {
                    return bad(DIFFERENT, span.write, reader);
                }
            }
            // Release the previous value; otherwise memory use is quadratic in the length of a value that is built by
            // appends.
            before.value = null;
            before = span;
            version = entry.getKey();
        }
        return Verdict.OK;
    }

    /**
     * Checks that the responses for each version agree with each other and with its write. These violations hold
     * regardless of the indeterminate writes.
     */
    private Verdict compare() {
        for (Span span : spans.values()) {
            String value =
                    span.write == null || span.write.kind() == Operation.Kind.APPEND ? null : span.write.argument();
            Operation first = value == null ? null : span.write;
            for (Operation reader : span.readers) {
                boolean found = span.write == null
                        || span.write.kind() != Operation.Kind.DELETE
                                && (reader.value() == null || reader.value().endsWith(span.write.argument()));
                if (!found || !saw(reader, value == null ? reader.value() : value)) {
                    return first == null ? bad(DIFFERENT, reader) : bad(DIFFERENT, first, reader);
                }
                if (value == null && reader.value() != null) {
                    value = reader.value();
                    first = reader;
                }
            }
        }
        return Verdict.OK;
    }

    /**
     * Checks that each read of a missing key can be placed before all versions or directly after a delete. This is also
     * sufficient. Place each such read at the first of these positions for which no operation on a later version
     * completed before the read was invoked. Then no two of the reads violate real-time order, because a read that
     * completed before another was invoked never gets a later position.
     */
    private Verdict findMissing() {
        // Maps the earliest start of each period in which the key is missing to the operation whose response is the
        // latest end of that period.
        TreeMap<Long, Operation> absent = new TreeMap<>();
        Operation soonest = null; // The operation that completed first among all those on later versions.
        for (Span span : spans.descendingMap().values()) {
            boolean leavesNone =
                    span.write == null ? span.readers.isEmpty() : span.write.kind() == Operation.Kind.DELETE;
            if (leavesNone && !absent.containsKey(span.earliestNs)) {
                absent.put(span.earliestNs, soonest);
            }
            soonest = sooner(soonest, span.write);
            for (Operation reader : span.readers) {
                soonest = sooner(soonest, reader);
            }
        }
        for (Operation op : missing) {
            Map.Entry<Long, Operation> last = absent.floorEntry(op.endNs());
            if (last == null) {
                return bad("the key was missing before anybody deleted it", op);
            }
            if (last.getValue() != null && last.getValue().endNs() < op.startNs()) {
                return bad("the key does not exist, but nobody deleted it", last.getValue(), op);
            }
        }
        return Verdict.OK;
    }

    private static Operation sooner(Operation one, Operation other) {
        return one == null || other != null && other.endNs() < one.endNs() ? other : one;
    }

    /**
     * Returns whether the response of an operation that observed a version (a get, or a CAS or delete that changed
     * nothing) is consistent with {@code value}.
     */
    private static boolean saw(Operation reader, String value) {
        return switch (reader.kind()) {
            case GET -> value != null && value.equals(reader.value());
            case CAS ->
                reader.expectsValue()
                        ? value == null || !value.equals(reader.call().expectedValue())
                        : reader.call().expectedVersion() != reader.version();
            default -> false;
        };
    }

    private static boolean fits(Operation write, Span before, long version) {
        return switch (write.kind()) {
            case PUT, APPEND -> true;
            case DELETE -> before.value != null;
            case CAS ->
                write.expectsValue()
                        ? write.call().expectedValue().equals(before.value)
                        : write.call().expectedVersion() == (before.value == null ? 0 : version);
            case GET -> false;
        };
    }

    private static String valueAfter(Operation write, Span before) {
        return switch (write.kind()) {
            case DELETE -> null;
            case APPEND -> before.value == null ? write.argument() : before.value + write.argument();
            default -> write.argument();
        };
    }

    /**
     * Returns the only indeterminate write that can have produced the value read at a version, or null if there is none
     * or more than one.
     */
    private Operation writerOf(Span span, Span before, long version) {
        String seen = null;
        for (Operation reader : span.readers) {
            seen = reader.kind() == Operation.Kind.GET ? reader.value() : seen;
        }
        Operation only = null;
        for (Operation write : unknown) {
            if (seen != null && fits(write, before, version) && seen.equals(valueAfter(write, before))) {
                if (only != null) {
                    return null;
                }
                only = write;
            }
        }
        unknown.remove(only);
        return only;
    }

    /**
     * Assigns each write the earliest linearization point that the version order allows, and checks that no operation
     * completed before its earliest point.
     *
     * @param includeInferredWrites whether to include the indeterminate writes that were matched to a version
     */
    private Verdict time(boolean guesses) {
        long lowNs = Long.MIN_VALUE;
        Operation cause = null;
        for (Span span : spans.values()) {
            if (span.write != null && (guesses || span.write.done())) {
                if (span.write.startNs() > lowNs) {
                    lowNs = span.write.startNs();
                    cause = span.write;
                }
                if (span.write.done() && span.write.endNs() < lowNs) {
                    return bad("the later version was written before the earlier one was requested", cause, span.write);
                }
            }
            span.earliestNs = lowNs;
            Operation last = null;
            for (Operation reader : span.readers) {
                if (reader.endNs() < lowNs) {
                    return bad("the version was read before it could exist", cause, reader);
                }
                last = last == null || reader.startNs() > last.startNs() ? reader : last;
            }
            if (last != null && last.startNs() > lowNs) {
                lowNs = last.startNs();
                cause = last;
            }
        }
        return Verdict.OK;
    }

    private Verdict bad(String reason, Operation... operations) {
        List<Operation> shown = List.of(operations);
        return Verdict.violated(key, reason + ": " + shown.get(shown.size() - 1), shown);
    }
}
