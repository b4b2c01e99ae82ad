package kvctl.cli.command.data;

import kvctl.client.RequestId;
import picocli.CommandLine.Option;

/** The option of all writes that says which one it is. */
final class RequestOption {
    @Option(
            names = "--request-id",
            paramLabel = "ID",
            description = "Repeat an earlier write whose outcome was unknown, by the id in its message. The write "
                    + "takes effect at most once.")
    private String text;

    /** Null for a new request. */
    RequestId id() {
        return text == null ? null : RequestId.parse(text);
    }
}
