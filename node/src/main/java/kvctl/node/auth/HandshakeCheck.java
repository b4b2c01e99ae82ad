package kvctl.node.auth;

import java.nio.ByteBuffer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import kvctl.protocol.Tls;
import org.jspecify.annotations.Nullable;

/**
 * Performs a TLS handshake in memory, to find out whether a node's certificate will be accepted before the node uses
 * it. This applies the same rules as a real connection: validity period, chain of trust, key usage and host name.
 */
public final class HandshakeCheck {
    private static final int BUFFER_BYTES = 128 << 10;

    /** A limit on the rounds of exchanging records, far above what a handshake needs. */
    private static final int MAX_ROUNDS = 100;

    private HandshakeCheck() {}

    /**
     * Returns why a party with the same trusted authorities would reject the node under the given host name, as
     * {@link Tls#problem} describes it, or null if the handshake succeeds.
     */
    public static @Nullable String findProblem(Tls node, String host) {
        SSLEngine client = node.dialling(host, -1);
        SSLEngine server = node.accepting();
        server.setWantClientAuth(false);
        ByteBuffer toServer = ByteBuffer.allocate(BUFFER_BYTES);
        ByteBuffer toClient = ByteBuffer.allocate(BUFFER_BYTES);
        ByteBuffer plaintext = ByteBuffer.allocate(BUFFER_BYTES);
        try {
            client.beginHandshake();
            server.beginHandshake();
            for (int i = 0; i < MAX_ROUNDS && client.getHandshakeStatus() != HandshakeStatus.NOT_HANDSHAKING; i++) {
                advance(client, toClient, toServer, plaintext);
                advance(server, toServer, toClient, plaintext);
            }
            return null;
        } catch (SSLException e) {
            return Tls.problem(e);
        }
    }

    private static void advance(SSLEngine engine, ByteBuffer in, ByteBuffer out, ByteBuffer plaintext)
            throws SSLException {
        HandshakeStatus status = engine.getHandshakeStatus();
        if (status == HandshakeStatus.NEED_TASK) {
            engine.getDelegatedTask().run();
        } else if (status == HandshakeStatus.NEED_WRAP) {
            engine.wrap(ByteBuffer.allocate(0), out);
        } else if (status == HandshakeStatus.NEED_UNWRAP) {
            engine.unwrap(in.flip(), plaintext);
            in.compact();
        }
    }
}
