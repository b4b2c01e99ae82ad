package kvctl.client;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ByteChannel;
import java.nio.channels.SocketChannel;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;

/**
 * A TLS layer over a non-blocking socket channel. Every read or write advances the handshake, and writes accept no data
 * until the handshake is complete. A client exchanges no data unless the server's certificate names its host. This
 * class is not thread-safe.
 */
final class TlsChannel implements ByteChannel {
    private static final int BUFFERED_PACKETS = 4;
    private static final ByteBuffer EMPTY_BUFFER = ByteBuffer.allocate(0);

    private final SocketChannel socket;
    private final SSLEngine engine;

    /** Encrypted bytes received from the socket and not yet decrypted. The buffer is kept ready for further filling. */
    private final ByteBuffer encryptedIn;

    /** Encrypted bytes that have not been written to the socket yet. They must be sent before any other data. */
    private final ByteBuffer encryptedOut;

    private boolean writeFailed;
    private boolean isHostVerified;

    TlsChannel(SocketChannel socket, SSLEngine engine) throws SSLException {
        this.socket = socket;
        this.engine = engine;
        int packetBytes = engine.getSession().getPacketBufferSize();
        this.encryptedIn = ByteBuffer.allocate(BUFFERED_PACKETS * packetBytes);
        this.encryptedOut = ByteBuffer.allocate(BUFFERED_PACKETS * packetBytes).flip();
        engine.beginHandshake();
    }

    /**
     * Reads and decrypts the data that is available without blocking.
     *
     * @param plain the destination, which must have space for {@value #BUFFERED_PACKETS} TLS packets so that no
     *     received data is left unread
     */
    @Override
    public int read(ByteBuffer plain) throws IOException {
        int before = plain.position();
        boolean endOfStream = socket.read(encryptedIn) < 0;
        encryptedIn.flip();
        SSLEngineResult result;
        do {
            result = decrypt(plain);
            advanceHandshake();
        } while (result.getStatus() == SSLEngineResult.Status.OK
                && result.bytesConsumed() + result.bytesProduced() > 0);
        encryptedIn.compact();
        if (plain.position() > before) {
            verifyHost();
            return plain.position() - before;
        }
        boolean closed = endOfStream || result.getStatus() == SSLEngineResult.Status.CLOSED;
        if (closed && !isHandshakeComplete()) {
            throw new SSLException(
                    "connection closed during the handshake: does the node's topology have a tls: setting?");
        }
        return closed ? -1 : 0;
    }

    private SSLEngineResult decrypt(ByteBuffer plain) throws SSLException {
        try {
            return engine.unwrap(encryptedIn, plain);
        } catch (RuntimeException e) {
            throw new SSLException(e); // The engine rethrows unchecked exceptions of its trust and key managers.
        }
    }

    /** Encrypts and writes as much data as the socket accepts without blocking. */
    @Override
    public int write(ByteBuffer plain) throws IOException {
        int before = plain.position();
        advanceHandshake();
        boolean encrypted = true;
        while (flush() && encrypted && plain.hasRemaining() && isHandshakeComplete()) {
            verifyHost();
            encrypted = encrypt(plain);
        }
        return plain.position() - before;
    }

    /**
     * Returns whether encrypted output is waiting for the socket to become writable. If it is not, any unwritten data
     * is waiting for the peer instead.
     */
    boolean isWriteBlocked() {
        return encryptedOut.hasRemaining();
    }

    private void verifyHost() throws SSLException {
        if (!isHostVerified && engine.getUseClientMode()) {
            HostNameCheck.verify(engine.getPeerHost(), engine.getSession());
        }
        isHostVerified = true;
    }

    private boolean isHandshakeComplete() {
        return engine.getHandshakeStatus() == HandshakeStatus.NOT_HANDSHAKING;
    }

    private void advanceHandshake() throws IOException {
        while (true) {
            HandshakeStatus status = engine.getHandshakeStatus();
            if (status == HandshakeStatus.NEED_TASK) {
                engine.getDelegatedTask().run();
            } else if (status != HandshakeStatus.NEED_WRAP || !encrypt(EMPTY_BUFFER)) {
                flush();
                return;
            }
        }
    }

    /**
     * Encrypts data into the output buffer. Returns false if that buffer is full or the peer has closed the TLS
     * session.
     */
    private boolean encrypt(ByteBuffer plain) throws SSLException {
        encryptedOut.compact();
        try {
            return engine.wrap(plain, encryptedOut).getStatus() == SSLEngineResult.Status.OK;
        } catch (RuntimeException e) {
            throw new SSLException(e); // As in decrypt.
        } finally {
            encryptedOut.flip();
        }
    }

    /** Writes buffered encrypted data to the socket, and returns true if all of it has been written. */
    private boolean flush() throws IOException {
        try {
            if (encryptedOut.hasRemaining()) {
                socket.write(encryptedOut);
            }
            return !encryptedOut.hasRemaining();
        } catch (IOException writeError) {
            throw diagnoseWriteFailure(writeError);
        }
    }

    /**
     * Returns the most informative exception for a failed write. A peer that rejects a certificate sends a TLS alert
     * before it disconnects, and that alert may still be readable.
     */
    private IOException diagnoseWriteFailure(IOException writeError) {
        if (writeFailed) {
            return writeError;
        }
        writeFailed = true;
        try {
            read(ByteBuffer.allocate(encryptedIn.capacity()));
            return writeError;
        } catch (IOException readError) {
            return readError;
        }
    }

    @Override
    public boolean isOpen() {
        return socket.isOpen();
    }

    /** Closes the socket, after sending a TLS close_notify alert if that is possible without blocking. */
    @Override
    public void close() throws IOException {
        try (socket) {
            engine.closeOutbound();
            if (socket.isConnected()) {
                advanceHandshake();
            }
        }
    }
}
