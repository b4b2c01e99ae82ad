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
 * until the handshake is complete. This class is not thread-safe.
 */
final class TlsChannel implements ByteChannel {
    private static final int PACKETS = 4;
    private static final ByteBuffer NOTHING = ByteBuffer.allocate(0);

    private final SocketChannel socket;
    private final SSLEngine engine;

    /** Encrypted bytes received from the socket and not yet decrypted. The buffer is kept ready for further filling. */
    private final ByteBuffer received;

    /** Encrypted bytes that have not been written to the socket yet. They must be sent before any other data. */
    private final ByteBuffer sealed;

    private boolean refused;

    TlsChannel(SocketChannel socket, SSLEngine engine) throws SSLException {
        this.socket = socket;
        this.engine = engine;
        int packetBytes = engine.getSession().getPacketBufferSize();
        this.received = ByteBuffer.allocate(PACKETS * packetBytes);
        this.sealed = ByteBuffer.allocate(PACKETS * packetBytes).flip();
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
        boolean ended = socket.read(received) < 0;
        received.flip();
        SSLEngineResult result;
        do {
            result = engine.unwrap(received, plain);
            shakeHands();
        } while (result.getStatus() == SSLEngineResult.Status.OK
                && result.bytesConsumed() + result.bytesProduced() > 0);
        received.compact();
        if (plain.position() > before) {
            return plain.position() - before;
        }
        boolean over = ended || result.getStatus() == SSLEngineResult.Status.CLOSED;
        if (over && !isOpenForData()) {
            throw new SSLException("it ended the handshake: does it have tls: in its topology?");
        }
        return over ? -1 : 0;
    }

    /** Encrypts and writes as much data as the socket accepts without blocking. */
    @Override
    public int write(ByteBuffer plain) throws IOException {
        int before = plain.position();
        shakeHands();
        boolean taken = true;
        while (flush() && taken && plain.hasRemaining() && isOpenForData()) {
            taken = seal(plain);
        }
        return plain.position() - before;
    }

    /**
     * Returns whether encrypted output is waiting for the socket to become writable. If it is not, any unwritten data
     * is waiting for the peer instead.
     */
    boolean isBlocked() {
        return sealed.hasRemaining();
    }

    private boolean isOpenForData() {
        return engine.getHandshakeStatus() == HandshakeStatus.NOT_HANDSHAKING;
    }

    private void shakeHands() throws IOException {
        while (true) {
            HandshakeStatus status = engine.getHandshakeStatus();
            if (status == HandshakeStatus.NEED_TASK) {
                engine.getDelegatedTask().run();
            } else if (status != HandshakeStatus.NEED_WRAP || !seal(NOTHING)) {
                flush();
                return;
            }
        }
    }

    /**
     * Encrypts data into the output buffer. Returns false if that buffer is full or the peer has closed the TLS
     * session.
     */
    private boolean seal(ByteBuffer plain) throws SSLException {
        sealed.compact();
        try {
            return engine.wrap(plain, sealed).getStatus() == SSLEngineResult.Status.OK;
        } finally {
            sealed.flip();
        }
    }

    /** Writes buffered encrypted data to the socket, and returns true if all of it has been written. */
    private boolean flush() throws IOException {
        try {
            if (sealed.hasRemaining()) {
                socket.write(sealed);
            }
            return !sealed.hasRemaining();
        } catch (IOException broken) {
            throw lastWords(broken);
        }
    }

    /**
     * Returns the most informative exception for a failed write. A peer that rejects a certificate sends a TLS alert
     * before it disconnects, and that alert may still be readable.
     */
    private IOException lastWords(IOException broken) {
        if (refused) {
            return broken;
        }
        refused = true;
        try {
            read(ByteBuffer.allocate(received.capacity()));
            return broken;
        } catch (IOException said) {
            return said;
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
                shakeHands();
            }
        }
    }
}
