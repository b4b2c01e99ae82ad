package kvctl.node.external;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests how requests from the kvctl client are deduplicated and translated for an external program, and how its replies
 * are handled.
 */
final class RequestsTest {
    private static final Request.Tag TAG = new Request.Tag(1, 2, 3, 1);
    private static final Request PUT = new Request.Put(TAG, bytes("k"), bytes("v"));

    private final WriteDeduplicator writes = new WriteDeduplicator();
    private final List<Response> answers = new ArrayList<>();
    private final List<Consumer<Response>> asked = new ArrayList<>();

    @Test
    void aRepeatedWriteWaitsForTheFirstAnswer() {
        Response written = new Response.Written(0, 0, 1, 0);
        writes.once(TAG, answers::add, asked::add);
        writes.once(TAG, answers::add, asked::add);
        asked.get(0).accept(written);
        writes.once(TAG, answers::add, asked::add);
        assertThat(asked).hasSize(1);
        assertThat(answers).containsExactly(written, written, written);
    }

    @Test
    void onlyAWriteThatHasNotHappenedIsSentAgain() {
        writes.once(TAG, answers::add, asked::add);
        asked.get(0).accept(new Response.Refused(Code.NOT_LEADER, "", 0));
        writes.once(TAG, answers::add, asked::add);
        asked.get(1).accept(new Response.Refused(Code.LOST_LEADERSHIP, "", 0));
        writes.once(TAG, answers::add, asked::add);
        assertThat(asked).hasSize(2);
        assertThat(answers).hasSize(3);
    }

    @ParameterizedTest
    @CsvSource({
        "1,true",
        "10,true",
        "11,true",
        "12,true",
        "14,true",
        "20,true",
        "22,true",
        "30,true",
        "0,false",
        "13,false",
        "1000,false"
    })
    void anErrorIsDefiniteAsMaelstromSays(int code, boolean isDefinite) {
        MaelstromMessage reply =
                MaelstromMessage.of("n1", "c1", MaelstromMessage.body("error").put("code", code));
        Response response = LinKv.response(PUT, "write", reply, reply.tree());
        assertThat(((Response.Refused) response).code().definite()).isEqualTo(isDefinite);
    }

    @Test
    void onlyNumbersThatComeBackTheSameBecomeNumbers() throws Exception {
        assertThat(LinKv.body(new Request.CasValue(TAG, bytes("7"), bytes("007"), bytes("-12"))))
                .hasToString("{\"type\":\"cas\",\"key\":7,\"from\":\"007\",\"to\":-12}");
        assertThatThrownBy(() -> LinKv.body(new Request.Get(new byte[] {-1}))).hasMessageContaining("UTF-8");
        assertThatThrownBy(() -> LinKv.body(new Request.Delete(TAG, bytes("k"))))
                .hasMessageContaining("no 'delete'");
    }

    @Test
    void aReplyCountsOnceAndOnlyForItsClient() {
        Clients clients = new Clients();
        List<MaelstromMessage> replies = new ArrayList<>();
        assertThat(clients.ask(5, "n1", MaelstromMessage.body("read"), 100, (reply, body) -> replies.add(reply))
                        .src())
                .isEqualTo("c1");
        assertThat(clients.ask(6, "n1", MaelstromMessage.body("read"), 100, (reply, body) -> replies.add(reply))
                        .src())
                .isEqualTo("c2");
        assertThat(clients.replied(reply("c2", 5))).contains("c2 has sent no request");
        assertThat(clients.replied(reply("c1", 5))).isNull();
        assertThat(clients.replied(reply("c1", 5))).as("repeated").isNull();
        clients.expire(100);
        assertThat(clients.replied(reply("c2", 6))).as("late").isNull();
        assertThat(replies).containsExactly(reply("c1", 5), null);
    }

    @Test
    void theServicesAreStoresOfTheirOwn() throws Exception {
        Services services = new Services();
        assertThat(ask(services, "lin-kv", "'cas','key':1,'from':1,'to':2")).contains("\"code\":20");
        assertThat(ask(services, "lin-kv", "'cas','key':1,'from':1,'to':[2],'create_if_not_exists':true"))
                .contains("cas_ok");
        assertThat(ask(services, "lin-kv", "'cas','key':1,'from':1,'to':3")).contains("\"code\":22");
        assertThat(ask(services, "lin-kv", "'read','key':1,'msg_id':9"))
                .isEqualTo("{\"type\":\"read_ok\",\"value\":[2],\"in_reply_to\":9}");
        assertThat(ask(services, "seq-kv", "'read','key':1")).contains("\"code\":20");
        assertThat(ask(services, "lin-tso", "'ts'")).isLessThan(ask(services, "lin-tso", "'ts'"));
    }

    private static String ask(Services services, String service, String body) throws MaelstromMessage.Malformed {
        return services.answer(service, MaelstromMessage.typed(("{'type':" + body + "}").replace('\'', '"')))
                .toString();
    }

    private static MaelstromMessage reply(String client, long id) {
        return MaelstromMessage.of(
                "n1", client, MaelstromMessage.body("read_ok").put("in_reply_to", id));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
