package kvctl.node.external;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests parsing and encoding of Maelstrom messages, including random and corrupt input. */
final class MaelstromMessageTest {
    private static final List<String> WORDS =
            List.of("type", "body", "dest", "}", "\"", "\\", "\n", "\t", "दिल्ली", "😀", "");

    @Test
    void aBodyArrivesAsItWasWritten() throws Exception {
        String body =
                "{ \"n\": 1.10, \"big\": 123456789012345678901234567890, \"in\": {\"type\": \"no\"}, \"type\": \"x\" }";
        MaelstromMessage packet =
                MaelstromMessage.parse("{\"body\": " + body + ", \"more\": [{}], \"dest\": \"n2\"}", "n1");
        assertThat(packet).isEqualTo(new MaelstromMessage("n1", "n2", "x", body));
        assertThat(new String(packet.line(7), UTF_8))
                .isEqualTo("{\"id\":7,\"src\":\"n1\",\"dest\":\"n2\",\"body\":" + body + "}\n");
    }

    @Test
    void anyMessageIsReadBackTheSame() throws Exception {
        SplittableRandom random = new SplittableRandom(1);
        for (int i = 0; i < 2_000; i++) {
            ObjectNode body = MaelstromMessage.body(word(random)).set("x", json(random, 4));
            // Include some long strings, because Jackson reads those in chunks.
            body.put("long", "é".repeat(i % 100 == 0 ? 40_000 : 0));
            MaelstromMessage packet = MaelstromMessage.of(word(random), word(random), body);
            MaelstromMessage read = MaelstromMessage.parse(new String(packet.line(i), UTF_8).strip(), "n1");
            assertThat(read).isEqualTo(packet);
            assertThat(read.tree()).isEqualTo(body);
        }
    }

    @Test
    void aDamagedLineIsRefusedOrHasABodyThatIsJson() {
        SplittableRandom random = new SplittableRandom(2);
        int refused = 0;
        for (int i = 0; i < 5_000; i++) {
            MaelstromMessage packet =
                    MaelstromMessage.of("n1", "n2", MaelstromMessage.body("t").set("x", json(random, 3)));
            StringBuilder line = new StringBuilder(new String(packet.line(i), UTF_8).strip());
            int at = random.nextInt(line.length());
            line.replace(at, at + random.nextInt(3), word(random));
            try {
                assertThat(MaelstromMessage.parse(line.toString(), "n1").tree().isObject())
                        .isTrue();
            } catch (MaelstromMessage.Malformed e) {
                refused++;
            }
        }
        assertThat(refused).isBetween(1_000, 4_900);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "starting up | it is no JSON",
                "42 | it is no JSON object",
                "{ | it does not end on its line",
                "{'dest': 'n2', 'body': {}} | it is no JSON",
                "{\"body\": {}} | it has no name in \"dest\"",
                "{\"dest\": \"n2\", \"body\": \"x\"} | it has no object in \"body\"",
                "{\"dest\": \"n2\", \"body\": {}}{} | more follows on the same line"
            })
    void aLineThatIsNoMessageSaysWhy(String line, String why) {
        assertThatThrownBy(() -> MaelstromMessage.parse(line, "n1")).hasMessage(why);
    }

    private static String word(SplittableRandom random) {
        return WORDS.get(random.nextInt(WORDS.size()));
    }

    private static JsonNode json(SplittableRandom random, int depth) {
        JsonNodeFactory nodes = JsonNodeFactory.instance;
        return switch (random.nextInt(depth == 0 ? 3 : 5)) {
            case 0 -> nodes.numberNode(random.nextInt());
            case 1 -> nodes.textNode(word(random));
            case 2 -> nodes.nullNode();
            case 3 -> nodes.arrayNode().add(json(random, depth - 1)).add(json(random, depth - 1));
            default -> nodes.objectNode().set(word(random), json(random, depth - 1));
        };
    }
}
