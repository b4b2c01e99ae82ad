package kvctl.node.resp;

import io.netty.channel.Channel;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.node.auth.Access;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;

/** The client of one connection, as it has introduced itself. */
final class RespSession {
    /** The code is not ERR, which phpredis turns into a false that few programs look at. */
    static final Reply NO_DATABASE = Reply.error(
            "NODB DB index is out of range: there is only database 0. This connection refuses commands until SELECT 0");

    private static final AtomicLong IDS = new AtomicLong();

    final long id = IDS.incrementAndGet();
    final String address;
    final Channel channel;
    final UnknownWrites unknownWrites = new UnknownWrites();
    private final Access.Role first;

    Access.Role role;
    String name;
    String library;
    String libraryVersion;

    /** It speaks version 3 of the protocol. */
    boolean three;

    /** Reads may be answered with what a replica here has. */
    boolean readOnly;

    /** Its last {@code SELECT} was refused. Some clients go on regardless, and would write into database 0. */
    boolean wantsOtherDatabase;

    /** It has asked who leads by this connection, and not only, maybe, by an earlier one. */
    boolean hasAsked;

    /** The node's {@link kvctl.node.net.Gateway#changes} when the client connected, or last asked who leads. */
    long knownChanges;

    /**
     * @param first role of a client that has shown no token
     * @param changes those that a client knows which connects now
     */
    RespSession(Channel channel, Access.Role first, long changes) {
        this.channel = channel;
        this.address = String.valueOf(channel.remoteAddress()).replaceFirst("^.*/", "");
        this.first = first;
        this.knownChanges = changes;
        reset();
    }

    /** Clients since the node started. */
    static long count() {
        return IDS.get();
    }

    /** Null: this client may send the command. */
    Reply refusal(RedisCommand verb) {
        if (verb.kind == RedisCommand.Kind.FIRST) {
            return null;
        }
        if (role == Access.Role.NOBODY) {
            return Reply.error("NOAUTH Authentication required.");
        }
        return wantsOtherDatabase && verb != RedisCommand.SELECT ? NO_DATABASE : null;
    }

    void reset() {
        wantsOtherDatabase = false;
        role = first;
        name = "";
        library = "";
        libraryVersion = "";
        three = false;
        readOnly = false;
    }
}
