package kvctl.cli.command.importexport;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import kvctl.text.Bytes;
import kvctl.text.UserException;

/**
 * Reads entries from JSON objects that have the fields {@code key} and {@code value}, or their base64 variants. The
 * objects may follow one another, be elements of an array, or be the rows of a {@code scan -o json} document. A value
 * that is not a string is stored as its original JSON text.
 *
 * <p>A Consul export is recognized by a {@code flags} field and the absence of any field that Consul does not write;
 * its values are in base64. An etcd export is recognized by its {@code kvs} field; its keys and values are in base64.
 *
 * <p>The parser is hand-written because Jackson would store {@code 007} as 7, and would reject the stray commas and
 * Unicode spaces that occur in hand-edited files.
 */
final class JsonEntries implements Entries {
    /**
     * The metadata fields that kvctl's own commands print in addition to the key and value. Import ignores them without
     * a warning.
     */
    static final Set<String> OURS = Set.of(
            "schema", "version", "shard", "group", "index", "read", "node", "term", "heard_ms", "ttl_ms_text", "");

    /**
     * The metadata fields that Consul writes. {@code consul kv export} writes only {@code flags}, which files from
     * other sources may also have.
     */
    private static final Set<String> CONSULS =
            Set.of("flags", "lockindex", "createindex", "modifyindex", "session", "namespace", "partition");

    private static final String SUFFIX = "_base64";
    private static final Pattern WORD = Pattern.compile("true|false|null|-?[0-9]+([.][0-9]+)?([eE][-+]?[0-9]+)?");

    private final SourceReader text;
    private final Set<String> remarks;

    /**
     * The fields that are base64-encoded although their names do not have the {@code _base64} suffix, as in Consul and
     * etcd exports. Null until the input has revealed the encoding.
     */
    private Set<String> encoded;

    /** The position at which the currently open array starts, or null if no array is open. */
    private SourceReader.Place array;

    /** Whether the open array is a field of an enclosing object, whose remaining fields follow the array. */
    private boolean isDocument;

    /** Maps {@code key} and {@code value} to the exact field names in the most recent object, for use in hints. */
    private final Map<String, String> spelling = new HashMap<>();

    JsonEntries(SourceReader text, Set<String> remarks) {
        this.text = text;
        this.remarks = remarks;
    }

    @Override
    public Entry next() throws IOException {
        while (true) {
            text.skipLineEnds();
            int c = skip();
            SourceReader.Place start = text.place();
            if (c == SourceReader.END) {
                if (array != null) {
                    throw text.error(array, "The array that begins here is never closed. Is the file complete?", null);
                }
                return null;
            } else if (c == '{') {
                Entry entry = object(start);
                if (entry != null) {
                    return entry;
                }
            } else if (c == '[' && array == null) {
                array = start;
                text.next();
            } else if (c == ']' && array != null) {
                array = null;
                text.next();
                endDocument();
            } else if (c == ',') {
                text.next();
            } else {
                throw text.error(
                        start,
                        "Expected an object such as {\"key\":\"a\",\"value\":\"1\"}, not " + SourceReader.shown(c)
                                + ".",
                        null);
            }
        }
    }

    /**
     * Reads a JSON object as an entry. Returns null if the object is a document with a {@code rows} or {@code kvs}
     * array, whose elements are read next.
     */
    private Entry object(SourceReader.Place start) throws IOException {
        Map<String, byte[]> found = new LinkedHashMap<>();
        List<String> others = new ArrayList<>();
        String ttl = "";
        text.next();
        while (skip() != '}') {
            if (text.peek() == ',') {
                text.next();
                continue;
            }
            SourceReader.Place at = text.place();
            String name = name();
            if ((name.equals("rows") || name.equals("kvs")) && text.peek() == '[' && found.isEmpty() && array == null) {
                encoded = name.equals("kvs") ? Set.of("key", "value") : encoded;
                array = text.place();
                isDocument = true;
                text.next();
                return null;
            }
            String field = name.toLowerCase(Locale.ROOT);
            boolean isBase64 = field.endsWith(SUFFIX);
            String plain = isBase64 ? field.substring(0, field.length() - SUFFIX.length()) : field;
            if (plain.equals("key") || plain.equals("value")) {
                encoded = encoded == null && text.peek() != '"' ? Set.of() : encoded;
                spelling.put(plain, name);
                byte[] bytes = isBase64 ? CsvEntryReader.base64(text, at, string()) : value(at);
                if (found.put(plain, bytes) != null) {
                    throw text.error(at, "The object has two fields '" + plain + "'.", null);
                }
            } else if (field.equals(Entry.TTL)) {
                ttl = text.peek() == '"' ? string() : raw();
            } else {
                raw();
                others.add(name);
            }
        }
        text.next();
        if (found.size() < 2) {
            throw missing(start, found.keySet(), others);
        }
        boolean isFlagged = others.stream().anyMatch("flags"::equalsIgnoreCase);
        if (encoded == null && isFlagged && found.get("value").length > 0) {
            boolean isConsuls = (array != null || others.size() > 1)
                    && others.stream().allMatch(name -> CONSULS.contains(name.toLowerCase(Locale.ROOT)));
            encoded = isConsuls && isBase64(found.get("value")) ? Set.of("value") : Set.of();
        }
        if (encoded != null && !encoded.isEmpty()) {
            decode(start, found);
        } else if (encoded != null || !isFlagged) {
            others.removeAll(OURS);
            others.forEach(name -> remarks.add("Only key and value were read, not '" + name + "'."));
        }
        return Entry.of(text, start, found.get("key"), found.get("value"), ttl.equals("null") ? "" : ttl);
    }

    private UserException missing(SourceReader.Place start, Set<String> found, List<String> others) {
        String hint = null;
        if (found.isEmpty() && !others.equals(List.of("header"))) {
            // An object with only a {@code header} field is etcd's output for an empty result.
            hint = "if the names of its fields are the keys: jq -c 'to_entries[]' FILE | kvctl import -";
        } else if (found.contains("key") && encoded != null && encoded.contains("key")) {
            hint = "etcd leaves out empty values, and with --keys-only all values; to store them as empty:\njq -c "
                    + "'.kvs[] | {key_base64: .key, value_base64: (.value // \"\")}' FILE | kvctl import -";
        }
        return text.error(
                start,
                "The object has no field '" + (found.contains("key") ? "value" : "key") + "'"
                        + (others.isEmpty() ? "." : ", only " + String.join(", ", others) + "."),
                hint);
    }

    private void decode(SourceReader.Place start, Map<String, byte[]> found) {
        remarks.add(
                encoded.size() > 1
                        ? "Keys and values were decoded from base64, as etcd writes them."
                        : "Values were decoded from base64, as Consul writes them.");
        for (String field : encoded) {
            byte[] text64 = found.get(field);
            if (!isBase64(text64)) {
                throw text.error(
                        start,
                        "The " + field + " is not valid base64, but those before it were.",
                        "to store all of them unchanged: jq -c '"
                                + (isDocument ? ".kvs[] | " : array != null ? ".[] | " : "")
                                + "{key: ." + spelling.get("key") + ", value: ." + spelling.get("value")
                                + "}' FILE | kvctl import -");
            }
            found.put(field, Base64.getDecoder().decode(text64));
        }
    }

    private static boolean isBase64(byte[] text) {
        try {
            return text.length % 4 == 0 && Base64.getDecoder().decode(text) != null;
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    /**
     * Skips the fields that follow the row array of an enclosing document, if there is one. Adds a warning if they show
     * that the scan was truncated.
     */
    private void endDocument() throws IOException {
        while (isDocument && skip() != '}') {
            if (text.peek() == ',') {
                text.next();
            } else if (name().equals("more") && text.peek() == 't') {
                raw();
                remarks.add("The file does not hold all keys: the scan that made it stopped at --limit.");
            } else {
                raw();
            }
        }
        if (isDocument) {
            text.next();
        }
        isDocument = false;
    }

    private int skip() throws IOException {
        while (Character.isWhitespace(text.peek()) || SourceReader.isBlank(text.peek())) {
            text.next();
        }
        return text.peek();
    }

    /** Reads a field name and its colon, and advances to the field's value. */
    private String name() throws IOException {
        String name = string();
        if (skip() != ':') {
            throw text.error(text.place(), "There is no colon after \"" + name + "\".", null);
        }
        text.next();
        skip();
        return name;
    }

    private byte[] value(SourceReader.Place start) throws IOException {
        if (text.peek() == '"') {
            return Bytes.of(string());
        }
        String raw = raw();
        if (raw.equals("null")) {
            throw text.error(
                    start,
                    "The value is null, which can't be stored.",
                    "use \"\" for an empty value, or leave the key out");
        }
        return Bytes.of(raw);
    }

    private String string() throws IOException {
        SourceReader.Place start = text.place();
        if (text.peek() != '"') {
            String found = SourceReader.shown(text.peek());
            throw text.error(start, "Expected text in double quotes, not " + found + ".", null);
        }
        text.next();
        StringBuilder string = new StringBuilder();
        while (text.peek() != '"') {
            if (text.isAtLineEnd()) {
                String end = SourceReader.seemingEnd(string);
                throw text.error(start, "The quote that begins here is not closed on its line." + end, null);
            }
            int c = text.next();
            text.add(string, c == '\\' ? escaped() : c, start);
        }
        text.next();
        if (string.codePoints().anyMatch(c -> c >= Character.MIN_SURROGATE && c <= Character.MAX_SURROGATE)) {
            throw text.error(start, "The text has half a character: \\ud800 to \\udfff must come in pairs.", null);
        }
        return string.toString();
    }

    private int escaped() throws IOException {
        SourceReader.Place start = text.place();
        int c = text.next();
        return switch (c) {
            case '"', '\\', '/' -> c;
            case 'n' -> '\n';
            case 't' -> '\t';
            case 'r' -> '\r';
            case 'b' -> '\b';
            case 'f' -> '\f';
            case 'u' -> {
                int code = 0;
                for (int i = 0; i < 4; i++) {
                    int digit = Character.digit(text.next(), 16);
                    if (digit < 0) {
                        throw text.error(start, "\\u needs four hexadecimal digits.", null);
                    }
                    code = code * 16 + digit;
                }
                yield code;
            }
            default ->
                throw text.error(start, "A backslash before " + SourceReader.shown(c) + " has no meaning.", null);
        };
    }

    /** Reads any JSON value and returns its original text. */
    private String raw() throws IOException {
        SourceReader.Place start = text.place();
        StringBuilder raw = new StringBuilder();
        if ("\"{[".indexOf(text.peek()) < 0) {
            while (text.peek() != SourceReader.END
                    && ",]}".indexOf(text.peek()) < 0
                    && !Character.isWhitespace(text.peek())) {
                text.add(raw, text.next(), start);
            }
            if (!WORD.matcher(raw).matches()) {
                throw text.error(start, "Expected a value; text needs double quotes.", null);
            }
            return raw.toString();
        }
        StringBuilder closers = new StringBuilder();
        do {
            int c = text.next();
            int last = closers.length() - 1;
            boolean isText = last >= 0 && closers.charAt(last) == '"';
            if (c == SourceReader.END) {
                throw text.error(start, "The value that begins here never ends. Is the file complete?", null);
            }
            text.add(raw, c, start);
            if (isText && c == '\\') {
                text.add(raw, text.next(), start);
            } else if (last >= 0 && c == closers.charAt(last)) {
                closers.setLength(last);
            } else if (!isText && "\"{[".indexOf(c) >= 0) {
                closers.append(c == '"' ? '"' : c == '{' ? '}' : ']');
            } else if (!isText && (c == '}' || c == ']')) {
                throw text.error(start, "The value that begins here is closed by the wrong bracket.", null);
            }
        } while (!closers.isEmpty());
        return raw.toString();
    }
}
