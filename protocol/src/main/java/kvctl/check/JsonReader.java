package kvctl.check;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * A JSON parser for history files that tracks source positions for error messages. Strings are returned as String,
 * integers as Long, other numbers as {@link EdnParser.Symbol}, arrays as List, and objects as a Map from name to
 * {@link Field}.
 */
final class JsonReader {
    private static final int DEPTH_MAX = 32;
    private static final String ENDS = ",:\"[]{}";
    private static final Pattern NUMBER = Pattern.compile("-?[0-9]+([.][0-9]+)?([eE][-+]?[0-9]+)?");

    /** The value of a JSON object's field, with the source positions of the field's name and value. */
    record Field(Object value, int line, int column, int valueLine, int valueColumn) {
        @Override
        public String toString() {
            return String.valueOf(value);
        }
    }

    private final SourceReader text;
    private int depth;

    JsonReader(SourceReader text) {
        this.text = text;
    }

    int skip() throws IOException {
        while (text.isAtFence() || text.peek() != SourceReader.END && Character.isWhitespace(text.peek())) {
            if (text.isAtFence()) {
                text.skipLine();
            } else {
                text.next();
            }
        }
        return text.peek();
    }

    Map<String, Field> object() throws IOException {
        text.expect('{', "at the start of an operation");
        Map<String, Field> fields = new LinkedHashMap<>();
        boolean more = skip() != '}';
        while (more) {
            skip();
            int line = text.line();
            int column = text.column();
            String name = text.quoted();
            skip();
            text.expect(':', "after the name of a field");
            skip();
            int valueLine = text.line();
            int valueColumn = text.column();
            if (fields.put(name, new Field(value(), line, column, valueLine, valueColumn)) != null) {
                throw new HistoryFormatException(line, column, "the field '" + name + "' occurs twice");
            }
            more = skip() == ',';
            if (more) {
                text.next();
            }
        }
        text.expect('}', "or ',' after a field");
        return fields;
    }

    private Object value() throws IOException {
        if (++depth > DEPTH_MAX) {
            throw text.error("values in values, more than " + DEPTH_MAX + " deep");
        }
        Object value = switch (skip()) {
            case '"' -> text.quoted();
            case '{' -> object();
            case '[' -> array();
            default -> word();
        };
        depth--;
        return value;
    }

    private List<Object> array() throws IOException {
        text.next();
        List<Object> items = new ArrayList<>();
        boolean more = skip() != ']';
        while (more) {
            items.add(value());
            more = skip() == ',';
            if (more) {
                text.next();
            }
        }
        text.expect(']', "or ',' after a value");
        return items;
    }

    private Object word() throws IOException {
        int line = text.line();
        int column = text.column();
        String word = text.name(ENDS);
        if (word.equals("true") || word.equals("false")) {
            return Boolean.valueOf(word);
        }
        if (word.equals("null")) {
            return null;
        }
        try {
            return Long.valueOf(word);
        } catch (NumberFormatException e) {
            if (NUMBER.matcher(word).matches()) {
                return new Edn.Word(word);
            }
            throw unexpected(line, column, word.isEmpty() ? SourceReader.shown(text.peek()) : "'" + word + "'");
        }
    }

    static HistoryFormatException unexpected(int line, int column, String shown) {
        return new HistoryFormatException(
                line, column, "expected a string, an integer, true, false or null, not " + shown);
    }
}
