package kvctl.node;

/** Thrown when a node cannot run with the given configuration or data. The message is a single line for the user. */
public final class NodeException extends RuntimeException {
    public NodeException(String message) {
        super(message);
    }
}
