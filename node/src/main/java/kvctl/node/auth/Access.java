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
 * The roles of clients. A token opens one: that of data reads and writes keys and looks at the cluster, that of the
 * administrator changes it, breaks it on purpose, and lets a node in as a peer. Immutable.
 */
public final class Access {
    /** Names of the files that hold the {@link Tokens} of a role. */
    public static final String ADMIN_FILE = "admin.token";

    public static final String DATA_FILE = "data.token";

    /** Every client may do everything: for nodes without tokens, which listen on loopback only. */
    public static final Access OPEN = new Access("", "");

    /** The rights of a connection; each role has those of the ones before it. */
    public enum Role {
        /** Nothing: its token is wrong, or it has none and needs one. */
        NOBODY,
        /** Read and write keys, look at the cluster. */
        DATA,
        /** Change the cluster and break it. */
        ADMIN
    }

    private final List<String> admin;
    private final List<String> data;

    private Access(String admin, String data) {
        this.admin = Tokens.all(admin);
        this.data = Tokens.all(data);
    }

    /**
     * Reads the tokens of a folder; without a file for the role of data, that is open to every client.
     *
     * @throws IOException if there is no token of the administrator
     */
    public static Access read(Path folder) throws IOException {
        Path dataFile = folder.resolve(DATA_FILE);
        Access access = new Access(
                TextDecoder.read(folder.resolve(ADMIN_FILE)), Files.exists(dataFile) ? TextDecoder.read(dataFile) : "");
        if (access.admin.isEmpty()) {
            throw new IOException(folder.resolve(ADMIN_FILE) + " is empty");
        }
        return access;
    }

    /** The texts of the two files; empty: there is none. */
    public static Access of(String admin, String data) {
        return new Access(admin, data);
    }

    /** @param token as it came; empty: none */
    public Role roleOf(String token) {
        if (admin.isEmpty() || isAmong(token, admin)) {
            return Role.ADMIN;
        }
        boolean welcome = data.isEmpty() ? token.isEmpty() : isAmong(token, data);
        return welcome ? Role.DATA : Role.NOBODY;
    }

    /** Whether it is one of the cluster's tokens; a cluster without tokens knows none. */
    public boolean knows(String token) {
        return !token.isEmpty() && (isAmong(token, admin) || isAmong(token, data));
    }

    /** Takes as long for every wrong token, so that it can't be guessed piece by piece. */
    private static boolean isAmong(String token, List<String> accepted) {
        boolean found = false;
        for (String each : accepted) {
            found |= MessageDigest.isEqual(token.getBytes(UTF_8), each.getBytes(UTF_8));
        }
        return found;
    }

    /** The least role that a request needs. */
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

    /** True if a client without a token may do nothing. */
    boolean hasBoth() {
        return !admin.isEmpty() && !data.isEmpty();
    }

    /** The token for reading and writing; empty if none is needed. */
    public String ofData() {
        return data.isEmpty() ? "" : data.get(0);
    }

    /** The token that this node shows to the others, which take no peer without it. */
    String ofPeers() {
        return admin.isEmpty() ? "" : admin.get(0);
    }
}
