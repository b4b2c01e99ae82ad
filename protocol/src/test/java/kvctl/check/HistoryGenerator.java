package kvctl.check;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;

/**
 * Generates random histories from a seed: linearizable ones, produced by running a register model, and mutations of
 * them.
 */
final class HistoryGenerator {
    /** The metadata that generated responses carry in addition to the value. */
    enum ResponseMetadata {
        /** Responses carry versions and Raft log positions, as kvctl's own do. */
        ALL,
        /** Responses carry versions but no log positions. */
        VERSIONS,
        /** Responses carry no metadata, and CAS operations expect a version. */
        PLAIN,
        /** Responses carry no metadata, and CAS operations expect a value, as in Jepsen's register. */
        FOREIGN
    }

    private final SplittableRandom random;
    private final int valueCount;
    private final ResponseMetadata metadata;

    /**
     * Creates a history generator.
     *
     * @param valueCount the number of distinct values to write, so that a small number makes values repeat; 0 makes
     *     every value unique
     */
    HistoryGenerator(long seed, int valueCount, ResponseMetadata metadata) {
        this.random = new SplittableRandom(seed);
        this.valueCount = valueCount;
        this.metadata = metadata;
    }

    /** Generates a history that is linearizable by construction: the operations take effect in order, 100 ns apart. */
    List<Operation> generateLinearizable(String key, int count, int spreadNs, int unknownPercent) {
        List<Operation> history = new ArrayList<>();
        String value = null;
        long version = 0;
        for (int i = 0; i < count; i++) {
            long nowNs = 1_000_000 + i * 100L;
            long startNs = nowNs - random.nextInt(spreadNs);
            long endNs = nowNs + random.nextInt(spreadNs);
            long currentVersion = value == null ? 0 : version;
            Call call = randomCall(i, key, currentVersion, value, startNs);
            boolean isIndeterminate = random.nextInt(100) < unknownPercent;
            boolean effective =
                    (!isIndeterminate || random.nextBoolean()) && changesRegister(call, value, currentVersion);
            if (effective) {
                version += 1 + random.nextInt(3);
                value = switch (call.kind()) {
                    case APPEND -> (value == null ? "" : value) + call.argument();
                    case DELETE -> null;
                    default -> call.argument();
                };
            }
            boolean versions = metadata == ResponseMetadata.ALL || metadata == ResponseMetadata.VERSIONS;
            long reportedVersion = !versions ? Operation.NOT_TOLD : effective ? version : value == null ? 0 : version;
            Operation op = isIndeterminate
                    ? call.unknown()
                    : call.kind() == Operation.Kind.GET
                            ? call.read(endNs, value, reportedVersion)
                            : effective ? call.written(endNs, reportedVersion) : call.unchanged(endNs, reportedVersion);
            boolean hasLogEntry = call.kind() != Operation.Kind.GET;
            history.add(
                    isIndeterminate || metadata != ResponseMetadata.ALL
                            ? op
                            : op.at(1, hasLogEntry ? 2 * i + 2 : 2 * i + 1));
        }
        return history;
    }

    private Call randomCall(int process, String key, long currentVersion, String value, long startNs) {
        String argument = nextValueToWrite(process);
        return switch (random.nextInt(5)) {
            case 0 -> Call.get(process, key, startNs);
            case 1 -> Call.put(process, key, argument, startNs);
            case 2 -> Call.append(process, key, argument, startNs);
            case 3 -> Call.delete(process, key, startNs);
            default -> {
                boolean shouldMatch = random.nextBoolean();
                if (metadata == ResponseMetadata.FOREIGN && value != null) {
                    String expected = shouldMatch ? value : nextValueToWrite(random.nextInt(process + 1));
                    yield Call.casValue(process, key, expected, argument, startNs);
                }
                yield Call.cas(process, key, shouldMatch ? currentVersion : random.nextInt(4), argument, startNs);
            }
        };
    }

    private static boolean changesRegister(Call call, String value, long currentVersion) {
        return switch (call.kind()) {
            case GET -> false;
            case PUT, APPEND -> true;
            case DELETE -> value != null;
            case CAS ->
                call.expectedValue() != null
                        ? call.expectedValue().equals(value)
                        : call.expectedVersion() == currentVersion;
        };
    }

    /**
     * Returns a copy of the history with one response changed or the times of two operations swapped. The result may
     * still be linearizable.
     */
    List<Operation> mutateHistory(List<Operation> history) {
        List<Operation> copy = new ArrayList<>(history);
        int i = random.nextInt(copy.size());
        Operation op = copy.get(i);
        if (random.nextBoolean()) {
            int j = random.nextInt(copy.size());
            Operation other = copy.get(j);
            if (op.hasCompletedWithResult() == other.hasCompletedWithResult()) {
                copy.set(i, copyWithTimestampsOf(op, other));
                copy.set(j, copyWithTimestampsOf(other, op));
            }
        } else if (op.hasCompletedWithResult()) {
            boolean hasVersion = op.version() != Operation.NOT_TOLD;
            String value = op.value() == null ? null : nextValueToWrite(random.nextInt(copy.size()));
            long version = hasVersion ? Math.max(0, op.version() + random.nextInt(3) - 1) : op.version();
            copy.set(i, copyWithCallAndResponse(op.call(), op.endNs(), op, value, version));
        }
        return copy;
    }

    private static Operation copyWithTimestampsOf(Operation op, Operation times) {
        Call call = op.call();
        Call moved = new Call(
                call.process(),
                call.kind(),
                call.key(),
                call.argument(),
                call.expectedVersion(),
                call.expectedValue(),
                times.startNs());
        return copyWithCallAndResponse(moved, times.endNs(), op, op.value(), op.version());
    }

    private static Operation copyWithCallAndResponse(Call call, long endNs, Operation op, String value, long version) {
        return new Operation(call, endNs, op.outcome(), value, version, op.effective(), op.groupId(), op.index());
    }

    private String nextValueToWrite(int i) {
        return valueCount == 0 ? "<" + i + ">" : String.valueOf((char) ('a' + random.nextInt(valueCount)));
    }
}
