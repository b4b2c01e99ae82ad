package kvctl.node.net;

import io.netty.channel.Channel;
import java.security.cert.Certificate;
import java.security.cert.CertificateEncodingException;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.Consumer;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.memory.MemoryShare;
import kvctl.node.memory.OpenFileBudget;
import kvctl.protocol.ByteSizeFormat;
import org.jspecify.annotations.Nullable;

/**
 * Limits the client connections of all protocols by {@link Share#CONNECTIONS} and by the limit on open files (HAZARDS
 * A1). An admitted connection is charged to its {@link ConnectionAccount}. A full node keeps a small reserve of
 * connections for administration, in which a new one evicts the oldest. This class is confined to the event loop.
 */
public final class ConnectionLimiter {
    /** The heap that an idle connection of any protocol holds. {@code ManyConnectionsTest} checks these estimates. */
    private static final int PLAIN_CONNECTION_BYTES = 3_250;

    private static final int TLS_CONNECTION_BYTES = 9_200;

    /** The buffer of one decrypted record, which every TLS connection may hold while it waits for memory. */
    private static final int TLS_READ_BUFFER_BYTES = 20 << 10;

    /** The heap that a parsed certificate holds, in addition to three copies of its encoding. */
    private static final int CERTIFICATE_BYTES = 3_600;

    private final String nodeName;
    private final MemoryShare heap;
    private final MemoryShare readBuffers;
    private final OpenFileBudget files;
    private final int connectionBytes;
    private final int maxConnections;
    private final Consumer<String> rejectionListener;
    private final UnauthenticatedConnections unauthenticated;
    private final Set<Channel> reserved = new LinkedHashSet<>();
    private int admittedCount;
    private long requestBytes;

    /** The node's own instances of its certificates, as seen in the first handshake, which cannot resume a session. */
    private final Set<Certificate> sharedCertificates = Collections.newSetFromMap(new IdentityHashMap<>());

    /**
     * Creates a limiter without connections.
     *
     * @param rejectionListener receives the reason whenever a connection is rejected or closed because of a limit
     */
    public ConnectionLimiter(
            String nodeName,
            MemoryBudget memory,
            OpenFileBudget files,
            boolean usesTls,
            Consumer<String> rejectionListener) {
        this.nodeName = nodeName;
        this.heap = memory.share(Share.CONNECTIONS);
        this.readBuffers = memory.share(Share.READ_BUFFERS);
        this.files = files;
        this.connectionBytes = usesTls ? TLS_CONNECTION_BYTES : PLAIN_CONNECTION_BYTES;
        long maxByHeap = heap.limitBytes() / connectionBytes;
        long maxByReadBuffers = usesTls ? readBuffers.limitBytes() / TLS_READ_BUFFER_BYTES : Long.MAX_VALUE;
        this.maxConnections = (int) Math.min(files.maxConnections(), Math.min(maxByHeap, maxByReadBuffers));
        this.rejectionListener = rejectionListener;
        this.unauthenticated = new UnauthenticatedConnections(files.maxUnauthenticated());
    }

    public UnauthenticatedConnections unauthenticated() {
        return unauthenticated;
    }

    /** Returns the limit on connections. HTTP watches, certificates and long request heads lower it. */
    public int maxConnections() {
        return maxConnections;
    }

    /**
     * Opens the account of a new connection, and admits the connection at once if the node is not full. A burst of
     * clients may therefore connect first and authenticate later.
     */
    public void register(Channel channel) {
        ConnectionAccount account = ConnectionAccount.open(channel, this);
        if (!fits(1, connectionBytes)) {
            unauthenticated.evictOldestIfFull();
        }
        if (fits(1, connectionBytes)) {
            account.tryAdmit();
        }
        unauthenticated.add(channel);
    }

    int connectionBytes() {
        return connectionBytes;
    }

    /**
     * Returns the heap that the certificates of a TLS session hold. These are the client's, and in a resumed session also
     * the node's, which the JDK parses again from the session ticket.
     */
    int certificateBytes(SSLSession session) {
        Certificate[] own = session.getLocalCertificates();
        if (sharedCertificates.isEmpty() && own != null) {
            Collections.addAll(sharedCertificates, own);
        }
        int bytes = own == null || sharedCertificates.contains(own[0]) ? 0 : heapBytesOf(own);
        try {
            return bytes + heapBytesOf(session.getPeerCertificates());
        } catch (SSLPeerUnverifiedException noClientCertificate) {
            return bytes;
        }
    }

    private static int heapBytesOf(Certificate[] chain) {
        int bytes = 0;
        for (Certificate each : chain) {
            try {
                bytes += CERTIFICATE_BYTES + 3 * each.getEncoded().length;
            } catch (CertificateEncodingException e) {
                bytes += CERTIFICATE_BYTES;
            }
        }
        return bytes;
    }

    private boolean fits(int connections, int bytes) {
        return admittedCount + connections <= maxConnections && heap.usedBytes() + bytes <= heap.limitBytes();
    }

    /**
     * Charges for connections and memory, if necessary at the expense of a flood of unauthenticated connections.
     * Returns null on success, or else a message that names the limit and the setting that raises it.
     */
    @Nullable
    String tryCharge(Channel channel, int connections, int bytes) {
        while (!fits(connections, bytes)) {
            if (!unauthenticated.evictSurplus(channel) && !unauthenticated.evictLongRequest(channel)) {
                return describeLimit(admittedCount + connections > files.maxConnections());
            }
        }
        admittedCount += connections;
        heap.add(bytes);
        return null;
    }

    private String describeLimit(boolean isOpenFileLimit) {
        if (isOpenFileLimit) {
            return ("%s has reached its limit of %d connections, because it may open only %d files:"
                            + " raise 'ulimit -n', or LimitNOFILE for systemd.")
                    .formatted(nodeName, files.maxConnections(), files.openFileLimit());
        }
        return "%s has reached its memory limit for connections, which allows at most %d: raise 'heap' in the topology."
                .formatted(nodeName, maxConnections);
    }

    void reportRejection(String reason) {
        rejectionListener.accept(reason);
    }

    void release(int bytes) {
        admittedCount--;
        heap.add(-bytes);
    }

    /** Keeps a connection that was not admitted open until the reserve is needed for a newer one. */
    public void addToReserve(Channel channel) {
        if (reserved.size() >= files.maxReserved()) {
            Channel oldest = reserved.iterator().next();
            reserved.remove(oldest);
            TlsEnforcer.closeImmediately(oldest);
        }
        reserved.add(channel);
        channel.closeFuture().addListener(closed -> reserved.remove(channel));
    }

    /** Changes the use of {@link Share#READ_BUFFERS}, or returns false if an increase does not fit. */
    boolean tryAdjustReadBuffers(int deltaBytes) {
        if (deltaBytes > 0 && readBuffers.usedBytes() + deltaBytes > readBuffers.limitBytes()) {
            reportRejection("%s has reached its limit of %s for requests that wait: raise 'heap' in the topology."
                    .formatted(nodeName, ByteSizeFormat.format(readBuffers.limitBytes())));
            return false;
        }
        readBuffers.add(deltaBytes);
        return true;
    }

    /** Changes the heap that unfinished HTTP and RESP requests hold, or returns false if an increase does not fit. */
    boolean tryAdjustRequests(Channel channel, int deltaBytes) {
        long excess = Math.max(requestBytes + deltaBytes, MemoryBudget.RESERVED_REQUEST_BYTES)
                - Math.max(requestBytes, MemoryBudget.RESERVED_REQUEST_BYTES);
        if (excess > 0 && !fits(0, (int) excess)) {
            if (unauthenticated.evictLongRequest(channel)) {
                return tryAdjustRequests(channel, deltaBytes);
            }
            reportRejection(describeLimit(false));
            return false;
        }
        requestBytes += deltaBytes;
        heap.add(excess);
        return true;
    }
}
