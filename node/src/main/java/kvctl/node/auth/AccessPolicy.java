package kvctl.node.auth;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.List;
import kvctl.node.topology.NodeFiles;
import kvctl.protocol.Request;
import kvctl.text.AccessTokenParser;

/**
 * The token-based access control policy of a node. The optional read token allows reading keys and inspecting the
 * cluster, and the data token also allows writing keys. The admin token also allows reconfiguring the cluster, injecting
 * faults and connecting as a peer node. This class is immutable.
 */
public final class AccessPolicy {

    /**
     * The policy that allows a client to do everything. It is for nodes without tokens, which listen only on loopback.
     */
    public static final AccessPolicy OPEN = new AccessPolicy(List.of(), List.of(), List.of(), false);

    /** The permissions of a connection. Each role includes the permissions of the roles declared before it. */
    public enum Role {
        /** No access: the token is wrong, or is required but missing. */
        NOBODY,
        /** May read, scan and watch keys and inspect the cluster. */
        READ,
        /** May also write keys. */
        DATA,
        /** May also reconfigure the cluster and inject faults. */
        ADMIN;

        /** Returns whether this role has all permissions of the other role. */
        public boolean includes(Role other) {
            return compareTo(other) >= 0;
        }
    }

    private final List<String> adminTokens;
    private final List<String> dataTokens;
    private final List<String> readTokens;
    private final boolean isForOtherUsers;

    private AccessPolicy(
            List<String> adminTokens, List<String> dataTokens, List<String> readTokens, boolean isForOtherUsers) {
        this.adminTokens = adminTokens;
        this.dataTokens = dataTokens;
        this.readTokens = readTokens;
        this.isForOtherUsers = isForOtherUsers;
    }

    /** Returns the policy for the other users of the node's machine, who get a role only with a valid token. */
    AccessPolicy forOtherUsers() {
        return new AccessPolicy(adminTokens, dataTokens, readTokens, true);
    }

    /** Returns whether this policy applies to a user of the node's machine who is not known to own the node. */
    public boolean isForOtherUsers() {
        return isForOtherUsers;
    }

    /**
     * Reads the token files in a directory. If there is no data token file, clients get the data role without a token.
     *
     * @throws IOException if the admin token file is missing, if it or the data token file contains no token, or if a
     *     read token is also in another file
     */
    public static AccessPolicy readTokenFiles(Path directory) throws IOException {
        Path dataFile = directory.resolve(NodeFiles.DATA_TOKEN_FILE);
        Path readFile = directory.resolve(NodeFiles.READ_TOKEN_FILE);
        return fromTokens(
                readTokens(directory.resolve(NodeFiles.ADMIN_TOKEN_FILE)),
                Files.notExists(dataFile, LinkOption.NOFOLLOW_LINKS) ? "" : readTokens(dataFile),
                // This file may be empty, because that grants nothing. The systemd unit relies on it.
                Files.notExists(readFile, LinkOption.NOFOLLOW_LINKS) ? "" : AccessTokenParser.readFile(readFile));
    }

    private static String readTokens(Path file) throws IOException {
        return AccessTokenParser.requireToken(file.toString(), AccessTokenParser.readFile(file));
    }

    /**
     * Creates a policy from the contents of the token files. An empty string means that the role has no token.
     *
     * @throws IOException if a read token is also a token of another role, so that it would not be read-only
     */
    public static AccessPolicy fromTokens(String adminTokens, String dataTokens, String readTokens) throws IOException {
        AccessPolicy policy = new AccessPolicy(
                AccessTokenParser.parseAllTokens(adminTokens),
                AccessTokenParser.parseAllTokens(dataTokens),
                AccessTokenParser.parseAllTokens(readTokens),
                false);
        for (String token : policy.readTokens) {
            Role role = policy.roleOf(token);
            if (role != Role.READ) {
                throw new IOException("a read token is also " + (role == Role.ADMIN ? "an admin" : "a data")
                        + " token, so it would allow writes: replace it with a token of its own");
            }
        }
        return policy;
    }

    /**
     * Returns the role that a token grants.
     *
     * @param token the token as the client sent it, or an empty string if it sent none
     */
    public Role roleOf(String token) {
        if (isForOtherUsers && (token.isEmpty() || adminTokens.isEmpty())) {
            return Role.NOBODY;
        }
        if (adminTokens.isEmpty() || matchesAnyToken(token, adminTokens)) {
            return Role.ADMIN;
        }
        boolean hasDataAccess = dataTokens.isEmpty() ? token.isEmpty() : matchesAnyToken(token, dataTokens);
        if (hasDataAccess) {
            return Role.DATA;
        }
        return matchesAnyToken(token, readTokens) ? Role.READ : Role.NOBODY;
    }

    /** Returns whether the token is one of the cluster's tokens. This is always false in a cluster without tokens. */
    public boolean isKnownToken(String token) {
        return !token.isEmpty() && !adminTokens.isEmpty() && roleOf(token) != Role.NOBODY;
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

    /**
     * Returns the minimum role that is required to execute a request. A wrapper requires the role of the request in it,
     * and a request type that is not listed here requires the admin role.
     */
    public static Role requiredRole(Request request) {
        if (request instanceof Request.ReadAs wrapper) {
            return requiredRole(wrapper.read());
        } else if (request instanceof Request.Explain wrapper) {
            return requiredRole(wrapper.request());
        } else if (isDataRequest(request)) {
            return Role.DATA;
        }
        boolean isRead = isKeyRead(request) || isStatusRequest(request) || request instanceof Request.ReadSnapshot;
        return isRead ? Role.READ : Role.ADMIN;
    }

    /** Returns whether a request reads, watches or writes keys. */
    public static boolean accessesKeys(Request request) {
        return request instanceof Request.ReadAs || isKeyRead(request) || isDataRequest(request);
    }

    /** Includes a transaction without writes, because every transaction is a log entry. */
    private static boolean isDataRequest(Request request) {
        return request.isKeyWrite()
                || request instanceof Request.AckBy
                || request instanceof Request.CasValue
                || request instanceof Request.Send
                || request instanceof Request.Reconfigure reconfigure && reconfigure.planOnly();
    }

    private static boolean isKeyRead(Request request) {
        return request instanceof Request.Get
                || request instanceof Request.GetMany
                || request instanceof Request.Scan
                || request instanceof Request.MergedScan
                || request instanceof Request.Watch
                || request instanceof Request.PollStream
                || request instanceof Request.InterruptPoll;
    }

    private static boolean isStatusRequest(Request request) {
        return request instanceof Request.GetMap
                || request instanceof Request.GetStatus
                || request instanceof Request.GetShards
                || request instanceof Request.GetVersion
                || request instanceof Request.GetConfiguration
                || request instanceof Request.GetMigrations
                || request instanceof Request.GetHostHealth
                || request instanceof Request.GetMemoryUsage
                || request instanceof Request.GetDiagnostics
                || request instanceof Request.GetEntryTexts
                || request instanceof Request.GetTrace
                || request instanceof Request.ListFaults;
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
