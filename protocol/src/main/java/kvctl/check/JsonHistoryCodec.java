package kvctl.check;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import kvctl.text.Confusables;
import kvctl.text.SourceReader;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes histories in JSON. The native format is lossless: one object per operation, usually one per line,
 * with fields named after those of {@link Call} and {@link Operation}. Fields without a value (null, -1 or no log
 * index) are omitted. Unknown fields are rejected, because a misspelled field would silently weaken the check.
 */
final class JsonHistoryCodec {
    private static final List<String> FIELDS = List.of(
            "process",
            "kind",
            "key",
            "argument",
            "expectedVersion",
            "expectedValue",
            "startNs",
            "endNs",
            "outcome",
            "value",
            "version",
            "effective",
            "groupId",
            "index");

    private final int line;
    private final int column;

    private JsonHistoryCodec(int line, int column) {
        this.line = line;
        this.column = column;
    }

    /**
     * Reads JSON objects, at the top level or inside arrays. The objects must all be native operations, all Jepsen
     * events or all Porcupine operations.
     */
    static HistoryFormat.Reading read(List<HistoryLexer> sources) throws IOException {
        List<Operation> operations = new ArrayList<>();
        List<HistoryEvent> events = new ArrayList<>();
        PorcupineHistoryBuilder porcupine = new PorcupineHistoryBuilder();
        for (HistoryLexer text : sources) {
            read(text, operations, events, porcupine);
        }
        if (!porcupine.isEmpty()) {
            return porcupine.build();
        }
        return events.isEmpty()
                ? new HistoryFormat.Reading(new History(List.copyOf(operations)), null)
                : EventHistoryBuilder.buildHistory(events);
    }

    private static void read(
            HistoryLexer text, List<Operation> operations, List<HistoryEvent> events, PorcupineHistoryBuilder porcupine)
            throws IOException {
        JsonReader json = new JsonReader(text);
        boolean inArray = false;
        boolean isClosed = false;
        for (int c = json.skipWhitespace();
                c != SourceReader.EOF && !(isClosed && c != '[' && c != '{');
                c = json.skipWhitespace()) {
            boolean opens = !inArray && c == '[';
            boolean closes = inArray && c == ']';
            if (opens || closes) {
                text.next();
                inArray = opens;
                // Several history files may have been concatenated, so more events may follow the closing bracket.
                isClosed = closes;
                continue;
            }
            int line = text.line();
            int column = text.column();
            Map<String, JsonReader.Field> fields = json.readObject();
            rejectConfusableFieldNames(fields);
            boolean isFirst = operations.isEmpty() && events.isEmpty();
            if (!porcupine.isEmpty() || isFirst && PorcupineHistoryBuilder.hasPorcupineFields(fields.keySet())) {
                porcupine.addOperation(fields, line, column, text.fileIndex());
            } else if (operations.isEmpty()
                    && (fields.containsKey("type") || fields.containsKey("f") || !events.isEmpty())) {
                events.add(toEvent(fields, line, column, text.fileIndex()));
            } else {
                operations.add(
                        new JsonHistoryCodec(line, column).parseOperation(validateAndExtractFieldValues(fields)));
            }
            if (json.skipWhitespace() == ',') {
                text.next();
            }
        }
        if (inArray) {
            throw text.createFormatException("the array is never closed");
        }
    }

    /**
     * Rejects field names that contain invisible or look-alike characters. Such a field would be ignored, and a lost
     * key or value could change the verdict.
     */
    private static void rejectConfusableFieldNames(Map<String, JsonReader.Field> fields) throws HistoryFormatException {
        for (Map.Entry<String, JsonReader.Field> field : fields.entrySet()) {
            int confusableIndex = Confusables.indexOfConfusable(field.getKey());
            if (confusableIndex >= 0) {
                throw new HistoryFormatException(
                        field.getValue().line(),
                        field.getValue().column() + 1 + confusableIndex,
                        Confusables.formatCorrectionHint(field.getKey().charAt(confusableIndex)));
            }
        }
    }

    private static HistoryEvent toEvent(Map<String, JsonReader.Field> fields, int line, int column, int source) {
        Map<String, Object> event = new LinkedHashMap<>();
        fields.forEach((name, field) -> event.put(HistoryEvent.normalizeFieldName(name), field.value()));
        if (event.get("process") instanceof String process && process.matches("[0-9]{1,9}")) {
            event.put("process", Long.valueOf(process));
        }
        return HistoryEvent.fromFields(event, line, column, source);
    }

    private static Map<String, Object> validateAndExtractFieldValues(Map<String, JsonReader.Field> fields)
            throws HistoryFormatException {
        Map<String, Object> scalars = new LinkedHashMap<>();
        for (Map.Entry<String, JsonReader.Field> entry : fields.entrySet()) {
            JsonReader.Field field = entry.getValue();
            if (!FIELDS.contains(entry.getKey())) {
                throw new HistoryFormatException(
                        field.line(),
                        field.column(),
                        "unknown field '" + entry.getKey() + "'; allowed fields are " + String.join(", ", FIELDS));
            }
            Object value = field.value();
            if (value != null && !(value instanceof String || value instanceof Long || value instanceof Boolean)) {
                String description =
                        value instanceof EdnParser.Symbol ? "'" + value + "'" : value instanceof List ? "'['" : "'{'";
                throw JsonReader.unexpectedValueError(field.valueLine(), field.valueColumn(), description);
            }
            scalars.put(entry.getKey(), value);
        }
        return scalars;
    }

    private Operation parseOperation(Map<String, Object> fields) throws HistoryFormatException {
        Operation.Kind kind = parseEnum(Operation.Kind.values(), requiredField(fields, "kind", String.class));
        String argument = optionalField(fields, "argument", String.class, null);
        String expectedValue = optionalField(fields, "expectedValue", String.class, null);
        long expectedVersion = parseVersion(fields, "expectedVersion");
        boolean writes = kind != Operation.Kind.GET && kind != Operation.Kind.DELETE;
        if (writes == (argument == null)) {
            throw createFormatException(
                    "a " + kind.name().toLowerCase(Locale.ROOT) + (writes ? " needs an" : " has no") + " 'argument'");
        }
        int expected = (expectedValue == null ? 0 : 1) + (expectedVersion == Operation.NOT_TOLD ? 0 : 1);
        if (expected != (kind == Operation.Kind.CAS ? 1 : 0)) {
            throw createFormatException(
                    "either 'expectedVersion' or 'expectedValue' is needed in a cas, and allowed only there");
        }
        long startNs = requiredField(fields, "startNs", Long.class);
        int process = toBoundedInt("process", requiredField(fields, "process", Long.class));
        String key = requiredField(fields, "key", String.class);
        Call call = new Call(process, kind, key, argument, expectedVersion, expectedValue, startNs);
        Operation.Outcome outcome =
                parseEnum(Operation.Outcome.values(), requiredField(fields, "outcome", String.class));
        if (outcome == Operation.Outcome.UNKNOWN) {
            return call.unknown();
        }
        long endNs = requiredField(fields, "endNs", Long.class);
        if (endNs < startNs) {
            throw createFormatException("the operation ends before it starts");
        }
        return outcome == Operation.Outcome.FAILED ? call.failed(endNs) : parseCompletion(call, endNs, fields);
    }

    private Operation parseCompletion(Call call, long endNs, Map<String, Object> fields) throws HistoryFormatException {
        String value = optionalField(fields, "value", String.class, null);
        long version = parseVersion(fields, "version");
        boolean read = call.kind() == Operation.Kind.GET;
        boolean effective = optionalField(fields, "effective", Boolean.class, !read);
        if (read ? effective : value != null) {
            throw createFormatException(
                    read
                            ? "a get can't take effect"
                            : "only a get can have a 'value'; what is written is its " + "'argument'");
        }
        if (!read && !effective && call.kind() != Operation.Kind.CAS && call.kind() != Operation.Kind.DELETE) {
            throw createFormatException(
                    "a put or append that completed always takes effect; otherwise its 'outcome' must be 'failed'");
        }
        Operation operation = read
                ? call.read(endNs, value, version)
                : effective ? call.written(endNs, version) : call.unchanged(endNs, version);
        int groupId = toBoundedInt("groupId", optionalField(fields, "groupId", Long.class, (long) Operation.NO_GROUP));
        return operation.at(groupId, optionalField(fields, "index", Long.class, Operation.NO_INDEX));
    }

    private long parseVersion(Map<String, Object> fields, String name) throws HistoryFormatException {
        long version = optionalField(fields, name, Long.class, Operation.NOT_TOLD);
        if (version < Operation.NOT_TOLD) {
            throw createFormatException("'" + name + "' must not be negative");
        }
        return version;
    }

    private int toBoundedInt(String name, long value) throws HistoryFormatException {
        if (value < Operation.NO_GROUP || value > Integer.MAX_VALUE) {
            throw createFormatException("'" + name + "' must be a number from 0 to " + Integer.MAX_VALUE);
        }
        return (int) value;
    }

    private <T> T requiredField(Map<String, Object> fields, String name, Class<T> type) throws HistoryFormatException {
        T value = optionalField(fields, name, type, null);
        if (value == null) {
            throw createFormatException("the field '" + name + "' is missing");
        }
        return value;
    }

    private <T> T optionalField(Map<String, Object> fields, String name, Class<T> type, @Nullable T defaultValue)
            throws HistoryFormatException {
        Object value = fields.get(name);
        if (value == null) {
            return defaultValue;
        }
        if (!type.isInstance(value)) {
            String expectedType =
                    type == Long.class ? "an integer" : type == Boolean.class ? "true or false" : "a string";
            throw createFormatException("the field '" + name + "' must be " + expectedType);
        }
        return type.cast(value);
    }

    private <E extends Enum<E>> E parseEnum(E[] values, String name) throws HistoryFormatException {
        for (E value : values) {
            if (value.name().toLowerCase(Locale.ROOT).equals(name)) {
                return value;
            }
        }
        throw createFormatException(
                "'" + name + "' is not one of " + Arrays.toString(values).toLowerCase(Locale.ROOT));
    }

    private HistoryFormatException createFormatException(String message) {
        return new HistoryFormatException(line, column, message);
    }

    // --- writing ---

    static void write(History history, Appendable out) throws IOException {
        for (Operation op : history.operations()) {
            Call call = op.call();
            out.append("{\"process\":").append(Integer.toString(call.process()));
            writeStringField(out, "kind", call.kind().name().toLowerCase(Locale.ROOT));
            writeStringField(out, "key", call.key());
            writeStringField(out, "argument", call.argument());
            writeNumberField(out, "expectedVersion", call.expectedVersion(), Operation.NOT_TOLD);
            writeStringField(out, "expectedValue", call.expectedValue());
            writeNumberField(out, "startNs", call.startNs(), Long.MIN_VALUE);
            writeNumberField(out, "endNs", op.endNs(), Operation.OPEN);
            writeStringField(out, "outcome", op.outcome().name().toLowerCase(Locale.ROOT));
            writeStringField(out, "value", op.value());
            writeNumberField(out, "version", op.version(), Operation.NOT_TOLD);
            if (op.hasCompletedWithResult() && op.isWrite()) {
                out.append(",\"effective\":").append(Boolean.toString(op.effective()));
            }
            writeNumberField(out, "groupId", op.groupId(), Operation.NO_GROUP);
            writeNumberField(out, "index", op.index(), Operation.NO_INDEX);
            out.append("}\n");
        }
    }

    private static void writeStringField(Appendable out, String name, @Nullable String value) throws IOException {
        if (value != null) {
            out.append(",\"").append(name).append("\":").append(HistoryLexer.quote(value));
        }
    }

    private static void writeNumberField(Appendable out, String name, long value, long absentValue) throws IOException {
        if (value != absentValue) {
            out.append(",\"").append(name).append("\":").append(Long.toString(value));
        }
    }
}
