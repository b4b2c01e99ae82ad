package kvctl.protocol;

// See HAZARDS A6.
/**
 * Thrown when received bytes violate the protocol. This is the only exception that decoding throws, and the connection
 * that delivered the bytes must not be used afterwards. The message is a single human-readable line.
 */
public final class ProtocolException extends Exception {
    /** Creates an exception whose one-line message says what is wrong with the received bytes. */
    public ProtocolException(String message) {
        super(message);
    }
}
