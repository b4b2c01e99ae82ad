package kvctl.cli.verify.check;

import java.util.concurrent.Callable;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.JsonWriter;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.Shell;
import kvctl.client.Programs;
import kvctl.protocol.ShardMap;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/**
 * Implements {@code kvctl check echo}, which tests that every node of an external program replies correctly to
 * Maelstrom's {@code echo} message.
 */
@Command(
        name = "echo",
        header = "Check that every node of your own program answers Maelstrom's echo.",
        description = "%nEach node gets 100 messages, one after the other. Exit codes: 0 if all came back, 11 if not.",
        footer = {"  Check the first exercise of a course:", "    kvctl check echo"})
public final class EchoCheckCommand implements Callable<Integer> {
    private static final int MESSAGES_PER_NODE = 100;

    private final Shell shell;

    public EchoCheckCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        ShardMap map = shell.connection().fetchShardMap();
        if (!map.isOfPrograms()) {
            throw UserException.usage(
                    "'check echo' is for your own program, and this cluster runs kvctl's store.",
                    "kvctl cluster up --program COMMAND");
        }
        String mismatch = null;
        int sent = 0;
        for (; sent < MESSAGES_PER_NODE * map.nodes().size() && mismatch == null; sent++) {
            mismatch = verifyEcho(map.nodes().get(sent % map.nodes().size()), "Please echo " + sent);
        }
        try (RowWriter rows = shell.output()
                .openSingleRowWriter(
                        "check-echo",
                        Column.ofText("verdict"),
                        Column.ofInteger("messages"),
                        Column.ofText("reason"))) {
            rows.writeRow(mismatch == null ? "ok" : "violated", sent, mismatch);
        }
        return (mismatch == null ? ExitCode.OK : ExitCode.VIOLATED).code();
    }

    /**
     * Sends one echo message to a node and verifies the reply.
     *
     * @return a description of the incorrect reply, or null if the reply is correct
     */
    private @Nullable String verifyEcho(ShardMap.Node node, String text) {
        String body = new JsonWriter()
                .beginContainer('{')
                .writeField("type", "echo")
                .writeField("echo", text)
                .endContainer('}')
                .toString();
        String reply = shell.connection().sendAndAwait(client -> Programs.send(client, node.nodeId(), body));
        return "echo_ok".equals(readStringField(reply, "type")) && text.equals(readStringField(reply, "echo"))
                ? null
                : node.name() + " was sent " + body + ", and replied "
                        + Bytes.toPrintable(Bytes.fromText(reply), false);
    }

    /**
     * Returns the value of a top-level string field of a JSON object, or null if the field is missing or not a string.
     */
    private static @Nullable String readStringField(String json, String fieldName) {
        try (JsonParser in = new JsonFactory().createParser(ObjectReadContext.empty(), json)) {
            in.nextToken();
            for (String name = in.nextName(); name != null; name = in.nextName()) {
                if (in.nextToken() == JsonToken.VALUE_STRING && name.equals(fieldName)) {
                    return in.getString();
                }
                in.skipChildren();
            }
            return null;
        }
    }
}
