package kvctl.check;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/**
 * One get or transaction in a history, with its outcome as the client observed it. Keys and values are bytes
 * represented as ISO-8859-1 strings.
 *
 * <p>An instance is thread-safe as long as its transaction's arrays are not modified.
 *
 * @param process the id of the logical client that invoked the operation
 * @param key the key of a get, or null for a transaction
 * @param txn the transaction, or null for a get
 * @param startNs the invocation time, in nanoseconds on the history's clock
 * @param endNs the time of the response, or {@link Operation#OPEN} if the outcome is unknown
 * @param answer the outcome and the data of the response
 */
public record TxnOperation(
        int process, @Nullable String key, @Nullable Txn txn, long startNs, long endNs, Answer answer) {
    /** The possible outcomes of a get or transaction. */
    public enum Outcome {
        /** A get completed and returned a result. */
        READ,
        /** All conditions of the transaction held, and its writes took effect. */
        COMMITTED,
        /** A condition of the transaction did not hold. */
        UNMET,
        /**
         * The transaction was rejected: its conditions held, but an increment was impossible because the value is not
         * an integer or the sum overflows.
         */
        REFUSED,
        /** The operation had no effect and reveals nothing about the keys. */
        FAILED,
        /** The operation may have taken effect, or may still do so. */
        UNKNOWN
    }

    /**
     * The response to a get or transaction.
     *
     * @param value the value that a get returned, or null if the key did not exist
     * @param version the version of the key that was read or whose condition failed, or the version that a commit
     *     reported
     * @param number for a get, the remaining TTL in milliseconds (0 if the key has no TTL); for a commit, the result of
     *     its last increment; otherwise the zero-based index of the condition that failed
     */
    public record Answer(Outcome outcome, @Nullable String value, long version, long number) {
        /** Returns a response that carries only an outcome. */
        public static Answer of(Outcome outcome) {
            return new Answer(outcome, null, 0, 0);
        }
    }

    /** Returns how the operation ended, which is {@link Outcome#UNKNOWN} if no response arrived. */
    public Outcome outcome() {
        return answer.outcome();
    }

    /** Returns the keys that the operation refers to. The list may contain duplicates. */
    public List<String> keys() {
        return txn == null
                ? List.of(key)
                : txn.keys().stream().map(TxnOperation::text).toList();
    }

    /** Returns the hash tag (<code>{tag}</code>) that the operation's keys share. */
    public String tag() {
        return tagOf(txn == null ? key : text(txn.firstKey()));
    }

    /** Returns the hash tag (<code>{tag}</code>) of a key, including the braces, or the key itself if it has no tag. */
    public static String tagOf(String key) {
        int open = key.indexOf('{');
        int close = open < 0 ? -1 : key.indexOf('}', open + 1);
        return close > open + 1 ? key.substring(open, close + 1) : key;
    }

    /** Converts bytes to the ISO-8859-1 string that represents them in a history. */
    public static String text(byte[] bytes) {
        return new String(bytes, StandardCharsets.ISO_8859_1);
    }

    static byte[] toLatin1Bytes(String text) {
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    /**
     * Approximates this operation as a single-key get or CAS, with the hash tag (<code>{tag}</code>) of its keys as the
     * key. The result is suitable for statistics and visualization, but not for checking.
     */
    Operation toRegisterOperation() {
        Call call = txn == null
                ? Call.get(process, tag(), startNs)
                : Call.casValue(process, tag(), formatConditions(txn), formatWrites(txn), startNs);
        return switch (outcome()) {
            case READ -> call.read(endNs, answer.value(), answer.version());
            case COMMITTED -> call.written(endNs, answer.version());
            case UNMET, REFUSED -> call.unchanged(endNs, Operation.NOT_TOLD);
            case FAILED -> call.failed(endNs);
            case UNKNOWN -> call.unknown();
        };
    }

    /** Returns the part of a key after its hash tag, which identifies the key where the tag is already known. */
    static String stripHashTag(String key) {
        String tag = tagOf(key);
        return key.substring(key.length() == tag.length() ? 0 : key.indexOf(tag) + tag.length());
    }

    /** Formats a transaction as readable text, with each key shortened to the part after its hash tag. */
    public static String text(Txn txn) {
        return txn.conditions().isEmpty()
                ? formatWrites(txn)
                : "if " + formatConditions(txn) + (txn.writes().isEmpty() ? "" : ": " + formatWrites(txn));
    }

    private static String formatConditions(Txn txn) {
        return txn.conditions().stream().map(TxnOperation::formatCondition).collect(Collectors.joining(", "));
    }

    private static String formatWrites(Txn txn) {
        return txn.writes().stream().map(TxnOperation::formatWrite).collect(Collectors.joining(", "));
    }

    private static String formatCondition(Txn.Condition condition) {
        long number = condition.number();
        return stripHashTag(text(condition.key()))
                + switch (condition.test()) {
                    case VERSION_IS -> number == 0 ? " is missing" : " is v" + number;
                    case VERSION_IS_NOT -> number == 0 ? " exists" : " is not v" + number;
                    case VALUE_IS -> " is \"" + text(condition.value()) + "\"";
                    case VALUE_IS_NOT -> " is not \"" + text(condition.value()) + "\"";
                    case TTL_BELOW -> number == Long.MAX_VALUE ? " has a TTL" : " has under " + number + " ms left";
                    case TTL_ABOVE -> " has over " + number + " ms left";
                    case ABSENT_SINCE -> " is missing since v" + number;
                };
    }

    private static String formatWrite(Txn.Write write) {
        String value = " \"" + text(write.value()) + "\"";
        String ttlText = write.number() == Txn.KEEP_TTL ? " keeping its TTL" : " for " + write.number() + " ms";
        return write.action().name().toLowerCase(Locale.ROOT) + " " + stripHashTag(text(write.key()))
                + switch (write.action()) {
                    case PUT -> write.number() == 0 ? value : value + ttlText;
                    case APPEND, PUBLISH -> value;
                    case DELETE -> "";
                    case INCR -> " by " + write.number();
                    case EXPIRE -> write.number() == 0 ? " never" : " in " + write.number() + " ms";
                };
    }

    private String formatResponse() {
        return switch (outcome()) {
            case READ ->
                answer.value() == null
                        ? "none"
                        : "\"" + answer.value() + "\" v" + answer.version()
                                + (answer.number() == 0 ? "" : ", " + answer.number() + " ms left");
            case COMMITTED -> "v" + answer.version() + (answer.number() == 0 ? "" : ", sum " + answer.number());
            case UNMET ->
                "condition " + (answer.number() + 1) + " fails at "
                        + (answer.version() == 0 ? "a missing key" : "v" + answer.version());
            case REFUSED -> "rejected: not an integer";
            case FAILED -> "failed";
            case UNKNOWN -> "unknown";
        };
    }

    /**
     * Formats the operation for reports, for example {@code p3 if lock is missing: put lock "x" for 300 ms -> v7
     * [120..340]}.
     */
    @Override
    public String toString() {
        String call = txn == null ? "get " + stripHashTag(key) : text(txn);
        return "p" + process + " " + call + " -> " + formatResponse() + " [" + startNs + ".."
                + (endNs == Operation.OPEN ? "" : endNs) + "]";
    }
}
