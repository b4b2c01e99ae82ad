package kvctl.cli.command.script;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.ops.output.JsonText;
import kvctl.ops.output.KeyTextCodec;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/** Selects a field of a command's JSON result for {@code expect --field}. */
final class ResultField {
    private static final int MAX_LISTED_FIELDS = 30;

    private ResultField() {}

    /**
     * Returns the text of the field at a dotted path, with one line for each row or list element that has the field.
     *
     * @param expectation the start of the error message if there is no such field
     */
    static byte[] select(byte[] result, String path, String expectation) {
        String document = Bytes.toText(result);
        String[] names = path.split("\\.", -1);
        Map<String, String> top = membersOf(document);
        List<String> values = List.of(top.containsKey(names[0]) ? document : top.getOrDefault("rows", document));
        for (String name : names) {
            List<Map<String, String>> parents =
                    values.stream().flatMap(value -> expand(value, name)).toList();
            values = parents.stream()
                    .map(parent -> parent.get(name))
                    .filter(Objects::nonNull)
                    .toList();
            if (values.isEmpty()) {
                throw new UserException(
                        ExitCode.EXPECTATION,
                        expectation + "but there is no field '" + name + "'.",
                        listFields(parents));
            }
        }
        return Bytes.fromText(String.join("\n", values));
    }

    /** Returns the members among which to look for a name. In a list, a name that is no index applies to each element. */
    private static Stream<Map<String, String>> expand(String value, String name) {
        Map<String, String> members = membersOf(value);
        return value.stripLeading().startsWith("[") && !name.matches("[0-9]+")
                ? members.values().stream().map(ResultField::membersOf)
                : Stream.of(members);
    }

    /** Returns the fields of a JSON object, or the elements of a list by index. Strings are decoded, and all else stays text. */
    private static Map<String, String> membersOf(String json) {
        Map<String, String> members = new LinkedHashMap<>();
        try (JsonParser parser = JsonText.createParser(json)) {
            JsonToken first = parser.nextToken();
            while (first != null && first.isStructStart() && !parser.nextValue().isStructEnd()) {
                String name = first == JsonToken.START_ARRAY ? Integer.toString(members.size()) : parser.currentName();
                if (parser.currentToken().isStructStart()) {
                    int start = JsonText.startOfToken(parser);
                    parser.skipChildren();
                    members.put(name, json.substring(start, JsonText.startOfToken(parser) + 1));
                } else {
                    members.put(name, parser.getString());
                }
            }
            return members;
        } catch (JacksonException e) {
            return Map.of(); // Text that is not JSON has no fields.
        }
    }

    private static String listFields(List<Map<String, String>> parents) {
        String names = parents.stream()
                .flatMap(parent -> parent.keySet().stream())
                .distinct()
                .limit(MAX_LISTED_FIELDS)
                .map(name -> KeyTextCodec.formatForMessage(Bytes.fromText(name)))
                .collect(Collectors.joining(", "));
        return names.isEmpty() ? "there is no row or JSON object to look in" : "the fields are " + names;
    }
}
