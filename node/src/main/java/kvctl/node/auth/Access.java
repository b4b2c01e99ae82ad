package kvctl.node.auth;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.List;
import kvctl.protocol.Request;
import kvctl.text.TextDecoder;
import kvctl.text.Tokens;

/**
 * The token-based access control policy of a node. The data token allows reading and writing keys and inspecting the
 * cluster. The admin token also allows reconfiguring the cluster, injecting faults and connecting as a peer node. This
 * class is immutable.
 */
public final class Access {
    /** The names of the files that contain each role's {@link Tokens}. */
    public static final String ADMIN_FILE = "admin.token";

    public static final String DATA_FILE = "data.token";

    /**
     * The policy that allows every client to do everything. It is for nodes without tokens, which listen only on
     * loopback.
     */
    public static final Access OPEN = new Access("", "");

    /** The permissions of a connection. Each role includes the permissions of the roles declared before it. */
    public enum Role {
        /** No access: the token is wrong, or is required but missing. */
        NOBODY,
        /** May read and write keys and inspect the cluster. */
        DATA,
        /** May also reconfigure the cluster and inject faults. */
        ADMIN
    }

    private final List<String> admin;
    private final List<String> data;

    private Access(String admin, String data) {
        this.admin = Tokens.parseAll(admin);
        this.data = Tokens.parseAll(data);
    }

    /**
     * Reads the token files in a directory. If there is no data token file, clients get the data role without a token.
     *
     * @throws IOException if there is no admin token
     */
    public static Access read(Path folder) throws IOException {
        Path dataFile = folder.resolve(DATA_FILE);
        Access access = new Access(
                TextDecoder.readFile(folder.resolve(ADMIN_FILE)),
                Files.exists(dataFile) ? TextDecoder.readFile(dataFile) : "");
        if (access.admin.isEmpty()) {
            throw new IOException(folder.resolve(ADMIN_FILE) + " is empty");
        }
        return access;
    }

    /** Creates a policy from the contents of the two token files. An empty string means that the role has no token. */
    public static Access of(String admin, String data) {
        return new Access(admin, data);
    }

    /**
     * Returns the role that a token grants.
     *
     * @param token the token as the client sent it, or an empty string if it sent none
     */
    public Role roleOf(String token) {
        if (admin.isEmpty() || isAmong(token, admin)) {
            return Role.ADMIN;
        }
        boolean welcome = data.isEmpty() ? token.isEmpty() : isAmong(token, data);
        return welcome ? Role.DATA : Role.NOBODY;
    }

    /** Returns whether the token is one of the cluster's tokens. This is always false in a cluster without tokens. */
    public boolean knows(String token) {
        return !token.isEmpty() && (isAmong(token, admin) || isAmong(token, data));
    }

    /**
     * Compares a token with all accepted tokens in constant time, so that a timing attack cannot guess it byte by byte.
     */
    private static boolean isAmong(String token, List<String> accepted) {
        boolean found = false;
        for (String each : accepted) {
            found |= MessageDigest.isEqual(token.getBytes(UTF_8), each.getBytes(UTF_8));
        }
        return found;
    }

    /** Returns the minimum role that is required to execute a request. */
    public static Role needed(Request request) {
        boolean changes = request instanceof Request.Reconfigure reconfigure && !reconfigure.planOnly()
                || request instanceof Request.SteerMoves
                || request instanceof Request.TransferLeadership
                || request instanceof Request.Campaign
                || request instanceof Request.ReadView
                || request instanceof Request.NoteBackup
                || request instanceof Request.Restore
                || request instanceof Request.OfFaults && !(request instanceof Request.ListFaults);
        return changes ? Role.ADMIN : Role.DATA;
    }

    /**
     * Returns whether both an admin token and a data token are configured, so that a client without a token has no
     * access.
     */
    boolean hasBoth() {
        return !admin.isEmpty() && !data.isEmpty();
    }

    /** Returns the token for reading and writing keys, or an empty string if none is required. */
    public String ofData() {
        return data.isEmpty() ? "" : data.get(0);
    }

    /** Returns the token that this node presents to other nodes, which require it from every peer. */
    String ofPeers() {
        return admin.isEmpty() ? "" : admin.get(0);
    }
}
