package kvctl.node.external;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.io.JsonStringEncoder;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.UncheckedIOException;

/**
 * A message in the Maelstrom protocol.
 *
 * @param src the source as specified by the sender; a node that forwards a request may name the original client
 * @param type the {@code type} field of the body, or an empty string if there is none
 * @param body the body exactly as it was written, which is a JSON object on one line
 */
record MaelstromMessage(String src, String dest, String type, String body) {
    private static final JsonFactory PARSERS = new JsonFactory();
    private static final JsonMapper TREES = new JsonMapper();

    /** Thrown when text is not a valid Maelstrom message. The exception message gives a short reason. */
    static final class Malformed extends Exception {
        private static final long serialVersionUID = 1;

        Malformed(String why, Throwable cause) {
            super(why, cause);
        }
    }

    static MaelstromMessage of(String src, String dest, ObjectNode body) {
        return new MaelstromMessage(src, dest, body.path("type").asText(), body.toString());
    }

    static ObjectNode body(String type) {
        return TREES.createObjectNode().put("type", type);
    }

    /**
     * Parses a line of program output. Most messages are only forwarded, so the body is not parsed into a tree.
     *
     * @param defaultSrc the node that wrote the line, which is the source unless the line specifies one
     */
    static MaelstromMessage parse(String line, String writer) throws Malformed {
        try (JsonParser in = PARSERS.createParser(line)) {
            if (in.nextToken() != JsonToken.START_OBJECT) {
                throw new Malformed("it is no JSON object", null);
            }
            MaelstromMessage packet = fields(in, line, writer);
            if (in.nextToken() != null) {
                throw new Malformed("more follows on the same line", null);
            }
            return packet;
        } catch (IOException e) {
            boolean isCut = line.strip().startsWith("{") && !line.strip().endsWith("}");
            throw new Malformed(isCut ? "it does not end on its line" : "it is no JSON", e);
        }
    }

    private static MaelstromMessage fields(JsonParser in, String line, String writer) throws IOException, Malformed {
        String src = writer;
        String dest = null;
        String type = "";
        String body = null;
        for (String name = in.nextFieldName(); name != null; name = in.nextFieldName()) {
            JsonToken token = in.nextToken();
            if (name.equals("body") && token == JsonToken.START_OBJECT) {
                int from = (int) in.currentTokenLocation().getCharOffset();
                type = type(in);
                body = line.substring(from, (int) in.currentTokenLocation().getCharOffset() + 1);
            } else if (token == JsonToken.VALUE_STRING) {
                src = name.equals("src") ? in.getText() : src;
                dest = name.equals("dest") ? in.getText() : dest;
            }
            in.skipChildren();
        }
        if (dest == null || body == null) {
            throw new Malformed(dest == null ? "it has no name in \"dest\"" : "it has no object in \"body\"", null);
        }
        return new MaelstromMessage(src, dest, type, body);
    }

    /**
     * Consumes the rest of the message body and returns its {@code type} field, or an empty string if there is none.
     */
    private static String type(JsonParser in) throws IOException {
        String type = "";
        for (String name = in.nextFieldName(); name != null; name = in.nextFieldName()) {
            type = in.nextToken() == JsonToken.VALUE_STRING && name.equals("type") ? in.getText() : type;
            in.skipChildren();
        }
        return type;
    }

    /** Parses a message body entered by a user, which must be a single JSON object with a {@code type} field. */
    static ObjectNode typed(String body) throws Malformed {
        try (JsonParser in = TREES.createParser(body)) {
            JsonNode tree = in.readValueAsTree();
            if (tree instanceof ObjectNode object && object.path("type").isTextual() && in.nextToken() == null) {
                return object;
            }
            throw new Malformed("it is not one JSON object with a \"type\"", null);
        } catch (IOException e) {
            throw new Malformed("it is no JSON", e);
        }
    }

    JsonNode tree() {
        try {
            return TREES.readTree(body);
        } catch (JsonProcessingException e) {
            throw new UncheckedIOException("a body that was read once is JSON", e);
        }
    }

    /** Encodes this message as the newline-terminated JSON line that a program receives. */
    byte[] line(long id) {
        JsonStringEncoder quoted = JsonStringEncoder.getInstance();
        StringBuilder line = new StringBuilder(body.length() + 64);
        quoted.quoteAsString(src, line.append("{\"id\":").append(id).append(",\"src\":\""));
        quoted.quoteAsString(dest, line.append("\",\"dest\":\""));
        return line.append("\",\"body\":").append(body).append("}\n").toString().getBytes(UTF_8);
    }
}
