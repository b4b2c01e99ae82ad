package kvctl.node.auth;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.List;
import kvctl.protocol.Request;
import kvctl.text.AccessTokenParser;

/**
 * The token-based access control policy of a node. The data token allows reading and writing keys and inspecting the
 * cluster. The admin token also allows reconfiguring the cluster, injecting faults and connecting as a peer node. This
 * class is immutable.
 */
public final class AccessPolicy {
    /** The names of the files that contain each role's access tokens, which {@link AccessTokenParser} parses. */
    public static final String ADMIN_TOKEN_FILE = "admin.token";

    public static final String DATA_TOKEN_FILE = "data.token";

    /**
     * The policy that allows every client to do everything. It is for nodes without tokens, which listen only on
     * loopback.
     */
    public static final AccessPolicy OPEN = new AccessPolicy("", "");

    /** The permissions of a connection. Each role includes the permissions of the roles declared before it. */
    public enum Role {
        /** No access: the token is wrong, or is required but missing. */
        NOBODY,
        /** May read and write keys and inspect the cluster. */
        DATA,
        /** May also reconfigure the cluster and inject faults. */
        ADMIN
    }

    private final List<String> adminTokens;
    private final List<String> dataTokens;

    private AccessPolicy(String adminTokens, String dataTokens) {
        this.adminTokens = AccessTokenParser.parseAllTokens(adminTokens);
        this.dataTokens = AccessTokenParser.parseAllTokens(dataTokens);
    }

    /**
     * Reads the token files in a directory. If there is no data token file, clients get the data role without a token.
     *
     * @throws IOException if the admin token file is missing, or if one of the files contains no token
     */
    public static AccessPolicy readTokenFiles(Path directory) throws IOException {
        Path dataFile = directory.resolve(DATA_TOKEN_FILE);
        return new AccessPolicy(
                readTokens(directory.resolve(ADMIN_TOKEN_FILE)),
                Files.notExists(dataFile, LinkOption.NOFOLLOW_LINKS) ? "" : readTokens(dataFile));
    }

    private static String readTokens(Path file) throws IOException {
        return AccessTokenParser.requireToken(file.toString(), AccessTokenParser.readFile(file));
    }

    /** Creates a policy from the contents of the two token files. An empty string means that the role has no token. */
    public static AccessPolicy fromTokens(String adminTokens, String dataTokens) {
        return new AccessPolicy(adminTokens, dataTokens);
    }

    /**
     * Returns the role that a token grants.
     *
     * @param token the token as the client sent it, or an empty string if it sent none
     */
    public Role roleOf(String token) {
        if (adminTokens.isEmpty() || matchesAnyToken(token, adminTokens)) {
            return Role.ADMIN;
        }
        boolean hasDataAccess = dataTokens.isEmpty() ? token.isEmpty() : matchesAnyToken(token, dataTokens);
        return hasDataAccess ? Role.DATA : Role.NOBODY;
    }

    /** Returns whether the token is one of the cluster's tokens. This is always false in a cluster without tokens. */
    public boolean isKnownToken(String token) {
        return !token.isEmpty() && (matchesAnyToken(token, adminTokens) || matchesAnyToken(token, dataTokens));
    }

    /**
     * Compares a token with all accepted tokens in constant time, so that a timing attack cannot guess it byte by byte.
     */
    private static boolean matchesAnyToken(String token, List<String> accepted) {
        boolean found = false;
        for (String each : accepted) {
            found |= MessageDigest.isEqual(token.getBytes(UTF_8), each.getBytes(UTF_8));
        }
        return found;
    }

    /** Returns the minimum role that is required to execute a request. */
    public static Role requiredRole(Request request) {
        boolean needsAdmin = request instanceof Request.Reconfigure reconfigure && !reconfigure.planOnly()
                || request instanceof Request.SteerMoves
                || request instanceof Request.TransferLeadership
                || request instanceof Request.Campaign
                || request instanceof Request.ReadView
                || request instanceof Request.NoteBackup
                || request instanceof Request.Restore
                || request instanceof Request.OfFaults && !(request instanceof Request.ListFaults);
        return needsAdmin ? Role.ADMIN : Role.DATA;
    }

    /**
     * Returns whether both an admin token and a data token are configured, so that a client without a token has no
     * access.
     */
    boolean hasAdminAndDataTokens() {
        return !adminTokens.isEmpty() && !dataTokens.isEmpty();
    }

    /** Returns the token for reading and writing keys, or an empty string if none is required. */
    public String dataToken() {
        return dataTokens.isEmpty() ? "" : dataTokens.get(0);
    }

    /** Returns the token that this node presents to other nodes, which require it from every peer. */
    String peerToken() {
        return adminTokens.isEmpty() ? "" : adminTokens.get(0);
    }
}
