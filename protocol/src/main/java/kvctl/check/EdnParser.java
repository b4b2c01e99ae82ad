package kvctl.check;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.text.SourceReader;
import org.jspecify.annotations.Nullable;

/**
 * A parser for the subset of EDN (extensible data notation) used in Jepsen histories: nil, booleans, numbers, strings,
 * keywords, symbols, vectors, lists, sets and maps. Tags are ignored and the tagged form is returned, except that a
 * tuple or map-entry record becomes a list of its values. Strings are returned as String, integers as Long, collections
 * as List or Map, and keywords, symbols and other numbers as {@link Symbol}.
 */
final class EdnParser {
    private static final int MAX_DEPTH = 32;
    private static final String DELIMITERS = ",;\"()[]{}";

    /** An EDN token that is kept as text: a keyword (including its colon), a symbol or a non-integer number. */
    record Symbol(String text) {
        @Override
        public String toString() {
            return text;
        }
    }

    private final HistoryLexer text;
    private int depth;

    EdnParser(HistoryLexer text) {
        this.text = text;
    }

    /**
     * Skips whitespace, commas, comments, discarded forms and Markdown code fences, and returns the first character of
     * the next form without consuming it.
     */
    int skipToNextForm() throws IOException {
        while (true) {
            int c = text.peek();
            if (c == ';' || text.isAtCodeFence()) {
                text.skipLine();
            } else if (c == '#' && text.peek(1) == '_') {
                text.next();
                text.next();
                readForm();
            } else if (c == ',' || c != SourceReader.EOF && Character.isWhitespace(c)) {
                text.next();
            } else {
                return c;
            }
        }
    }

    Object readForm() throws IOException {
        int c = skipToNextForm();
        if (++depth > MAX_DEPTH) {
            throw text.createFormatException("more than " + MAX_DEPTH + " nested forms");
        }
        Object form = switch (c) {
            case SourceReader.EOF -> throw text.createFormatException("unexpected end of input inside a form");
            case '"' -> text.readQuotedString();
            case '[' -> readList(']');
            case '(' -> readList(')');
            case '{' -> readMap();
            case '#' -> readTaggedForm();
            case ']', ')', '}' ->
                throw text.createFormatException("'" + (char) c + "' has no matching opening bracket");
            default -> readAtom();
        };
        depth--;
        return form;
    }

    private List<Object> readList(char close) throws IOException {
        int line = text.line();
        int column = text.column();
        text.next();
        List<Object> items = new ArrayList<>();
        for (int c = skipToNextForm(); c != close; c = skipToNextForm()) {
            if (c == SourceReader.EOF) {
                throw new HistoryFormatException(line, column, "this is never closed by '" + close + "'");
            }
            items.add(readForm());
        }
        text.next();
        return items;
    }

    private Map<Object, Object> readMap() throws IOException {
        int line = text.line();
        int column = text.column();
        List<Object> items = readList('}');
        if (items.size() % 2 != 0) {
            throw new HistoryFormatException(line, column, "the last key of the map has no value");
        }
        Map<Object, Object> map = new LinkedHashMap<>();
        for (int i = 0; i < items.size(); i += 2) {
            map.put(items.get(i), items.get(i + 1));
        }
        return map;
    }

    private Object readTaggedForm() throws IOException {
        text.next();
        if (text.peek() == '{') {
            return readList('}');
        }
        String tag = text.readToken(DELIMITERS);
        Object form = readForm();
        boolean pair = tag.endsWith("Tuple") || tag.endsWith("MapEntry");
        return pair && form instanceof Map<?, ?> record ? new ArrayList<>(record.values()) : form;
    }

    private Object readAtom() throws IOException {
        int line = text.line();
        int column = text.column();
        String name = text.readToken(DELIMITERS);
        try {
            return parseAtom(name);
        } catch (NumberFormatException e) {
            throw new HistoryFormatException(line, column, name.replaceFirst("N$", "") + " is too large");
        }
    }

    /**
     * Converts an unquoted EDN token to null, a Boolean, a Long or a {@link Symbol}.
     *
     * @throws NumberFormatException if the token is an integer that does not fit in a long
     */
    static @Nullable Object parseAtom(String name) {
        char first = name.charAt(0);
        boolean signed = name.length() > 1 && (first == '-' || first == '+');
        if (Character.isDigit(signed ? name.charAt(1) : first)) {
            int end = name.endsWith("N") ? name.length() - 1 : name.length();
            int digits = signed ? 1 : 0;
            while (digits < end && Character.isDigit(name.charAt(digits))) {
                digits++;
            }
            if (digits == end) {
                return Long.valueOf(name.substring(0, end));
            }
        }
        return switch (name) {
            case "nil" -> null;
            case "true" -> true;
            case "false" -> false;
            default -> new Symbol(name);
        };
    }
}
