package kvctl.ops.output;

import kvctl.text.Bytes;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/**
 * Reads JSON whose parts are copied from the text instead of being generated again, so that numbers, escapes and
 * duplicate names stay as they are stored.
 */
public final class JsonText {
    /** Limits the indented text, which deep nesting can make hundreds of times longer than the value. */
    private static final int MAX_INDENTED_CHARS = 4 << 20;

    private static final JsonFactory FACTORY = new JsonFactory();

    private JsonText() {}

    /** Creates a parser whose character offsets are indexes into the text. */
    public static JsonParser createParser(String json) {
        return FACTORY.createParser(ObjectReadContext.empty(), json.toCharArray());
    }

    /** Returns the index at which the parser's current token begins. */
    public static int startOfToken(JsonParser parser) {
        return (int) parser.currentTokenLocation().getCharOffset();
    }

    static boolean isValid(String json) {
        try (JsonParser parser = createParser(json)) {
            parser.nextToken();
            return parser.skipChildren().nextToken() == null;
        } catch (JacksonException e) {
            return false;
        }
    }

    /** Indents text that begins with an object or array. Returns null if it is invalid or the result is too long. */
    static @Nullable String indent(Console console, String json) {
        StringBuilder out = new StringBuilder();
        try (JsonParser parser = createParser(json)) {
            JsonToken token = parser.nextToken();
            while (!parser.streamReadContext().inRoot() && out.length() <= MAX_INDENTED_CHARS) {
                int start = startOfToken(parser);
                JsonToken next = parser.nextToken();
                String text = stripSeparator(json, start, startOfToken(parser));
                out.append(console.colorize(colorOf(token), Bytes.toPrintable(Bytes.fromText(text), false)));
                if (token == JsonToken.PROPERTY_NAME) {
                    out.append(": ");
                } else if (!token.isStructStart() || !next.isStructEnd()) { // An empty one stays on one line.
                    int depth = parser.streamReadContext().getNestingDepth() - (next.isStructStart() ? 1 : 0);
                    out.append(token.isStructStart() || next.isStructEnd() ? "\n" : ",\n");
                    out.repeat("  ", depth);
                }
                token = next;
            }
            boolean isComplete = out.length() <= MAX_INDENTED_CHARS && parser.nextToken() == null;
            return isComplete ? out.append(token.asString()).append('\n').toString() : null;
        } catch (JacksonException e) {
            return null;
        }
    }

    /** Returns a token's text, given where it and the next token begin. */
    private static String stripSeparator(String json, int start, int nextStart) {
        int end = nextStart;
        while (" \t\r\n,:".indexOf(json.charAt(end - 1)) >= 0) {
            end--;
        }
        return json.substring(start, end);
    }

    private static Color colorOf(JsonToken token) {
        return switch (token) {
            case PROPERTY_NAME -> Color.CYAN;
            case VALUE_STRING -> Color.GREEN;
            default -> token.isScalarValue() ? Color.YELLOW : Color.PLAIN;
        };
    }
}
