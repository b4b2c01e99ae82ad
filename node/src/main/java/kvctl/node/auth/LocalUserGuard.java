package kvctl.node.auth;

import io.netty.channel.Channel;
import io.netty.util.AttributeKey;
import java.io.IOException;
import java.net.InetSocketAddress;
import kvctl.node.loop.MonotonicClock;
import kvctl.platform.SocketOwners;
import kvctl.platform.SocketOwners.Owner;
import kvctl.protocol.HelloReply;
import kvctl.protocol.RefusalText;
import kvctl.text.Suggestion;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Restricts access without a token to the user who runs the node, and to root. Every user of a machine can connect to a
 * loopback port, so the guard marks the connections of the other users, and a stricter {@link AccessPolicy} applies to
 * them. The same holds for a connection whose owner is unknown, because any user can create one.
 */
public final class LocalUserGuard implements AutoCloseable {
    private static final String OTHER_USER_REASON = RefusalText.OTHER_USER
            + ", so it requires a token. Its owner can share one, or set 'allow_other_users: true' in the topology";

    private static final String UNKNOWN_OWNER_REASON = " cannot tell which user opened this connection, because it was"
            + " closed before a response or comes from outside this Linux system, as from Windows under WSL. Keep the"
            + " connection open, send a token, or set 'allow_other_users: true' in the topology";

    private static final Logger LOG = LoggerFactory.getLogger(LocalUserGuard.class);
    private static final AttributeKey<Restriction> RESTRICTION = AttributeKey.valueOf("localUserRestriction");

    /** Marks a connection that needs a token. */
    private record Restriction(LocalUserGuard guard, Owner owner) {}

    private final SocketOwners owners;
    private final ConnectionRejectionLogLimiter logLimiter = new ConnectionRejectionLogLimiter();

    private LocalUserGuard(SocketOwners owners) {
        this.owners = owners;
    }

    /**
     * Returns the guard of a node, or null if it needs none or the system cannot name the owner of a connection. A node
     * that other machines can reach has a data token, or was opened to everyone with {@code --insecure}.
     */
    public static @Nullable LocalUserGuard open(NodeIdentity self, InetSocketAddress bindAddress) throws IOException {
        if (self.access().hasAdminAndDataTokens()
                || self.topology().service().allowsOtherUsers()
                || bindAddress.isUnresolved()
                || !bindAddress.getAddress().isLoopbackAddress()) {
            return null;
        }
        SocketOwners owners = SocketOwners.open();
        if (owners == null) {
            warnOfOpenAccess("this system or its JVM does not name the owner of a connection");
            return null;
        } else if (owners.isCurrentUserAmbiguous()) {
            warnOfOpenAccess("users outside this user namespace have the same id as the node");
        }
        return new LocalUserGuard(owners);
    }

    private static void warnOfOpenAccess(String cause) {
        LOG.warn(
                "{}, so other users of this machine can read and write keys; {} creates a data token, which prevents that",
                cause,
                Suggestion.cite("cluster certs"));
    }

    /** Looks up the owner of a connection. It must be called at once, because a closed socket soon has no owner. */
    public void identify(Channel accepted) {
        Owner owner = accepted.remoteAddress() instanceof InetSocketAddress client
                        && accepted.localAddress() instanceof InetSocketAddress server
                ? owners.findOwner(client, server)
                : Owner.UNKNOWN;
        if (owner != Owner.CURRENT_USER_OR_ROOT) {
            accepted.attr(RESTRICTION).set(new Restriction(this, owner));
        }
    }

    /** Returns the policy that applies to a connection of a node with the given policy. */
    public static AccessPolicy policyOf(Channel connection, AccessPolicy nodePolicy) {
        return connection.hasAttr(RESTRICTION) ? nodePolicy.forOtherUsers() : nodePolicy;
    }

    /**
     * Returns the refusal for a connection whose policy {@linkplain AccessPolicy#isForOtherUsers is for other users}.
     *
     * @param node the subject of the message
     */
    public static HelloReply.Refused refusalOf(Channel connection, String node) {
        return connection.attr(RESTRICTION).get().owner() == Owner.OTHER_USER
                ? new HelloReply.Refused(HelloReply.Code.OTHER_USER, node + OTHER_USER_REASON)
                : new HelloReply.Refused(HelloReply.Code.FORBIDDEN, node + UNKNOWN_OWNER_REASON);
    }

    /**
     * Returns the message of {@link #refusalOf} for an HTTP or RESP request. If the owner is unknown, it also logs the
     * message, because a client that has closed its connection never reads it.
     */
    public static String refuseRequest(Channel connection, String node) {
        Restriction restriction = connection.attr(RESTRICTION).get();
        if (restriction.owner() == Owner.UNKNOWN) {
            String reason = "the node" + UNKNOWN_OWNER_REASON;
            String line = restriction.guard().logLimiter.recordRejection(reason, MonotonicClock.nowMs());
            if (line != null) {
                LOG.warn("request refused: {}", line);
            }
        }
        return refusalOf(connection, node).message() + ".";
    }

    @Override
    public void close() {
        owners.close();
    }
}
