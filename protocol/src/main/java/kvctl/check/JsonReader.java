package kvctl.check;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import kvctl.text.SourceReader;
import org.jspecify.annotations.Nullable;

/**
 * A JSON parser for history files that tracks source positions for error messages. Strings are returned as String,
 * integers as Long, other numbers as {@link EdnParser.Symbol}, arrays as List, and objects as a Map from name to
 * {@link Field}.
 */
final class JsonReader {
    private static final int MAX_DEPTH = 32;
    private static final String DELIMITERS = ",:\"[]{}";
    private static final Pattern NUMBER = Pattern.compile("-?[0-9]+([.][0-9]+)?([eE][-+]?[0-9]+)?");

    /** The value of a JSON object's field, with the source positions of the field's name and value. */
    record Field(Object value, int line, int column, int valueLine, int valueColumn) {
        @Override
        public String toString() {
            return String.valueOf(value);
        }
    }

    private final HistoryLexer text;
    private int depth;

    JsonReader(HistoryLexer text) {
        this.text = text;
    }

    int skipWhitespace() throws IOException {
        while (text.isAtCodeFence() || text.peek() != SourceReader.EOF && Character.isWhitespace(text.peek())) {
            if (text.isAtCodeFence()) {
                text.skipLine();
            } else {
                text.next();
            }
        }
        return text.peek();
    }

    Map<String, Field> readObject() throws IOException {
        text.expect('{', "at the start of an operation");
        Map<String, Field> fields = new LinkedHashMap<>();
        boolean more = skipWhitespace() != '}';
        while (more) {
            skipWhitespace();
            int line = text.line();
            int column = text.column();
            String name = text.readQuotedString();
            skipWhitespace();
            text.expect(':', "after the name of a field");
            skipWhitespace();
            int valueLine = text.line();
            int valueColumn = text.column();
            if (fields.put(name, new Field(readValue(), line, column, valueLine, valueColumn)) != null) {
                throw new HistoryFormatException(line, column, "the field '" + name + "' occurs twice");
            }
            more = skipWhitespace() == ',';
            if (more) {
                text.next();
            }
        }
        text.expect('}', "or ',' after a field");
        return fields;
    }

    private Object readValue() throws IOException {
        if (++depth > MAX_DEPTH) {
            throw text.createFormatException("values are nested more than " + MAX_DEPTH + " levels deep");
        }
        Object value = switch (skipWhitespace()) {
            case '"' -> text.readQuotedString();
            case '{' -> readObject();
            case '[' -> readArray();
            default -> readLiteral();
        };
        depth--;
        return value;
    }

    private List<Object> readArray() throws IOException {
        text.next();
        List<Object> items = new ArrayList<>();
        boolean more = skipWhitespace() != ']';
        while (more) {
            items.add(readValue());
            more = skipWhitespace() == ',';
            if (more) {
                text.next();
            }
        }
        text.expect(']', "or ',' after a value");
        return items;
    }

    private @Nullable Object readLiteral() throws IOException {
        int line = text.line();
        int column = text.column();
        String token = text.readToken(DELIMITERS);
        if (token.equals("true") || token.equals("false")) {
            return Boolean.valueOf(token);
        }
        if (token.equals("null")) {
            return null;
        }
        try {
            return Long.valueOf(token);
        } catch (NumberFormatException e) {
            if (NUMBER.matcher(token).matches()) {
                return new EdnParser.Symbol(token);
            }
            throw unexpectedValueError(
                    line, column, token.isEmpty() ? HistoryLexer.describeChar(text.peek()) : "'" + token + "'");
        }
    }

    static HistoryFormatException unexpectedValueError(int line, int column, String found) {
        return new HistoryFormatException(
                line, column, "expected a string, an integer, true, false or null, not " + found);
    }
}
