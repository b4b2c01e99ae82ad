package kvctl.check;

import java.util.List;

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
record Register(Known known, String value, long version, boolean exact) {
    static final Register INITIAL = new Register(Known.ALL, null, 0, true);

    /**
     * The unconstrained register state, used at the start of a window of operations whose preceding state is unknown.
     * Its version may be 0.
     */
    static final Register ANYTHING = new Register(Known.NOTHING, null, -1, false);

    /** How much the model knows about the register's value. */
    enum Known {
        /** The entire value is known. */
        ALL,
        /** The key is known to exist, but only a suffix of its value is known. */
        END,
        /** Nothing is known, not even whether the key exists. */
        NOTHING
    }

    /**
     * Returns the possible register states after applying an operation in this state. An empty list means that the
     * operation cannot be linearized here.
     */
    List<Register> step(Operation op) {
        return switch (op.kind()) {
            case GET -> read(op);
            case PUT -> written(Known.ALL, op.argument(), op);
            case APPEND -> append(op);
            case DELETE -> delete(op);
            case CAS -> op.done() ? cas(op) : unknownCas(op);
        };
    }

    private List<Register> read(Operation op) {
        if (op.value() == null) {
            return op.version() <= 0 ? missing() : List.of();
        }
        return having(op.value(), op.version());
    }

    private List<Register> append(Operation op) {
        if (known == Known.NOTHING) {
            return written(Known.END, op.argument(), op);
        }
        return written(known, value == null ? op.argument() : value + op.argument(), op);
    }

    private List<Register> delete(Operation op) {
        if (!op.done()) {
            List<Register> nothingDone = missing();
            return nothingDone.isEmpty() ? written(Known.ALL, null, op) : nothingDone;
        }
        if (op.effective()) {
            return surelyMissing() ? List.of() : written(Known.ALL, null, op);
        }
        return op.version() <= 0 ? missing() : List.of();
    }

    private List<Register> cas(Operation op) {
        if (op.effective()) {
            return expected(op).isEmpty() ? List.of() : expected(op).get(0).written(Known.ALL, op.argument(), op);
        }
        if (op.version() == 0) {
            return op.expectsValue() || op.call().expectedVersion() != 0 ? missing() : List.of();
        }
        if (surelyExpected(op)
                || !op.expectsValue() && op.version() == op.call().expectedVersion()) {
            return List.of();
        }
        return op.version() == Operation.NOT_TOLD ? List.of(this) : existing(op.version());
    }

    private List<Register> unknownCas(Operation op) {
        // An indeterminate CAS that changed nothing can simply be left out of the linearization.
        List<Register> matching = expected(op);
        return matching.isEmpty() ? List.of() : matching.get(0).written(Known.ALL, op.argument(), op);
    }

    /**
     * Returns this state, refined by the assumption that the condition of a CAS holds, or an empty list if it cannot
     * hold.
     */
    private List<Register> expected(Operation op) {
        if (op.expectsValue()) {
            return having(op.call().expectedValue(), Operation.NOT_TOLD);
        }
        long version = op.call().expectedVersion();
        return version == 0 ? missing() : existing(version);
    }

    private boolean surelyExpected(Operation op) {
        return !expected(op).isEmpty() && known == Known.ALL && (op.expectsValue() || value == null || exact);
    }

    private boolean surelyMissing() {
        return known == Known.ALL && value == null;
    }

    /**
     * Returns this state, refined by the assumption that the key does not exist, or an empty list if the key must
     * exist.
     */
    private List<Register> missing() {
        if (known == Known.NOTHING) {
            return List.of(new Register(Known.ALL, null, version, exact));
        }
        return surelyMissing() ? List.of(this) : List.of();
    }

    /**
     * Returns this state, refined by the assumption that the key has the given value and version, or an empty list if
     * that is impossible.
     */
    private List<Register> having(String seen, long told) {
        return switch (known) {
            case ALL -> seen.equals(value) ? at(told) : List.of();
            case END -> seen.endsWith(value) ? new Register(Known.ALL, seen, version, exact).at(told) : List.of();
            case NOTHING -> new Register(Known.ALL, seen, version, exact).at(told);
        };
    }

    /**
     * Returns this state, refined by the assumption that the key exists with the given version, or an empty list if
     * that is impossible.
     */
    private List<Register> existing(long told) {
        if (known == Known.NOTHING) {
            return new Register(Known.END, "", version, exact).at(told);
        }
        return value == null ? List.of() : at(told);
    }

    /**
     * Returns this state, refined by the assumption that the key has the reported version, or an empty list if that is
     * impossible.
     */
    private List<Register> at(long told) {
        if (told == Operation.NOT_TOLD) {
            return List.of(this);
        }
        if (exact) {
            return told == version ? List.of(this) : List.of();
        }
        return told > version ? List.of(new Register(known, value, told, true)) : List.of();
    }

    private List<Register> written(Known newKnown, String newValue, Operation op) {
        long atLeast = exact ? version : version + 1;
        if (!op.done() || op.version() == Operation.NOT_TOLD) {
            return List.of(new Register(newKnown, newValue, atLeast, false));
        }
        return op.version() > atLeast ? List.of(new Register(newKnown, newValue, op.version(), true)) : List.of();
    }
}
