package kvctl.node.resp;

/**
 * Signals input that is not valid RESP, after which the connection is closed. The client receives the message after the
 * prefix "Protocol error: ".
 */
final class RespException extends Exception {
    private static final long serialVersionUID = 1;

    RespException(String message) {
        super(message, null, false, false);
    }
}
