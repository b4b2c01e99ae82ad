package kvctl.check;

import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;

/**
 * A brute-force linearizability checker that serves as a test oracle for small histories. It tries every order that
 * respects real time, and may leave out operations with an unknown outcome. It shares no code with the real checkers:
 * its register always has one concrete value and version, and if a write's version was not reported, it tries every
 * version that could affect the result.
 */
final class BruteForceChecker {
    private record State(int linearized, String value, long version) {}

    private final List<Operation> operations;
    private final Set<State> deadEnds = new HashSet<>();

    /** All versions that a response reported or a CAS expected. */
    private final TreeSet<Long> mentionedVersions = new TreeSet<>();

    private BruteForceChecker(List<Operation> operations) {
        this.operations = operations;
        for (Operation op : operations) {
            mentionedVersions.add(op.version());
            mentionedVersions.add(op.call().expectedVersion());
        }
    }

    /**
     * Returns whether the operations of one key are linearizable.
     *
     * @param operations at most about ten operations, excluding failed operations and reads with an unknown outcome
     */
    static boolean isLinearizable(List<Operation> operations) {
        return new BruteForceChecker(operations).isLinearizableFrom(new State(0, null, 0));
    }

    private boolean isLinearizableFrom(State state) {
        if (deadEnds.contains(state)) {
            return false;
        }
        boolean allDone = true;
        for (int i = 0; i < operations.size(); i++) {
            if ((state.linearized & 1 << i) != 0) {
                continue;
            }
            allDone &= operations.get(i).outcome() != Operation.Outcome.DONE;
            if (canBeLinearizedNext(i, state.linearized) && isLinearizableWithNextOperation(i, state)) {
                return true;
            }
        }
        if (!allDone) {
            deadEnds.add(state);
        }
        return allDone;
    }

    private boolean canBeLinearizedNext(int next, int linearized) {
        for (int i = 0; i < operations.size(); i++) {
            Operation other = operations.get(i);
            boolean isRemaining = (linearized & 1 << i) == 0 && other.outcome() == Operation.Outcome.DONE;
            if (isRemaining && other.endNs() < operations.get(next).startNs()) {
                return false;
            }
        }
        return true;
    }

    private boolean isLinearizableWithNextOperation(int next, State state) {
        Operation op = operations.get(next);
        int linearized = state.linearized | 1 << next;
        long currentVersion = state.value == null ? 0 : state.version;
        boolean hasVersion = op.version() != Operation.NOT_TOLD;
        boolean completed = op.outcome() == Operation.Outcome.DONE;
        boolean effective = changesRegister(op, state.value, currentVersion);
        if (completed && effective != op.effective()) {
            return false;
        }
        if (!effective) {
            boolean same = op.kind() != Operation.Kind.GET || Objects.equals(op.value(), state.value);
            return (!completed || same && (!hasVersion || op.version() == currentVersion))
                    && isLinearizableFrom(new State(linearized, state.value, state.version));
        }
        String value = switch (op.kind()) {
            case APPEND -> state.value == null ? op.argument() : state.value + op.argument();
            case DELETE -> null;
            default -> op.argument();
        };
        Set<Long> versions = completed && hasVersion ? Set.of(op.version()) : candidateVersionsAfter(state.version);
        return versions.stream()
                .anyMatch(version ->
                        version > state.version && isLinearizableFrom(new State(linearized, value, version)));
    }

    private static boolean changesRegister(Operation op, String value, long currentVersion) {
        return switch (op.kind()) {
            case GET -> false;
            case PUT, APPEND -> true;
            case DELETE -> value != null;
            case CAS ->
                op.call().expectedValue() != null
                        ? op.call().expectedValue().equals(value)
                        : op.call().expectedVersion() == currentVersion;
        };
    }

    private Set<Long> candidateVersionsAfter(long version) {
        TreeSet<Long> versions = new TreeSet<>(mentionedVersions.tailSet(version + 1));
        long unmentioned = version + 1;
        while (mentionedVersions.contains(unmentioned)) {
            unmentioned++;
        }
        versions.add(unmentioned);
        return versions;
    }
}
