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
final class PorcupineHistory {
    private static final Set<String> INPUT = Set.of("op", "key", "value", "version");
    private static final Set<String> OUTPUT = Set.of("value", "version", "err");
    private static final List<Operation.Kind> KINDS =
            List.of(Operation.Kind.GET, Operation.Kind.PUT, Operation.Kind.APPEND);

    private final List<Operation> operations = new ArrayList<>();
    private boolean readsEmpty;
    private boolean readsMissing;

    static boolean isOperation(Set<String> names) {
        return names.stream().map(PorcupineHistory::plain).toList().containsAll(List.of("input", "call", "return"));
    }

    boolean isEmpty() {
        return operations.isEmpty();
    }

    HistoryFormat.Reading reading() {
        return new HistoryFormat.Reading(
                new History(List.copyOf(operations), readsEmpty && !readsMissing ? "" : null), null);
    }

    /**
     * Parses one Porcupine operation and adds it to the history.
     *
     * @param fields the fields of the operation, keyed by their Go names
     */
    void add(Map<?, ?> fields, int line, int column, int source) throws HistoryFormatException {
        Event operation = Event.of(plain(fields), line, column, source);
        Event input = part(operation, "input", INPUT);
        Operation.Kind kind = kind(input);
        String key = input.has("key") ? input.scalar(input.get("key")) : EventHistory.ONE_REGISTER;
        String value = input.scalar(input.get("value"));
        long startNs = number(operation, "call");
        Call call = Call.get(operation.has("clientid") ? (int) number(operation, "clientid") : 0, key, startNs);
        if (kind != Operation.Kind.GET) {
            if (value == null || value.isEmpty() && kind == Operation.Kind.APPEND) {
                throw input.error("its Input has no Value to write");
            }
            call = kind == Operation.Kind.PUT && input.has("version")
                    ? Call.cas(call.process(), key, number(input, "version"), value, startNs)
                    : new Call(call.process(), kind, key, value, Operation.NOT_TOLD, null, startNs);
        }
        long endNs = number(operation, "return");
        // A return time of 0 is Go's zero value for a field that was never set.
        boolean isOpen = endNs == Operation.OPEN || endNs == 0 && startNs > 0;
        if (!isOpen && endNs < startNs) {
            throw operation.error("the operation returns before it is called");
        }
        if (isOpen && operation.get("output") == null) {
            // The operation never returned, so there is no output to parse.
            operations.add(call.unknown());
            return;
        }
        Event output = part(operation, "output", OUTPUT);
        operations.add(isOpen ? call.unknown() : answered(call, endNs, output));
    }

    private Operation answered(Call call, long endNs, Event output) throws HistoryFormatException {
        String error = output.get("err") == null ? "" : output.get("err").toString();
        boolean isRight = error.isEmpty() || error.equals("OK");
        boolean isMissing = error.equals("ErrNoKey");
        boolean isCas = call.kind() == Operation.Kind.CAS;
        if (call.kind() == Operation.Kind.GET && (isRight || isMissing)) {
            String value = output.get("value") == null ? "" : output.scalar(output.get("value"));
            long version = output.get("version") instanceof Long told && told > 0 ? told : Operation.NOT_TOLD;
            readsMissing |= isMissing;
            readsEmpty |= isRight && value.isEmpty() && version == Operation.NOT_TOLD;
            return isMissing ? call.read(endNs, null, Operation.NOT_TOLD) : call.read(endNs, value, version);
        } else if (isRight) {
            return call.written(endNs, isCas ? call.expectedVersion() + 1 : Operation.NOT_TOLD);
        }
        return isCas && (isMissing || error.equals("ErrVersion"))
                ? call.unchanged(endNs, isMissing ? 0 : Operation.NOT_TOLD)
                : call.unknown();
    }

    private static Operation.Kind kind(Event input) throws HistoryFormatException {
        Object op = input.get("op");
        Operation.Kind kind = op instanceof Long number && number >= 0 && number < KINDS.size()
                ? KINDS.get(number.intValue())
                : EventHistory.kind(Event.plain(String.valueOf(op)));
        if (kind == null || !KINDS.contains(kind)) {
            throw input.error("the Op of its Input must be 0 or get, 1 or put, 2 or append, not " + op);
        }
        return kind;
    }

    private static Event part(Event operation, String name, Set<String> known) throws HistoryFormatException {
        Map<String, Object> part = operation.get(name) instanceof Map<?, ?> map ? plain(map) : Map.of("", "");
        boolean isKnown = known.containsAll(part.keySet())
                && part.values().stream().noneMatch(value -> value instanceof Map || value instanceof List);
        if (!isKnown || part.isEmpty() && name.equals("input")) {
            throw operation.error(
                    "its " + name + " can't be read: expected are Input {Op, Key, Value, Version} and Output"
                            + " {Value, Version, Err}; Go writes only fields to JSON whose names begin with a capital letter");
        }
        return Event.of(part, operation.line(), operation.column(), operation.source());
    }

    private static Map<String, Object> plain(Map<?, ?> fields) {
        Map<String, Object> plain = new HashMap<>();
        fields.forEach((name, value) ->
                plain.put(plain(name.toString()), value instanceof JsonReader.Field field ? field.value() : value));
        return plain;
    }

    private static String plain(String name) {
        return name.toLowerCase(Locale.ROOT).replace("_", "");
    }

    private static long number(Event part, String name) throws HistoryFormatException {
        if (part.get(name) instanceof Long number) {
            return number;
        }
        throw part.error("its " + name + " must be a whole number");
    }
}
