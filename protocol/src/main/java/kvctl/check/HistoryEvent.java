package kvctl.check;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One event of a history, independent of the file format: the invocation or the completion of an operation by a
 * process.
 *
 * @param names the field names, without a leading colon; all events of a table share this list
 * @param values the field values as {@link EdnParser} represents them; may be shorter than {@code names}
 * @param source the index of the file that contains the event
 */
record HistoryEvent(List<String> names, List<Object> values, int line, int column, int source) {
    private static final int MAX_DISPLAY_CHARS = 60;

    static HistoryEvent fromFields(Map<String, Object> fields, int line, int column, int source) {
        return new HistoryEvent(List.copyOf(fields.keySet()), new ArrayList<>(fields.values()), line, column, source);
    }

    /**
     * Returns a copy of this event whose process name includes the file number, so that it differs from the processes
     * of all other files.
     */
    HistoryEvent withProcessScopedToFile() {
        List<Object> newValues = new ArrayList<>(values);
        newValues.set(names.indexOf("process"), getField("process") + " of file " + (source + 1));
        return new HistoryEvent(names, newValues, line, column, source);
    }

    /**
     * Normalizes a field name: strips the leading colon, converts well-known names to lower case, and maps the aliases
     * {@code op} and {@code operation} to {@code f}.
     */
    static String normalizeFieldName(String rawName) {
        String name = rawName.startsWith(":") ? rawName.substring(1) : rawName;
        return switch (name.toLowerCase(Locale.ROOT)) {
            case "op", "operation" -> "f";
            case "process", "type", "f", "key", "value", "time" -> name.toLowerCase(Locale.ROOT);
            default -> name;
        };
    }

    @Nullable
    Object getField(String name) {
        int i = names.indexOf(name);
        return i >= 0 && i < values.size() ? values.get(i) : null;
    }

    boolean hasField(String name) {
        int i = names.indexOf(name);
        return i >= 0 && i < values.size();
    }

    /** Returns the value of a keyword field, in lower case and without its leading colon. */
    String requireKeyword(String name) throws HistoryFormatException {
        Object field = getField(name);
        String keyword =
                field instanceof String || field instanceof EdnParser.Symbol ? normalizeKeyword(field.toString()) : "";
        if (keyword.isEmpty()) {
            throw createFormatException(":" + name + " is missing or not a keyword");
        }
        return keyword;
    }

    static String normalizeKeyword(String keyword) {
        return (keyword.startsWith(":") ? keyword.substring(1) : keyword).toLowerCase(Locale.ROOT);
    }

    /** Returns the version in the named field, or {@link Operation#NOT_TOLD} if the field is absent or nil. */
    long parseVersionField(String name) throws HistoryFormatException {
        if (getField(name) == null) {
            return Operation.NOT_TOLD;
        }
        if (getField(name) instanceof Long version && version >= 0) {
            return version;
        }
        throw createFormatException(":" + name + " is not a version");
    }

    /**
     * Converts a parsed register value to a string. Null stands for a key that does not exist.
     *
     * @throws HistoryFormatException if the value is a list or map, which a register cannot hold
     */
    @Nullable
    String toScalarString(@Nullable Object form) throws HistoryFormatException {
        if (form instanceof List<?> || form instanceof Map<?, ?>) {
            String excerpt = form.toString().replace(", ", " ");
            excerpt = excerpt.length() <= MAX_DISPLAY_CHARS ? excerpt : excerpt.substring(0, MAX_DISPLAY_CHARS) + "...";
            throw createFormatException(":f :" + requireKeyword("f") + " with " + excerpt
                    + " is not supported: a history can have only registers that hold a number, a word or a string");
        }
        return form == null ? null : form.toString();
    }

    HistoryFormatException createFormatException(String message) {
        return new HistoryFormatException(line, column, message).attachFileIndex(source);
    }
}
