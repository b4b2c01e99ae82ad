package kvctl.check;

import org.jspecify.annotations.Nullable;

/**
 * The invocation of an operation: what is known about a request when the client sends it. Once the outcome is known,
 * the instance methods combine it with the invocation into an {@link Operation}.
 *
 * <p>Keys and values are bytes represented as ISO-8859-1 strings. Instances are immutable.
 *
 * @param process the id of the invoking process. A process runs one operation at a time, and must not be reused after
 *     an unknown outcome
 * @param kind the type of the operation
 * @param key the key that the operation reads or writes
 * @param argument the value to write, or null if there is none
 * @param expectedVersion the version that a CAS expects, where 0 means that the key must not exist; {@link
 *     Operation#NOT_TOLD} for a CAS that expects a value and for all other operations
 * @param expectedValue the value that a value-based CAS expects, as in the registers of other systems; otherwise null
 * @param startNs the invocation time, on the recorder's single monotonic clock
 */
public record Call(
        int process,
        Operation.Kind kind,
        String key,
        @Nullable String argument,
        long expectedVersion,
        @Nullable String expectedValue,
        long startNs) {
    /** Creates the invocation of a read of {@code key}, sent by {@code process} at {@code startNs}. */
    public static Call get(int process, String key, long startNs) {
        return createNonCasCall(process, Operation.Kind.GET, key, null, startNs);
    }

    /** Creates the invocation of a write that replaces the value of {@code key} with {@code argument}. */
    public static Call put(int process, String key, String argument, long startNs) {
        return createNonCasCall(process, Operation.Kind.PUT, key, argument, startNs);
    }

    /**
     * Creates the invocation of a write that appends {@code argument} to a key, or creates the key if it is missing.
     */
    public static Call append(int process, String key, String argument, long startNs) {
        return createNonCasCall(process, Operation.Kind.APPEND, key, argument, startNs);
    }

    /** Creates the invocation of an unconditional delete of {@code key}, sent by {@code process} at {@code startNs}. */
    public static Call delete(int process, String key, long startNs) {
        return createNonCasCall(process, Operation.Kind.DELETE, key, null, startNs);
    }

    /**
     * Creates the invocation of a CAS that writes only if the key has {@code expectedVersion}. Version 0 means that the
     * key must not exist.
     */
    public static Call cas(int process, String key, long expectedVersion, String argument, long startNs) {
        return new Call(process, Operation.Kind.CAS, key, argument, expectedVersion, null, startNs);
    }

    /** Creates the invocation of a CAS that writes only if the key holds {@code expectedValue}. */
    public static Call casValue(int process, String key, String expectedValue, String argument, long startNs) {
        return new Call(process, Operation.Kind.CAS, key, argument, Operation.NOT_TOLD, expectedValue, startNs);
    }

    private static Call createNonCasCall(
            int process, Operation.Kind kind, String key, @Nullable String argument, long startNs) {
        return new Call(process, kind, key, argument, Operation.NOT_TOLD, null, startNs);
    }

    /**
     * Completes this invocation as a successful get. A null {@code value} means that the key did not exist.
     *
     * @throws IllegalArgumentException if {@code endNs} is before the invocation time
     */
    public Operation read(long endNs, @Nullable String value, long version) {
        return toCompletedOperation(endNs, value, version, false);
    }

    /**
     * Completes this invocation as a write that took effect and was assigned {@code version}.
     *
     * @throws IllegalArgumentException if {@code endNs} is before the invocation time
     */
    public Operation written(long endNs, long version) {
        return toCompletedOperation(endNs, null, version, true);
    }

    /**
     * Completes this invocation as a CAS or delete that changed nothing because it found {@code version} (0 if the key
     * did not exist).
     *
     * @throws IllegalArgumentException if {@code endNs} is before the invocation time
     */
    public Operation unchanged(long endNs, long version) {
        return toCompletedOperation(endNs, null, version, false);
    }

    /**
     * Completes this invocation as a definite failure: the operation has not taken effect, never will, and reveals
     * nothing about the key.
     */
    public Operation failed(long endNs) {
        return new Operation(
                this,
                endNs,
                Operation.Outcome.FAILED,
                null,
                Operation.NOT_TOLD,
                false,
                Operation.NO_GROUP,
                Operation.NO_INDEX);
    }

    /**
     * Completes this invocation with an unknown outcome: the operation may have taken effect, may do so at any later
     * time, or never.
     */
    public Operation unknown() {
        return completeAsUnknownWithEndTime(Operation.OPEN);
    }

    /**
     * Completes this invocation like {@link #unknown}, for an operation whose effect had been observed by
     * {@code endNs}.
     */
    Operation completeAsUnknownWithEndTime(long endNs) {
        return new Operation(
                this,
                endNs,
                Operation.Outcome.UNKNOWN,
                null,
                Operation.NOT_TOLD,
                false,
                Operation.NO_GROUP,
                Operation.NO_INDEX);
    }

    private Operation toCompletedOperation(long endNs, @Nullable String value, long version, boolean effective) {
        return new Operation(
                this, endNs, Operation.Outcome.DONE, value, version, effective, Operation.NO_GROUP, Operation.NO_INDEX);
    }
}
