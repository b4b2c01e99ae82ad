package kvctl.check;

import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import kvctl.check.TxnOperation.Answer;
import kvctl.check.TxnOperation.Outcome;
import kvctl.protocol.Txn;
import kvctl.text.SourceReader;
import kvctl.text.TextDecoder;
import org.jspecify.annotations.Nullable;

/** Reads and writes a {@link TxnHistory} as JSON Lines. Unknown fields are rejected, as in {@link JsonHistoryCodec}. */
final class TxnHistoryJsonCodec {
    static final String HEADER_PREFIX = "{\"txnHistory\":";

    private static final List<String> HEADER_FIELDS = List.of("txnHistory", "fastPercent", "slackMs", "jumps");
    private static final List<String> OPERATION_FIELDS =
            List.of("process", "get", "if", "then", "startNs", "endNs", "outcome", "value", "version", "number");

    private final int line;
    private final int column;
    private final Map<String, JsonReader.Field> fields;

    /** Reads the next JSON object and rejects any field that is not in {@code allowed}. */
    private TxnHistoryJsonCodec(HistoryLexer text, List<String> allowed) throws IOException {
        line = text.line();
        column = text.column();
        fields = new JsonReader(text).readObject();
        for (String name : fields.keySet()) {
            if (!allowed.contains(name)) {
                throw createFormatException(
                        "unknown field '" + name + "'; allowed fields are " + String.join(", ", allowed));
            }
        }
    }

    static TxnHistory read(InputStream in) throws IOException {
        HistoryLexer text = new HistoryLexer(new TextDecoder(in));
        try {
            TxnHistory.Clocks clocks = new TxnHistoryJsonCodec(text, HEADER_FIELDS).parseClockBounds();
            List<TxnOperation> operations = new ArrayList<>();
            while (new JsonReader(text).skipWhitespace() != SourceReader.EOF) {
                operations.add(new TxnHistoryJsonCodec(text, OPERATION_FIELDS).parseOperation());
            }
            return new TxnHistory(operations, clocks);
        } catch (TextDecoder.UnreadableTextException e) {
            throw new HistoryFormatException(e.line(), e.column(), e.getMessage());
        }
    }

    private TxnHistory.Clocks parseClockBounds() throws HistoryFormatException {
        if (requireNonNegativeInt("txnHistory") != 1) {
            throw createFormatException("this history was written by a newer release of kvctl");
        }
        List<TxnHistory.Jump> jumps = new ArrayList<>();
        for (List<?> jump : parseTuples("jumps", List.of(Long.class, Long.class, Long.class))) {
            jumps.add(new TxnHistory.Jump((Long) jump.get(0), (Long) jump.get(1), (Long) jump.get(2)));
        }
        return new TxnHistory.Clocks(requireNonNegativeInt("fastPercent"), requireNonNegativeInt("slackMs"), jumps);
    }

    private TxnOperation parseOperation() throws HistoryFormatException {
        Outcome outcome = parseEnum(Outcome.values(), getTypedField("outcome", String.class, null));
        long startNs = getTypedField("startNs", Long.class, null);
        long endNs = outcome == Outcome.UNKNOWN ? Operation.OPEN : getTypedField("endNs", Long.class, null);
        if (endNs < startNs) {
            throw createFormatException("the operation ends before it starts");
        }
        String key = fields.containsKey("get") ? getTypedField("get", String.class, null) : null;
        Txn txn = key == null ? parseTxn() : null;
        String value = fields.containsKey("value") ? getTypedField("value", String.class, null) : null;
        Answer answer = new Answer(
                outcome, value, getTypedField("version", Long.class, 0L), getTypedField("number", Long.class, 0L));
        boolean isConsistent = switch (outcome) {
            case READ -> txn == null && answer.number() >= 0;
            case COMMITTED, REFUSED -> txn != null;
            case UNMET ->
                txn != null
                        && answer.number() >= 0
                        && answer.number() < txn.conditions().size();
            case FAILED, UNKNOWN -> true;
        };
        if (!isConsistent) {
            throw createFormatException(
                    "the outcome '" + lowerCaseName(outcome) + "' does not fit this operation or its 'number'");
        }
        TxnOperation operation =
                new TxnOperation((int) requireNonNegativeInt("process"), key, txn, startNs, endNs, answer);
        if (operation.keys().stream().map(TxnOperation::tagOf).distinct().count() > 1) {
            throw createFormatException("the keys of a transaction must have the same {tag}");
        }
        return operation;
    }

    private Txn parseTxn() throws HistoryFormatException {
        List<Class<?>> stepTypes = List.of(String.class, String.class, String.class, Long.class);
        List<Txn.Condition> conditions = new ArrayList<>();
        for (List<?> row : parseTuples("if", stepTypes)) {
            Txn.Test test = parseEnum(Txn.Test.values(), row.get(0));
            conditions.add(
                    new Txn.Condition(test, toLatin1Bytes(row.get(1)), (Long) row.get(3), toLatin1Bytes(row.get(2))));
        }
        List<Txn.Write> writes = new ArrayList<>();
        for (List<?> row : parseTuples("then", stepTypes)) {
            Txn.Action action = parseEnum(Txn.Action.values(), row.get(0));
            writes.add(new Txn.Write(action, toLatin1Bytes(row.get(1)), toLatin1Bytes(row.get(2)), (Long) row.get(3)));
        }
        Txn txn = new Txn(conditions, writes);
        if (txn.problem() != null) {
            throw createFormatException(txn.problem());
        }
        return txn;
    }

    private static byte[] toLatin1Bytes(Object text) {
        return TxnOperation.toLatin1Bytes((String) text);
    }

    /**
     * Returns the value of a JSON field that must be an array of arrays whose elements have the given types. A missing
     * field is treated as an empty array.
     */
    private List<List<?>> parseTuples(String name, List<Class<?>> types) throws HistoryFormatException {
        List<List<?>> rows = new ArrayList<>();
        for (Object item : getTypedField(name, List.class, List.of())) {
            List<?> row = item instanceof List<?> list ? list : List.of();
            if (!row.stream()
                    .map(each -> each == null ? null : each.getClass())
                    .toList()
                    .equals(types)) {
                throw createFormatException("each item of '" + name + "' must be an array of "
                        + (types.get(0) == Long.class ? "three integers" : "three strings and an integer"));
            }
            rows.add(row);
        }
        return rows;
    }

    private long requireNonNegativeInt(String name) throws HistoryFormatException {
        long value = getTypedField(name, Long.class, null);
        if (value < 0 || value > Integer.MAX_VALUE) {
            throw createFormatException("'" + name + "' must be a number from 0 to " + Integer.MAX_VALUE);
        }
        return value;
    }

    /**
     * Returns the value of a field after checking its type.
     *
     * @param defaultValue the value to use if the field is absent, or null if the field is required
     */
    private <T> T getTypedField(String name, Class<T> type, @Nullable T defaultValue) throws HistoryFormatException {
        Object value = fields.containsKey(name) ? fields.get(name).value() : defaultValue;
        if (!type.isInstance(value)) {
            String expectedType = type == Long.class ? "an integer" : type == String.class ? "a string" : "an array";
            throw createFormatException(
                    "the field '" + name + "' " + (value == null ? "is missing" : "must be " + expectedType));
        }
        return type.cast(value);
    }

    private <E extends Enum<E>> E parseEnum(E[] values, Object name) throws HistoryFormatException {
        for (E value : values) {
            if (lowerCaseName(value).equals(name)) {
                return value;
            }
        }
        throw createFormatException(
                "'" + name + "' is not one of " + formatArray(List.of(values), TxnHistoryJsonCodec::lowerCaseName));
    }

    private HistoryFormatException createFormatException(String message) {
        return new HistoryFormatException(line, column, message);
    }

    // --- writing ---

    static void write(TxnHistory history, Appendable out) throws IOException {
        TxnHistory.Clocks clocks = history.clocks();
        out.append(HEADER_PREFIX + "1,\"fastPercent\":" + clocks.fastPercent() + ",\"slackMs\":" + clocks.slackMs());
        out.append(",\"jumps\":");
        out.append(formatArray(
                clocks.jumps(), jump -> "[" + jump.fromNs() + "," + jump.toNs() + "," + jump.gainMs() + "]"));
        out.append("}\n");
        for (TxnOperation op : history.operations()) {
            out.append("{\"process\":" + op.process());
            out.append(op.txn() == null ? ",\"get\":" + HistoryLexer.quote(op.key()) : formatTxn(op.txn()));
            out.append(",\"startNs\":" + op.startNs());
            out.append(op.endNs() == Operation.OPEN ? "" : ",\"endNs\":" + op.endNs());
            Answer answer = op.answer();
            out.append(",\"outcome\":" + HistoryLexer.quote(lowerCaseName(answer.outcome())));
            out.append(answer.value() == null ? "" : ",\"value\":" + HistoryLexer.quote(answer.value()));
            out.append(answer.version() == 0 ? "" : ",\"version\":" + answer.version());
            out.append(answer.number() == 0 ? "" : ",\"number\":" + answer.number());
            out.append("}\n");
        }
    }

    private static String formatTxn(Txn txn) {
        return ",\"if\":"
                + formatArray(
                        txn.conditions(),
                        each -> formatConditionOrWrite(each.test(), each.key(), each.value(), each.number()))
                + ",\"then\":"
                + formatArray(
                        txn.writes(),
                        each -> formatConditionOrWrite(each.action(), each.key(), each.value(), each.number()));
    }

    private static String formatConditionOrWrite(Enum<?> kind, byte[] key, byte[] value, long number) {
        return "[" + HistoryLexer.quote(lowerCaseName(kind)) + "," + HistoryLexer.quote(TxnOperation.text(key)) + ","
                + HistoryLexer.quote(TxnOperation.text(value)) + "," + number + "]";
    }

    private static <T> String formatArray(List<T> items, Function<T, String> formatter) {
        return items.stream().map(formatter).collect(Collectors.joining(",", "[", "]"));
    }

    private static String lowerCaseName(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }
}
