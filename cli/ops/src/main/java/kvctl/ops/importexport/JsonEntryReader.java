package kvctl.ops.importexport;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import kvctl.text.Bytes;
import kvctl.text.SourceReader;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/**
 * Reads entries from JSON objects that have the fields {@code key} and {@code value}, or their base64 variants. The
 * objects may follow one another, be elements of an array, or be the rows of a {@code scan -o json} document. A value
 * that is not a string is stored as its original JSON text.
 *
 * <p>A Consul export is recognized by a {@code flags} field and the absence of any field that Consul does not write;
 * its values are in base64, or null if they are empty. An etcd export is recognized by its {@code kvs} field; its keys and values are in base64.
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

    private final ImportLexer text;
    private final JsonInput input;
    private final JsonParser parser;
    private final ImportOverrides overrides;
    private final Set<String> warnings;

    /**
     * The fields that are base64-encoded although their names do not have the {@code _base64} suffix, as in Consul and
     * etcd exports. Null until the input has revealed the encoding.
     */
    private @Nullable Set<String> base64Fields;

    /** Whether the JSON array being read is a field of an enclosing object, whose remaining fields follow the array. */
    private boolean isInDocument;

    /**
     * Maps {@code key} and {@code value} to the field names as spelled in the most recently read JSON object, for use
     * in error hints.
     */
    private final Map<String, String> originalFieldNames = new HashMap<>();

    JsonEntryReader(ImportLexer text, ImportOverrides overrides, Set<String> warnings) {
        this.text = text;
        this.input = new JsonInput(text, false);
        this.parser = input.parser();
        this.overrides = overrides;
        this.warnings = warnings;
    }

    @Override
    public @Nullable ImportEntry next() throws IOException {
        try {
            for (JsonToken token = parser.nextToken(); token != null; token = parser.nextToken()) {
                if (token == JsonToken.START_OBJECT) {
                    ImportEntry entry = readObject(input.tokenPosition());
                    if (entry != null) {
                        return entry;
                    }
                } else if (token == JsonToken.END_ARRAY) {
                    skipRestOfDocument();
                } else if (token != JsonToken.START_ARRAY || !isAtTopLevel()) {
                    throw text.syntaxError(
                            input.tokenPosition(),
                            "Expected an object such as {\"key\":\"a\",\"value\":\"1\"}.",
                            "if the file is not JSON, name its format with --format");
                }
            }
            return null;
        } catch (JacksonException e) {
            throw input.toSyntaxError(e);
        }
    }

    /** Returns whether the array or object that has just begun is not inside another one. */
    private boolean isAtTopLevel() {
        return parser.streamReadContext().getParent().inRoot();
    }

    /**
     * Reads a JSON object as an entry. Returns null if the object is a document with a {@code rows} or {@code kvs}
     * array, whose elements are read next.
     */
    private @Nullable ImportEntry readObject(SourceReader.Position start) throws IOException {
        Map<String, byte[]> found = new LinkedHashMap<>();
        Map<String, String> otherFields = new LinkedHashMap<>();
        boolean isInArray = !isAtTopLevel();
        SourceReader.Position nullValuePosition = null;
        Map<String, String> expiry = new HashMap<>();
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            SourceReader.Position position = input.tokenPosition();
            String name = parser.currentName();
            JsonToken token = parser.nextToken();
            if ((name.equals("rows") || name.equals("kvs"))
                    && token == JsonToken.START_ARRAY
                    && found.isEmpty()
                    && !isInArray) {
                otherFields.forEach((field, raw) -> rejectPartialDocument(start, field, raw));
                base64Fields = name.equals("kvs") ? Set.of("key", "value") : base64Fields;
                isInDocument = true;
                return null;
            }
            String field = name.toLowerCase(Locale.ROOT);
            String plain = field.endsWith(BASE64_SUFFIX) ? field.substring(0, field.lastIndexOf('_')) : field;
            if (plain.equals("key") || plain.equals("value")) {
                nullValuePosition = token == JsonToken.VALUE_NULL ? position : nullValuePosition;
                originalFieldNames.put(plain, name);
                if (found.put(plain, readBytes(position, field)) != null) {
                    throw text.syntaxError(position, "The object has two fields '" + plain + "'.", null);
                }
            } else if (field.equals(ImportEntry.TTL_FIELD) || field.equals(ImportEntry.EXPIRES_AT_FIELD)) {
                expiry.put(field, input.readValue());
            } else {
                otherFields.put(name, readOtherField());
            }
        }
        if (found.size() < 2) {
            throw missingFieldError(start, found.keySet(), List.copyOf(otherFields.keySet()), isInArray);
        }
        boolean isFromConsul = detectConsulExport(found.get("value"), otherFields.keySet(), isInArray);
        if (nullValuePosition != null && !isFromConsul) {
            throw text.syntaxError(
                    nullValuePosition,
                    "The value is null, which can't be stored.",
                    "use \"\" for an empty value, or leave the key out");
        }
        if (base64Fields != null && !base64Fields.isEmpty()) {
            decodeBase64Fields(start, found, isInArray);
        }
        overrides.requireIgnored(text, start, "field", findFieldsWithContent(otherFields));
        expiry.values().removeIf("null"::equals);
        String ttl = expiry.getOrDefault(ImportEntry.TTL_FIELD, "");
        String expiresAt = expiry.getOrDefault(ImportEntry.EXPIRES_AT_FIELD, "");
        return ImportEntry.createValidated(text, start, found.get("key"), found.get("value"), ttl, expiresAt);
    }

    /** Returns whether an entry comes from Consul. The first value that is not empty decides for the whole input. */
    private boolean detectConsulExport(byte[] value, Set<String> otherFields, boolean isInArray) {
        boolean hasFlags = otherFields.stream().anyMatch("flags"::equalsIgnoreCase);
        boolean hasConsulFields = hasFlags
                && (isInArray || otherFields.size() > 1)
                && otherFields.stream()
                        .allMatch(name -> CONSUL_METADATA_FIELDS.contains(name.toLowerCase(Locale.ROOT)));
        if (base64Fields == null && value.length > 0 && hasFlags) {
            base64Fields = hasConsulFields && isBase64(value) ? Set.of("value") : Set.of();
        }
        return hasConsulFields && (base64Fields == null || !base64Fields.isEmpty());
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

    private UserException missingFieldError(
            SourceReader.Position start, Set<String> found, List<String> otherFields, boolean isInArray) {
        Text hint = null;
        if (found.isEmpty() && !otherFields.equals(List.of("header"))) {
            // An object with only a {@code header} field is etcd's output for an empty result.
            hint = suggestConversions(isInArray);
        } else if (found.contains("key") && base64Fields != null && base64Fields.contains("key")) {
            hint = suggestJq(
                    "etcd leaves out empty values, and with --keys-only all values; to store them as empty:\n",
                    ".kvs[] | {key_base64: .key, value_base64: (.value // \"\")}");
        }
        return text.syntaxError(
                start,
                "The object has no field '" + (found.contains("key") ? "value" : "key") + "'"
                        + (otherFields.isEmpty() ? "." : ", only " + String.join(", ", otherFields) + "."),
                hint);
    }

    private static Text suggestConversions(boolean isInArray) {
        String purpose = "to store each object under the value of its first field:\n";
        String filter = "{key: (first(.[]) | tostring), value: tojson}";
        if (isInArray) {
            return suggestJq(purpose, ".[] | " + filter);
        }
        return Text.of(
                suggestJq(purpose, filter), suggestJq("\nif the names of its fields are the keys:\n", "to_entries[]"));
    }

    private static Text suggestJq(String purpose, String filter) {
        return Text.of(
                purpose,
                "jq -c '",
                filter,
                "' FILE | ",
                Suggestion.of("import -").inSystemShell());
    }

    private void decodeBase64Fields(SourceReader.Position start, Map<String, byte[]> found, boolean isInArray) {
        String elements = isInArray ? ".[] | " : "";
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
                        suggestJq(
                                "to store all of them unchanged: ",
                                (isInDocument ? ".kvs[] | " : elements)
                                        + "{key: ." + originalFieldNames.get("key") + ", value: ."
                                        + originalFieldNames.get("value")
                                        + "}"));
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
    private void skipRestOfDocument() {
        while (isInDocument && parser.nextToken() == JsonToken.PROPERTY_NAME) {
            SourceReader.Position position = input.tokenPosition();
            String name = parser.currentName();
            parser.nextToken();
            rejectPartialDocument(position, name, readOtherField());
        }
        isInDocument = false;
    }

    /** Reads the current value, and encloses a string in quotes to distinguish it from other values. */
    private String readOtherField() {
        return parser.hasToken(JsonToken.VALUE_STRING) ? '"' + input.readValue() + '"' : input.readValue();
    }

    /** Reads the current key or value. Null is read as empty. */
    private byte[] readBytes(SourceReader.Position position, String field) {
        if (parser.hasToken(JsonToken.VALUE_NULL)) {
            return new byte[0];
        }
        boolean isString = parser.hasToken(JsonToken.VALUE_STRING);
        base64Fields = base64Fields == null && !isString ? Set.of() : base64Fields;
        String value = input.readValue();
        if (field.endsWith(BASE64_SUFFIX)) {
            if (!isString) {
                throw text.syntaxError(position, "The field '" + field + "' must be text in double quotes.", null);
            }
            return CsvEntryReader.decodeBase64(text, position, value);
        }
        if (!StandardCharsets.UTF_8.newEncoder().canEncode(value)) {
            throw text.syntaxError(
                    position, "The text has an unpaired surrogate: \\ud800 to \\udfff must come in pairs.", null);
        }
        return Bytes.fromText(value);
    }
}
