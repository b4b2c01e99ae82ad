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
import kvctl.text.SourceReader;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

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
final class JsonEntryReader implements EntryReader {
    /** The fields in which kvctl, etcd and Consul count changes. The cluster assigns its own versions instead. */
    private static final Set<String> VERSION_FIELDS =
            Set.of("version", "create_revision", "mod_revision", "lockindex", "createindex", "modifyindex");

    /** The fields with which kvctl's own commands describe a read. They always occur together with a version. */
    private static final Set<String> KVCTL_METADATA_FIELDS =
            Set.of("schema", "shard", "group", "index", "read", "node", "term", "heard_ms", "ttl_ms_text");

    /** The fields of Consul and etcd in which 0 means "none". */
    private static final Set<String> OPTIONAL_NUMBER_FIELDS = Set.of("flags", "lease");

    /**
     * The metadata fields that Consul writes. {@code consul kv export} writes only {@code flags}, which files from
     * other sources may also have.
     */
    private static final Set<String> CONSUL_METADATA_FIELDS =
            Set.of("flags", "lockindex", "createindex", "modifyindex", "session", "namespace", "partition");

    private static final String BASE64_SUFFIX = "_base64";
    private static final Pattern JSON_LITERAL =
            Pattern.compile("true|false|null|-?[0-9]+([.][0-9]+)?([eE][-+]?[0-9]+)?");

    private final ImportLexer text;
    private final ImportOverrides overrides;
    private final Set<String> warnings;

    /**
     * The fields that are base64-encoded although their names do not have the {@code _base64} suffix, as in Consul and
     * etcd exports. Null until the input has revealed the encoding.
     */
    private @Nullable Set<String> base64Fields;

    /** The input position at which the currently open JSON array starts, or null if no array is open. */
    private SourceReader.@Nullable Position arrayStart;

    /** Whether the JSON array being read is a field of an enclosing object, whose remaining fields follow the array. */
    private boolean isInDocument;

    /**
     * Maps {@code key} and {@code value} to the field names as spelled in the most recently read JSON object, for use
     * in error hints.
     */
    private final Map<String, String> originalFieldNames = new HashMap<>();

    JsonEntryReader(ImportLexer text, ImportOverrides overrides, Set<String> warnings) {
        this.text = text;
        this.overrides = overrides;
        this.warnings = warnings;
    }

    @Override
    public @Nullable ImportEntry next() throws IOException {
        while (true) {
            text.skipEmptyLinesAndCodeFences();
            int c = skipWhitespace();
            SourceReader.Position start = text.position();
            if (c == SourceReader.EOF) {
                if (arrayStart != null) {
                    throw text.syntaxError(
                            arrayStart, "The array that begins here is never closed. Is the file complete?", null);
                }
                return null;
            } else if (c == '{') {
                ImportEntry entry = readObject(start);
                if (entry != null) {
                    return entry;
                }
            } else if (c == '[' && arrayStart == null) {
                arrayStart = start;
                text.next();
            } else if (c == ']' && arrayStart != null) {
                arrayStart = null;
                text.next();
                skipRestOfDocument();
            } else if (c == ',') {
                text.next();
            } else {
                throw text.syntaxError(
                        start,
                        "Expected an object such as {\"key\":\"a\",\"value\":\"1\"}, not " + ImportLexer.describeChar(c)
                                + ".",
                        "if the file is not JSON, name its format with --format");
            }
        }
    }

    /**
     * Reads a JSON object as an entry. Returns null if the object is a document with a {@code rows} or {@code kvs}
     * array, whose elements are read next.
     */
    private @Nullable ImportEntry readObject(SourceReader.Position start) throws IOException {
        Map<String, byte[]> found = new LinkedHashMap<>();
        Map<String, String> otherFields = new LinkedHashMap<>();
        String ttl = "";
        text.next();
        while (skipWhitespace() != '}') {
            if (text.peek() == ',') {
                text.next();
                continue;
            }
            SourceReader.Position position = text.position();
            String name = readFieldName();
            if ((name.equals("rows") || name.equals("kvs"))
                    && text.peek() == '['
                    && found.isEmpty()
                    && arrayStart == null) {
                otherFields.forEach((field, raw) -> rejectPartialDocument(start, field, raw));
                base64Fields = name.equals("kvs") ? Set.of("key", "value") : base64Fields;
                arrayStart = text.position();
                isInDocument = true;
                text.next();
                return null;
            }
            String field = name.toLowerCase(Locale.ROOT);
            boolean isBase64 = field.endsWith(BASE64_SUFFIX);
            String plain = isBase64 ? field.substring(0, field.length() - BASE64_SUFFIX.length()) : field;
            if (plain.equals("key") || plain.equals("value")) {
                base64Fields = base64Fields == null && text.peek() != '"' ? Set.of() : base64Fields;
                originalFieldNames.put(plain, name);
                byte[] bytes =
                        isBase64 ? CsvEntryReader.decodeBase64(text, position, readString()) : readValue(position);
                if (found.put(plain, bytes) != null) {
                    throw text.syntaxError(position, "The object has two fields '" + plain + "'.", null);
                }
            } else if (field.equals(ImportEntry.TTL_FIELD)) {
                ttl = text.peek() == '"' ? readString() : readRawValue();
            } else {
                otherFields.put(name, readRawValue());
            }
        }
        text.next();
        if (found.size() < 2) {
            throw missingFieldError(start, found.keySet(), List.copyOf(otherFields.keySet()));
        }
        detectConsulExport(found.get("value"), otherFields.keySet());
        if (base64Fields != null && !base64Fields.isEmpty()) {
            decodeBase64Fields(start, found);
        }
        overrides.requireIgnored(text, start, "field", findFieldsWithContent(otherFields));
        return ImportEntry.createValidated(
                text, start, found.get("key"), found.get("value"), ttl.equals("null") ? "" : ttl);
    }

    private void detectConsulExport(byte[] value, Set<String> otherFields) {
        if (base64Fields == null && value.length > 0 && otherFields.stream().anyMatch("flags"::equalsIgnoreCase)) {
            boolean isConsulExport = (arrayStart != null || otherFields.size() > 1)
                    && otherFields.stream()
                            .allMatch(name -> CONSUL_METADATA_FIELDS.contains(name.toLowerCase(Locale.ROOT)));
            base64Fields = isConsulExport && isBase64(value) ? Set.of("value") : Set.of();
        }
    }

    /** Returns the names of the fields whose loss would change the meaning of an entry. */
    private static List<String> findFieldsWithContent(Map<String, String> rawValues) {
        List<String> names = new ArrayList<>();
        rawValues.forEach((name, raw) -> {
            String field = name.toLowerCase(Locale.ROOT);
            boolean isEmpty = raw.equals("null")
                    || raw.equals("\"\"")
                    || raw.equals("0") && OPTIONAL_NUMBER_FIELDS.contains(field);
            boolean isMetadata = VERSION_FIELDS.contains(field)
                    || KVCTL_METADATA_FIELDS.contains(name) && rawValues.containsKey("version");
            if (!isEmpty && !isMetadata) {
                names.add(name);
            }
        });
        return names;
    }

    /** Fails if a field of the enclosing document says that the scan that wrote it stopped at a limit. */
    private void rejectPartialDocument(SourceReader.Position position, String name, String raw) {
        if (name.equals("more") && raw.equals("true") && !overrides.allowsPartial()) {
            throw text.syntaxError(
                    position,
                    "The input does not contain all keys: the scan that wrote it stopped at a limit.",
                    "repeat the scan without a limit; --partial imports the keys that the input has");
        }
    }

    private UserException missingFieldError(SourceReader.Position start, Set<String> found, List<String> otherFields) {
        String hint = null;
        if (found.isEmpty() && !otherFields.equals(List.of("header"))) {
            // An object with only a {@code header} field is etcd's output for an empty result.
            hint = "if the names of its fields are the keys: jq -c 'to_entries[]' FILE | kvctl import -";
        } else if (found.contains("key") && base64Fields != null && base64Fields.contains("key")) {
            hint = "etcd leaves out empty values, and with --keys-only all values; to store them as empty:\njq -c "
                    + "'.kvs[] | {key_base64: .key, value_base64: (.value // \"\")}' FILE | kvctl import -";
        }
        return text.syntaxError(
                start,
                "The object has no field '" + (found.contains("key") ? "value" : "key") + "'"
                        + (otherFields.isEmpty() ? "." : ", only " + String.join(", ", otherFields) + "."),
                hint);
    }

    private void decodeBase64Fields(SourceReader.Position start, Map<String, byte[]> found) {
        warnings.add(
                base64Fields.size() > 1
                        ? "Keys and values were decoded from base64, as etcd writes them."
                        : "Values were decoded from base64, as Consul writes them.");
        for (String field : base64Fields) {
            byte[] text64 = found.get(field);
            if (!isBase64(text64)) {
                throw text.syntaxError(
                        start,
                        "The " + field + " is not valid base64, but those before it were.",
                        "to store all of them unchanged: jq -c '"
                                + (isInDocument ? ".kvs[] | " : arrayStart != null ? ".[] | " : "")
                                + "{key: ." + originalFieldNames.get("key") + ", value: ."
                                + originalFieldNames.get("value")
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

    /** Reads the fields that follow the row array of an enclosing document, if there is one. */
    private void skipRestOfDocument() throws IOException {
        while (isInDocument && skipWhitespace() != '}') {
            if (text.peek() == ',') {
                text.next();
            } else {
                rejectPartialDocument(text.position(), readFieldName(), readRawValue());
            }
        }
        if (isInDocument) {
            text.next();
        }
        isInDocument = false;
    }

    /** Skips whitespace and comments, and returns the next character without consuming it. */
    private int skipWhitespace() throws IOException {
        for (int length = JsonComments.findNextToken(text, 0);
                length > 0;
                length = JsonComments.findNextToken(text, 0)) {
            for (int i = 0; i < length; i++) {
                text.next();
            }
        }
        if (text.peek() == '/' && text.peek(1) == '*') {
            throw text.syntaxError(text.position(), "The comment that begins here is never closed.", null);
        }
        return text.peek();
    }

    /** Reads a field name and its colon, and advances to the field's value. */
    private String readFieldName() throws IOException {
        String name = readString();
        if (skipWhitespace() != ':') {
            throw text.syntaxError(text.position(), "There is no colon after \"" + name + "\".", null);
        }
        text.next();
        skipWhitespace();
        return name;
    }

    private byte[] readValue(SourceReader.Position start) throws IOException {
        if (text.peek() == '"') {
            return Bytes.fromText(readString());
        }
        String raw = readRawValue();
        if (raw.equals("null")) {
            throw text.syntaxError(
                    start,
                    "The value is null, which can't be stored.",
                    "use \"\" for an empty value, or leave the key out");
        }
        return Bytes.fromText(raw);
    }

    private String readString() throws IOException {
        SourceReader.Position start = text.position();
        if (text.peek() != '"') {
            String found = ImportLexer.describeChar(text.peek());
            throw text.syntaxError(start, "Expected text in double quotes, not " + found + ".", null);
        }
        text.next();
        StringBuilder string = new StringBuilder();
        while (text.peek() != '"') {
            if (text.isAtLineEnd()) {
                String end = ImportLexer.describeLookalikeQuote(string);
                throw text.syntaxError(start, "The quote that begins here is not closed on its line." + end, null);
            }
            int c = text.next();
            text.appendToCell(string, c == '\\' ? readEscape() : c, start);
        }
        text.next();
        if (string.codePoints().anyMatch(c -> c >= Character.MIN_SURROGATE && c <= Character.MAX_SURROGATE)) {
            throw text.syntaxError(
                    start, "The text has an unpaired surrogate: \\ud800 to \\udfff must come in pairs.", null);
        }
        return string.toString();
    }

    private int readEscape() throws IOException {
        SourceReader.Position start = text.position();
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
                        throw text.syntaxError(start, "\\u needs four hexadecimal digits.", null);
                    }
                    code = code * 16 + digit;
                }
                yield code;
            }
            default ->
                throw text.syntaxError(
                        start, "A backslash before " + ImportLexer.describeChar(c) + " has no meaning.", null);
        };
    }

    /** Reads any JSON value and returns its original text. */
    private String readRawValue() throws IOException {
        SourceReader.Position start = text.position();
        StringBuilder raw = new StringBuilder();
        if ("\"{[".indexOf(text.peek()) < 0) {
            while (text.peek() != SourceReader.EOF
                    && ",]}".indexOf(text.peek()) < 0
                    && !Character.isWhitespace(text.peek())) {
                text.appendToCell(raw, text.next(), start);
            }
            if (!JSON_LITERAL.matcher(raw).matches()) {
                throw text.syntaxError(start, "Expected a value; text needs double quotes.", null);
            }
            return raw.toString();
        }
        StringBuilder closers = new StringBuilder();
        do {
            int c = text.next();
            int last = closers.length() - 1;
            boolean isInString = last >= 0 && closers.charAt(last) == '"';
            if (c == SourceReader.EOF) {
                throw text.syntaxError(
                        start, "The value that begins here is never closed. Is the file complete?", null);
            }
            text.appendToCell(raw, c, start);
            if (isInString && c == '\\') {
                text.appendToCell(raw, text.next(), start);
            } else if (last >= 0 && c == closers.charAt(last)) {
                closers.setLength(last);
            } else if (!isInString && "\"{[".indexOf(c) >= 0) {
                closers.append(c == '"' ? '"' : c == '{' ? '}' : ']');
            } else if (!isInString && (c == '}' || c == ']')) {
                throw text.syntaxError(start, "The value that begins here is closed by the wrong bracket.", null);
            }
        } while (!closers.isEmpty());
        return raw.toString();
    }
}
