package kvctl.node.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.protocol.EntryText;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Hello;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.Test;

final class OlderClientsTest {
    private static final Fault RULE = new Fault.DropReplies(2);

    private static Hello helloOf(int version) {
        return new Hello(Hello.Role.CLIENT, "", 0, "", 0, 1, version, 0, "", "", 0);
    }

    private static Response faultsWith(Fault rule) {
        return new Response.FaultsReply(
                List.of(new FaultStatus("f1", "drop n2 replies", 7, 1, 0, List.of(new FaultStatus.Rule(rule, 3, 0)))));
    }

    private static Response entriesWith(String text) {
        return new Response.EntryTextsReply(List.of(new EntryText(1, 2, 3, text)));
    }

    @Test
    void droppedRepliesNeverReachAPeerOfVersion15() {
        assertThat(OlderClients.adapt(faultsWith(RULE), helloOf(15))).isEqualTo(faultsWith(new Fault.ClockJump(2, 0)));
        assertThat(OlderClients.adapt(faultsWith(RULE), helloOf(16))).isEqualTo(faultsWith(RULE));
        assertThat(new Request.InjectFault("f1", "", List.of(RULE), 0, 0).leastVersion())
                .isEqualTo(16);
    }

    @Test
    void clientOfVersion15IsNotToldOfASpareNode() {
        Response.MergedPage page = new Response.MergedPage(List.of(), new byte[0], List.of(1L), 1, 2, 3);

        assertThat(OlderClients.adapt(page, helloOf(15))).isEqualTo(page.withSpareNode(0));
        assertThat(OlderClients.adapt(page, helloOf(16))).isEqualTo(page);
    }

    @Test
    void clientOfVersion15GetsEntriesWithoutKeysAndNewMarks() {
        Response marked = new Response.EntryTextsReply(
                List.of(new EntryText(1, 2, 3, "a=b (changed nothing: duplicate)", List.of("a"))));

        assertThat(OlderClients.adapt(marked, helloOf(15))).isEqualTo(entriesWith("a=b"));
        assertThat(OlderClients.adapt(marked, helloOf(16))).isEqualTo(marked);
    }
}
