package kvctl.node.resp.command;

/** The error of one command, thrown before it changes anything. The other commands of its draft go on, as in Redis. */
final class RedisCommandException extends RuntimeException {
    static final String SYNTAX = "ERR syntax error";

    private static final long serialVersionUID = 1;

    /** @param message as for {@link Reply#error} */
    RedisCommandException(String message) {
        super(message, null, false, false);
    }
}
