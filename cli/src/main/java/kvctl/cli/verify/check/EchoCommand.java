package kvctl.cli.verify.check;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.IOException;
import java.util.concurrent.Callable;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Json;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.client.Programs;
import kvctl.protocol.ShardMap;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;

/**
 * Implements {@code kvctl check echo}, which tests that every node of an external program replies correctly to
 * Maelstrom's {@code echo} message.
 */
@Command(
        name = "echo",
        header = "Check that every node of your own program answers Maelstrom's echo.",
        description = "%nEach node gets 100 messages, one after the other. Exit codes: 0 if all came back, 11 if not.",
        footer = {"  Check the first exercise of a course:", "    kvctl check echo"})
final class EchoCommand implements Callable<Integer> {
    private static final int EACH = 100;

    private final Shell shell;

    EchoCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        ShardMap map = shell.connection().freshMap();
        if (!map.isOfPrograms()) {
            throw UserException.usage(
                    "'check echo' is for your own program, and this cluster runs kvctl's store.",
                    "kvctl cluster up --program COMMAND");
        }
        String wrong = null;
        int sent = 0;
        for (; sent < EACH * map.nodes().size() && wrong == null; sent++) {
            wrong = echo(map.nodes().get(sent % map.nodes().size()), "Please echo " + sent);
        }
        try (Rows rows =
                shell.row("check-echo", Column.text("verdict"), Column.number("messages"), Column.text("reason"))) {
            rows.row(wrong == null ? "ok" : "violated", sent, wrong);
        }
        return (wrong == null ? ExitCode.OK : ExitCode.VIOLATED).code();
    }

    /**
     * Sends one echo message to a node and verifies the reply.
     *
     * @return a description of the incorrect reply, or null if the reply is correct
     */
    private String echo(ShardMap.Node node, String text) throws IOException {
        String body = new Json()
                .open('{')
                .name("type")
                .text("echo")
                .name("echo")
                .text(text)
                .close('}')
                .toString();
        String reply = shell.connection().ask(client -> Programs.send(client, node.nodeId(), body));
        return "echo_ok".equals(field(reply, "type")) && text.equals(field(reply, "echo"))
                ? null
                : node.name() + " was sent " + body + ", and replied " + Bytes.toPrintable(Bytes.of(reply), false);
    }

    /**
     * Returns the value of a top-level string field of a JSON object, or null if the field is missing or not a string.
     */
    private static String field(String object, String wanted) throws IOException {
        try (JsonParser in = new JsonFactory().createParser(object)) {
            in.nextToken();
            for (String name = in.nextFieldName(); name != null; name = in.nextFieldName()) {
                if (in.nextToken() == JsonToken.VALUE_STRING && name.equals(wanted)) {
                    return in.getText();
                }
                in.skipChildren();
            }
            return null;
        }
    }
}
