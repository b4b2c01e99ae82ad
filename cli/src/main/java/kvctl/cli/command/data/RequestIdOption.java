package kvctl.cli.command.data;

import kvctl.client.RequestId;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/**
 * The {@code --request-id} option of all write commands. The id is an idempotency key, with which a write of unknown
 * outcome can be retried safely.
 */
final class RequestIdOption {
    @Option(
            names = "--request-id",
            paramLabel = "ID",
            description = "Retry a write whose outcome was unknown, using the id from its error message. The write"
                    + " takes effect at most once.")
    private @Nullable String idText;

    /** Returns the request id that the user gave, or null if this is a new request and not a retry. */
    @Nullable
    RequestId id() {
        return idText == null ? null : RequestId.parse(idText);
    }
}
