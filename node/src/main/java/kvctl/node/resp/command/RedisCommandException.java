package kvctl.node.resp.command;

/**
 * An error in a single command, thrown before the command changes anything. As in Redis, the other commands of the same
 * transaction still run.
 */
final class RedisCommandException extends RuntimeException {
    static final String SYNTAX_ERROR = "ERR syntax error";

    private static final long serialVersionUID = 1;

    /**
     * Creates an exception whose message becomes the command's error reply.
     *
     * @param message the error text, in the format that {@link Reply#error} expects
     */
    RedisCommandException(String message) {
        super(message, null, false, false);
    }
}
