package kvctl.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import kvctl.protocol.Response.Code;
import org.junit.jupiter.api.Test;

/** Pins the phrases of refusals that nodes and clients of earlier releases send or match. */
final class RefusalTextTest {
    @Test
    void releasedPhrasesAreUnchanged() {
        assertThat(RefusalText.BY_PEER).isEqualTo("refused: ");
        assertThat(RefusalText.ofUnknownDirectory("a", "b"))
                .isEqualTo(
                        "a no longer has the data directory that b knows, so it may have forgotten votes and writes");
    }

    private static Response.Refused transmit(Code code, String message, int leaderId) throws ProtocolException {
        BytesWriter out = new BytesWriter();
        ResponseCodec.write(out, new Response.Refused(code, message, leaderId));
        return (Response.Refused) ResponseCodec.read(new BytesReader(out.toBytes()));
    }

    private static List<RefusalFact> factsOf(Code code, String message, int leaderId) throws ProtocolException {
        return Stream.of(RefusalFact.values())
                .filter(transmit(code, message, leaderId)::states)
                .toList();
    }

    @Test
    void quotedKeysLeadersAndMinutesAreNotFacts() throws ProtocolException {
        assertThat(factsOf(Code.BAD_REQUEST, "'" + Txn.NO_INTEGER + "' is in another shard.", 0))
                .isEmpty();
        assertThat(factsOf(Code.SESSION_EXPIRED, "", Integer.MAX_VALUE)).isEmpty();
        for (Code code : Code.values()) {
            assertThat(factsOf(code, "", 2 * 4096 - 1)).isEmpty();
        }
    }

    @Test
    void everyFactSurvivesTheWire() throws ProtocolException {
        for (RefusalFact fact : RefusalFact.values()) {
            Response.Refused sent = fact.refuse("");
            assertThat(factsOf(sent.code(), "", sent.leaderId())).containsExactly(fact);
        }
    }
}
