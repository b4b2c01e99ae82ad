package kvctl.client;

import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Objects;
import kvctl.protocol.PortOwner;
import kvctl.protocol.Tls;

/**
 * What a client shows to be let in, and how it knows the nodes. Clients that share one also share what handshakes have
 * agreed on, so that the next ones cost less. Safe for use by many threads.
 */
public final class Credentials {
    /** Enough for the data of a cluster that listens on its own machine only. */
    public static final Credentials NONE = new Credentials("", null);

    private final String token;
    private final Path folder;
    private Tls tls;

    /**
     * @param token that opens more than everybody may do; empty: none
     * @param tls folder of certificates, as {@link Tls} reads it; null: connections are not encrypted
     */
    public Credentials(String token, Path tls) {
        this.token = token;
        this.folder = tls;
    }

    /** Empty: none. */
    public String token() {
        return token;
    }

    /** Folder of the certificates; null without TLS. */
    public Path folder() {
        return folder;
    }

    /**
     * What the node at an address is told: without TLS nobody proves that he is one, and another user of this machine may
     * have the port of a node that is down.
     */
    public String tokenFor(String host, int port) {
        return token.isEmpty() || folder != null || PortOwner.isOurs(host, port) ? token : "";
    }

    /** Null without TLS. @throws KvException if the certificates can't be used */
    public synchronized Tls open() {
        try {
            if (tls == null && folder != null) {
                tls = Tls.ofClient(folder);
            }
            return tls;
        } catch (NoSuchFileException e) {
            throw unusable(e.getFile() + " is missing");
        } catch (IOException e) {
            throw unusable(e.getMessage());
        }
    }

    private static KvException unusable(String why) {
        return new KvException(
                KvException.Code.FORBIDDEN,
                KvException.Outcome.NOT_APPLIED,
                "TLS needs certificates: " + why + ".",
                "kvctl cluster certs creates missing files, and with --days 365 it renews certificates",
                null);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Credentials same && token.equals(same.token) && Objects.equals(folder, same.folder);
    }

    @Override
    public int hashCode() {
        return Objects.hash(token, folder);
    }

    /** Without the token. */
    @Override
    public String toString() {
        return (token.isEmpty() ? "no token" : "a token") + (folder == null ? "" : ", certificates in " + folder);
    }
}
