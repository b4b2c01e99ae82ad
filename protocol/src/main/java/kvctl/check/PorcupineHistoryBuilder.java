package kvctl.check;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/**
 * Builds a history from operations that Go tests recorded for the Porcupine checker. Each has the fields
 * {@code ClientId}, {@code Input}, {@code Call}, {@code Output} and {@code Return}, with the inputs and outputs of the
 * key-value labs in MIT's distributed systems course. {@code Op} is 0 for get, 1 for put and 2 for append, or the name
 * of the operation.
 *
 * <p>If inputs have a {@code Version}, a put is conditional on that version. If they do not, a missing key reads as an
 * empty string, unless some response reports {@code ErrNoKey}. Field names are case-insensitive.
 */
final class PorcupineHistoryBuilder {
    private static final Set<String> INPUT_FIELDS = Set.of("op", "key", "value", "version");
    private static final Set<String> OUTPUT_FIELDS = Set.of("value", "version", "err");
    private static final List<Operation.Kind> KINDS_BY_OP_CODE =
            List.of(Operation.Kind.GET, Operation.Kind.PUT, Operation.Kind.APPEND);

    private final List<Operation> operations = new ArrayList<>();
    private boolean readsEmpty;
    private boolean readsMissing;

    static boolean hasPorcupineFields(Set<String> names) {
        return names.stream()
                .map(PorcupineHistoryBuilder::normalizeFieldName)
                .toList()
                .containsAll(List.of("input", "call", "return"));
    }

    boolean isEmpty() {
        return operations.isEmpty();
    }

    HistoryFormat.Reading build() {
        return new HistoryFormat.Reading(
                new History(List.copyOf(operations), readsEmpty && !readsMissing ? "" : null), null);
    }

    /**
     * Parses one Porcupine operation and adds it to the history.
     *
     * @param fields the fields of the operation, keyed by their Go names
     */
    void addOperation(Map<?, ?> fields, int line, int column, int source) throws HistoryFormatException {
        HistoryEvent operation = HistoryEvent.fromFields(normalizeFieldNames(fields), line, column, source);
        HistoryEvent input = parseInputOrOutputStruct(operation, "input", INPUT_FIELDS);
        Operation.Kind kind = parseOperationKind(input);
        String key =
                input.hasField("key") ? input.toScalarString(input.getField("key")) : EventHistoryBuilder.DEFAULT_KEY;
        String value = input.toScalarString(input.getField("value"));
        long startNs = requireLong(operation, "call");
        Call call =
                Call.get(operation.hasField("clientid") ? (int) requireLong(operation, "clientid") : 0, key, startNs);
        if (kind != Operation.Kind.GET) {
            if (value == null || value.isEmpty() && kind == Operation.Kind.APPEND) {
                throw input.createFormatException("its Input has no Value to write");
            }
            call = kind == Operation.Kind.PUT && input.hasField("version")
                    ? Call.cas(call.process(), key, requireLong(input, "version"), value, startNs)
                    : new Call(call.process(), kind, key, value, Operation.NOT_TOLD, null, startNs);
        }
        long endNs = requireLong(operation, "return");
        // A return time of 0 is Go's zero value for a field that was never set.
        boolean isPending = endNs == Operation.OPEN || endNs == 0 && startNs > 0;
        if (!isPending && endNs < startNs) {
            throw operation.createFormatException("the operation returns before it is called");
        }
        if (isPending && operation.getField("output") == null) {
            // The operation never returned, so there is no output to parse.
            operations.add(call.unknown());
            return;
        }
        HistoryEvent output = parseInputOrOutputStruct(operation, "output", OUTPUT_FIELDS);
        operations.add(isPending ? call.unknown() : parseCompletion(call, endNs, output));
    }

    private Operation parseCompletion(Call call, long endNs, HistoryEvent output) throws HistoryFormatException {
        String error =
                output.getField("err") == null ? "" : output.getField("err").toString();
        boolean isOk = error.isEmpty() || error.equals("OK");
        boolean isMissing = error.equals("ErrNoKey");
        boolean isCas = call.kind() == Operation.Kind.CAS;
        if (call.kind() == Operation.Kind.GET && (isOk || isMissing)) {
            String value = output.getField("value") == null ? "" : output.toScalarString(output.getField("value"));
            long version =
                    output.getField("version") instanceof Long reported && reported > 0 ? reported : Operation.NOT_TOLD;
            readsMissing |= isMissing;
            readsEmpty |= isOk && value.isEmpty() && version == Operation.NOT_TOLD;
            return isMissing ? call.read(endNs, null, Operation.NOT_TOLD) : call.read(endNs, value, version);
        } else if (isOk) {
            return call.written(endNs, isCas ? call.expectedVersion() + 1 : Operation.NOT_TOLD);
        }
        return isCas && (isMissing || error.equals("ErrVersion"))
                ? call.unchanged(endNs, isMissing ? 0 : Operation.NOT_TOLD)
                : call.unknown();
    }

    private static Operation.Kind parseOperationKind(HistoryEvent input) throws HistoryFormatException {
        Object op = input.getField("op");
        Operation.Kind kind = op instanceof Long number && number >= 0 && number < KINDS_BY_OP_CODE.size()
                ? KINDS_BY_OP_CODE.get(number.intValue())
                : EventHistoryBuilder.parseOperationKind(HistoryEvent.normalizeKeyword(String.valueOf(op)));
        if (kind == null || !KINDS_BY_OP_CODE.contains(kind)) {
            throw input.createFormatException("the Op of its Input must be 0 or get, 1 or put, 2 or append, not " + op);
        }
        return kind;
    }

    private static HistoryEvent parseInputOrOutputStruct(HistoryEvent operation, String name, Set<String> allowedFields)
            throws HistoryFormatException {
        Map<String, Object> struct =
                operation.getField(name) instanceof Map<?, ?> map ? normalizeFieldNames(map) : Map.of("", "");
        boolean isSupported = allowedFields.containsAll(struct.keySet())
                && struct.values().stream().noneMatch(value -> value instanceof Map || value instanceof List);
        if (!isSupported || struct.isEmpty() && name.equals("input")) {
            throw operation.createFormatException("its " + name
                    + " can't be read: expected Input {Op, Key, Value, Version} and Output {Value, Version,"
                    + " Err}; Go writes a field to JSON only if its name begins with a capital letter");
        }
        return HistoryEvent.fromFields(struct, operation.line(), operation.column(), operation.source());
    }

    private static Map<String, Object> normalizeFieldNames(Map<?, ?> fields) {
        Map<String, Object> normalized = new HashMap<>();
        fields.forEach((name, value) -> normalized.put(
                normalizeFieldName(name.toString()), value instanceof JsonReader.Field field ? field.value() : value));
        return normalized;
    }

    private static String normalizeFieldName(String name) {
        return name.toLowerCase(Locale.ROOT).replace("_", "");
    }

    private static long requireLong(HistoryEvent struct, String name) throws HistoryFormatException {
        if (struct.getField(name) instanceof Long number) {
            return number;
        }
        throw struct.createFormatException("its " + name + " must be a whole number");
    }
}
