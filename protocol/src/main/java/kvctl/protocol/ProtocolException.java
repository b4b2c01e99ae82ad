package kvctl.protocol;

/**
 * Thrown when received bytes violate the protocol. This is the only exception that decoding throws, and the connection
 * that delivered the bytes must not be used afterwards (HAZARDS A6). The message is a single human-readable line.
 */
public final class ProtocolException extends Exception {
    public ProtocolException(String message) {
        super(message);
    }
}
