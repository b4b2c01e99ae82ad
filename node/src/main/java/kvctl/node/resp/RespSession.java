package kvctl.node.resp;

import io.netty.channel.Channel;
import java.util.BitSet;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.node.auth.AccessPolicy;
import kvctl.node.auth.LocalUserGuard;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import org.jspecify.annotations.Nullable;

/**
 * The state of one RESP connection: its access role, protocol version, client name and other settings that the client
 * has chosen.
 */
final class RespSession {
    /**
     * The error for a database other than 0. Its code is not ERR, because phpredis turns ERR into a return value of
     * false, which few programs check.
     */
    static final Reply INVALID_DATABASE_ERROR = Reply.error(
            "NODB DB index is out of range: there is only database 0. This connection refuses commands until SELECT 0");

    private static final AtomicLong LAST_ID = new AtomicLong();

    final long id = LAST_ID.incrementAndGet();
    final String address;
    final Channel channel;
    final InDoubtWriteTracker unknownWrites = new InDoubtWriteTracker();
    final AccessPolicy access;

    AccessPolicy.Role role;
    String name;
    String library;
    String libraryVersion;

    /** True if the client uses RESP3 rather than RESP2. */
    boolean isResp3;

    /** True after {@code READONLY}: reads may be served by a local replica and may be stale. */
    boolean readOnly;

    /**
     * True if the last {@code SELECT} was rejected. Some clients ignore that error and would otherwise write to
     * database 0.
     */
    boolean selectedInvalidDatabase;

    /**
     * True if the client has requested the slot map on this connection. Otherwise it may still be using a slot map from
     * an earlier connection.
     */
    boolean hasRequestedSlotMap;

    /**
     * The shards whose keys have been listed on this connection since it last requested the slot map. Reads of these
     * shards are forwarded instead of redirected, because tools expect that a node serves the keys that it lists.
     */
    final BitSet listedShards = new BitSet();

    /** The value of {@link kvctl.node.gateway.ClusterView#routingChangeCount} when the client connected or last requested the slot map. */
    long knownChangeCount;

    /**
     * Creates the session of a new connection.
     *
     * @param access the policy that applies to this connection
     * @param changes the node's current count of leader and shard owner changes, which a new client is assumed to know
     */
    RespSession(Channel channel, AccessPolicy access, long changes) {
        this.channel = channel;
        this.address = String.valueOf(channel.remoteAddress()).replaceFirst("^.*/", "");
        this.access = access;
        this.knownChangeCount = changes;
        reset();
    }

    /** Returns the number of RESP connections accepted since the node started. */
    static long totalConnections() {
        return LAST_ID.get();
    }

    /**
     * Returns the error with which the command is rejected in this session's state, or null if the client may send it.
     */
    @Nullable
    Reply checkCommandAllowed(RedisCommand command) {
        if (command.kind == RedisCommand.Kind.NO_AUTH) {
            return null;
        }
        if (role == AccessPolicy.Role.NOBODY) {
            return Reply.error("NOAUTH Authentication required."
                    + (access.isForOtherUsers() ? " " + LocalUserGuard.refuseRequest(channel, "This node") : ""));
        }
        if (role == AccessPolicy.Role.READ && !command.isAllowedWithReadToken()) {
            return Reply.error("NOPERM this user has no permissions to run the '" + command.lowerCaseName()
                    + "' command: the token is read-only, so use AUTH with the data token");
        }
        return selectedInvalidDatabase && command != RedisCommand.SELECT ? INVALID_DATABASE_ERROR : null;
    }

    void reset() {
        selectedInvalidDatabase = false;
        role = access.roleOf("");
        name = "";
        library = "";
        libraryVersion = "";
        isResp3 = false;
        readOnly = false;
    }
}
