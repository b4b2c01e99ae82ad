package kvctl.check;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The sequential model of one key: a register with a value and a version. Every write that takes effect increases the
 * version, and a deleted key retains the version of its deletion.
 *
 * @param known how much of the value is known
 * @param value the value or its known suffix; null if the key does not exist
 * @param version the version of the last write that took effect or, if not {@code exact}, an exclusive lower bound on
 *     it
 * @param exact false after a write whose version was not reported
 */
record RegisterModel(ValueCertainty known, @Nullable String value, long version, boolean exact) {
    static final RegisterModel INITIAL = new RegisterModel(ValueCertainty.ALL, null, 0, true);

    /**
     * The unconstrained register state, used at the start of a window of operations whose preceding state is unknown.
     * Its version may be 0.
     */
    static final RegisterModel UNCONSTRAINED = new RegisterModel(ValueCertainty.NOTHING, null, -1, false);

    /** How much the model knows about the register's value. */
    enum ValueCertainty {
        /** The key's entire value is known, rather than only a suffix. */
        ALL,
        /** The key is known to exist, but only a suffix of its value is known. */
        SUFFIX,
        /** Nothing is known about the key's value, not even whether the key exists. */
        NOTHING
    }

    /**
     * Returns the possible register states after applying an operation in this state. An empty list means that the
     * operation cannot be linearized here.
     */
    List<RegisterModel> nextStates(Operation op) {
        return switch (op.kind()) {
            case GET -> applyRead(op);
            case PUT -> applyWrite(ValueCertainty.ALL, op.argument(), op);
            case APPEND -> applyAppend(op);
            case DELETE -> applyDelete(op);
            case CAS -> op.hasCompletedWithResult() ? applyCas(op) : applyIndeterminateCas(op);
        };
    }

    private List<RegisterModel> applyRead(Operation op) {
        if (op.value() == null) {
            return op.version() <= 0 ? constrainToMissingKey() : List.of();
        }
        return constrainToValue(op.value(), op.version());
    }

    private List<RegisterModel> applyAppend(Operation op) {
        if (known == ValueCertainty.NOTHING) {
            return applyWrite(ValueCertainty.SUFFIX, op.argument(), op);
        }
        return applyWrite(known, value == null ? op.argument() : value + op.argument(), op);
    }

    private List<RegisterModel> applyDelete(Operation op) {
        if (!op.hasCompletedWithResult()) {
            List<RegisterModel> ifMissing = constrainToMissingKey();
            return ifMissing.isEmpty() ? applyWrite(ValueCertainty.ALL, null, op) : ifMissing;
        }
        if (op.effective()) {
            return isDefinitelyMissing() ? List.of() : applyWrite(ValueCertainty.ALL, null, op);
        }
        return op.version() <= 0 ? constrainToMissingKey() : List.of();
    }

    private List<RegisterModel> applyCas(Operation op) {
        if (op.effective()) {
            return constrainToCasCondition(op).isEmpty()
                    ? List.of()
                    : constrainToCasCondition(op).get(0).applyWrite(ValueCertainty.ALL, op.argument(), op);
        }
        if (op.version() == 0) {
            return op.isValueBasedCas() || op.call().expectedVersion() != 0 ? constrainToMissingKey() : List.of();
        }
        if (casDefinitelyMatches(op)
                || !op.isValueBasedCas() && op.version() == op.call().expectedVersion()) {
            return List.of();
        }
        return op.version() == Operation.NOT_TOLD ? List.of(this) : constrainToExistingKey(op.version());
    }

    private List<RegisterModel> applyIndeterminateCas(Operation op) {
        // An indeterminate CAS that changed nothing can simply be left out of the linearization.
        List<RegisterModel> matching = constrainToCasCondition(op);
        return matching.isEmpty() ? List.of() : matching.get(0).applyWrite(ValueCertainty.ALL, op.argument(), op);
    }

    /**
     * Returns this state, refined by the assumption that the condition of a CAS holds, or an empty list if it cannot
     * hold.
     */
    private List<RegisterModel> constrainToCasCondition(Operation op) {
        if (op.isValueBasedCas()) {
            return constrainToValue(op.call().expectedValue(), Operation.NOT_TOLD);
        }
        long version = op.call().expectedVersion();
        return version == 0 ? constrainToMissingKey() : constrainToExistingKey(version);
    }

    private boolean casDefinitelyMatches(Operation op) {
        return !constrainToCasCondition(op).isEmpty()
                && known == ValueCertainty.ALL
                && (op.isValueBasedCas() || value == null || exact);
    }

    private boolean isDefinitelyMissing() {
        return known == ValueCertainty.ALL && value == null;
    }

    /**
     * Returns this state, refined by the assumption that the key does not exist, or an empty list if the key must
     * exist.
     */
    private List<RegisterModel> constrainToMissingKey() {
        if (known == ValueCertainty.NOTHING) {
            return List.of(new RegisterModel(ValueCertainty.ALL, null, version, exact));
        }
        return isDefinitelyMissing() ? List.of(this) : List.of();
    }

    /**
     * Returns this state, refined by the assumption that the key has the given value and version, or an empty list if
     * that is impossible.
     */
    private List<RegisterModel> constrainToValue(String observedValue, long reportedVersion) {
        return switch (known) {
            case ALL -> observedValue.equals(value) ? constrainToVersion(reportedVersion) : List.of();
            case SUFFIX ->
                observedValue.endsWith(value)
                        ? new RegisterModel(ValueCertainty.ALL, observedValue, version, exact)
                                .constrainToVersion(reportedVersion)
                        : List.of();
            case NOTHING ->
                new RegisterModel(ValueCertainty.ALL, observedValue, version, exact)
                        .constrainToVersion(reportedVersion);
        };
    }

    /**
     * Returns this state, refined by the assumption that the key exists with the given version, or an empty list if
     * that is impossible.
     */
    private List<RegisterModel> constrainToExistingKey(long reportedVersion) {
        if (known == ValueCertainty.NOTHING) {
            return new RegisterModel(ValueCertainty.SUFFIX, "", version, exact).constrainToVersion(reportedVersion);
        }
        return value == null ? List.of() : constrainToVersion(reportedVersion);
    }

    /**
     * Returns this state, refined by the assumption that the key has the reported version, or an empty list if that is
     * impossible.
     */
    private List<RegisterModel> constrainToVersion(long reportedVersion) {
        if (reportedVersion == Operation.NOT_TOLD) {
            return List.of(this);
        }
        if (exact) {
            return reportedVersion == version ? List.of(this) : List.of();
        }
        return reportedVersion > version ? List.of(new RegisterModel(known, value, reportedVersion, true)) : List.of();
    }

    private List<RegisterModel> applyWrite(ValueCertainty newKnown, @Nullable String newValue, Operation op) {
        long lowerBound = exact ? version : version + 1;
        if (!op.hasCompletedWithResult() || op.version() == Operation.NOT_TOLD) {
            return List.of(new RegisterModel(newKnown, newValue, lowerBound, false));
        }
        return op.version() > lowerBound
                ? List.of(new RegisterModel(newKnown, newValue, op.version(), true))
                : List.of();
    }
}
