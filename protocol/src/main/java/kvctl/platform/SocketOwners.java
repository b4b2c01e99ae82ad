package kvctl.platform;

import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * Identifies the user at the other end of a loopback TCP connection through Linux's {@code sock_diag} interface. A
 * lookup is one query of the kernel's hash table, so its cost does not grow with the number of sockets, as that of
 * {@code /proc/net/tcp} does. This class is thread-safe.
 */
public final class SocketOwners implements AutoCloseable {
    /** The user to whom the client's end of a connection belongs. */
    public enum Owner {
        CURRENT_USER_OR_ROOT,
        OTHER_USER,
        /** The socket is closed, its addresses are translated, or it belongs to another kernel. */
        UNKNOWN
    }

    private static final int AF_INET = 2;
    private static final int AF_INET6 = 10;
    private static final int AF_NETLINK = 16;
    private static final int SOCK_DGRAM = 2;
    private static final int NETLINK_SOCK_DIAG = 4;
    private static final int MSG_DONTWAIT = 0x40;
    private static final short SOCK_DIAG_BY_FAMILY = 20;
    private static final short NLM_F_REQUEST = 1;
    private static final byte IPPROTO_TCP = 6;
    private static final byte TCP_FIN_WAIT1 = 4;
    private static final byte TCP_LISTEN = 10;
    private static final int LOOPBACK_INTERFACE = 1;
    private static final int ROOT = 0;

    /** The content of {@code uid_map} outside a user namespace. */
    private static final String ALL_USERS_MAPPED = "\\s*0\\s+0\\s+4294967295\\s*";

    /** The size of a netlink header and an {@code inet_diag_req_v2}. */
    private static final int REQUEST_BYTES = 72;

    // The layout of a reply, which is a netlink header and an inet_diag_msg. The kernel discards the rest.
    private static final int TYPE_OFFSET = 4;
    private static final int STATE_OFFSET = 17;
    private static final int USER_OFFSET = 80;
    private static final int INODE_OFFSET = 84;
    private static final int REPLY_BYTES = 88;

    private final Linker linker = Linker.nativeLinker();

    /**
     * Calls any C function with up to four integer or pointer arguments, which are all passed in registers. Each further
     * signature would add to the start time of a node.
     */
    @SuppressWarnings("restricted")
    private final MethodHandle function =
            linker.downcallHandle(FunctionDescriptor.of(JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG));

    private final MemorySegment send = findFunction("send");
    private final MemorySegment receive = findFunction("recv");
    private final ByteBuffer message = ByteBuffer.allocateDirect(REPLY_BYTES).order(ByteOrder.nativeOrder());
    private final long messageAddress = MemorySegment.ofBuffer(message).address();
    private int descriptor = call(findFunction("socket"), AF_NETLINK, SOCK_DGRAM, NETLINK_SOCK_DIAG, 0);
    private int currentUser;
    private final boolean namesOwnerAfterClose;

    private SocketOwners(String kernelRelease) {
        namesOwnerAfterClose = namesOwnerAfterClose(kernelRelease);
    }

    /** Returns whether a kernel is at least Linux 6.17. Older ones report every closed socket as root's. */
    static boolean namesOwnerAfterClose(String kernelRelease) {
        String[] numbers = kernelRelease.split("\\D", 3);
        try {
            int major = Integer.parseInt(numbers[0]);
            return major > 6 || (major == 6 && numbers.length > 1 && Integer.parseInt(numbers[1]) >= 17);
        } catch (NumberFormatException e) {
            return false;
        }
    }

    /** Opens the interface, or returns null if this system or this JVM cannot name the owner of a socket. */
    public static @Nullable SocketOwners open() throws IOException {
        return open(System.getProperty("os.version", ""));
    }

    static @Nullable SocketOwners open(String kernelRelease) throws IOException {
        if (OperatingSystem.CURRENT != OperatingSystem.LINUX) {
            return null;
        }
        // A socket of this process proves that the kernel answers, and gives the user id as the kernel reports it.
        try (ServerSocket probe = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            SocketOwners owners = new SocketOwners(kernelRelease);
            InetSocketAddress address = (InetSocketAddress) probe.getLocalSocketAddress();
            if (!owners.query(address, address)) {
                owners.close();
                return null;
            }
            owners.currentUser = owners.message.getInt(USER_OFFSET);
            return owners;
        } catch (UnsupportedOperationException | IllegalCallerException e) {
            return null; // The JVM has no native linker, or denies access to it.
        }
    }

    /**
     * Returns whether other users look like the current one. In a user namespace, Linux reports all users without a
     * mapping with one id, usually that of {@code nobody}.
     */
    public boolean isCurrentUserAmbiguous() {
        return isAmbiguous(
                currentUser, ProcFileSystem.read("sys/kernel/overflowuid"), ProcFileSystem.read("self/uid_map"));
    }

    static boolean isAmbiguous(int user, String overflowUser, String userMap) {
        return Integer.toString(user).equals(overflowUser.isEmpty() ? "65534" : overflowUser.strip())
                && !userMap.matches(ALL_USERS_MAPPED);
    }

    /**
     * Returns the owner of the client's end of a connection. A closed socket keeps its owner only on recent kernels,
     * and only until its FIN is acknowledged. The kernel then reports it as root's, and substitutes a listener on the
     * same port for one that is gone. Neither counts, or any user could pass by closing the connection after sending a
     * request.
     */
    public synchronized Owner findOwner(InetSocketAddress client, InetSocketAddress server) {
        if (!query(client, server) || message.get(STATE_OFFSET) == TCP_LISTEN) {
            return Owner.UNKNOWN;
        }
        boolean isClosed = message.getInt(INODE_OFFSET) == 0;
        if (isClosed && !(namesOwnerAfterClose && message.get(STATE_OFFSET) == TCP_FIN_WAIT1)) {
            return Owner.UNKNOWN;
        }
        int user = message.getInt(USER_OFFSET);
        return user == currentUser || user == ROOT ? Owner.CURRENT_USER_OR_ROOT : Owner.OTHER_USER;
    }

    /** Looks up the socket with the given addresses, and returns whether {@link #message} now describes it. */
    private boolean query(InetSocketAddress local, InetSocketAddress remote) {
        message.clear().put(0, new byte[REPLY_BYTES]);
        message.putInt(REQUEST_BYTES).putShort(SOCK_DIAG_BY_FAMILY).putShort(NLM_F_REQUEST);
        message.position(16).put((byte) (local.getAddress() instanceof Inet4Address ? AF_INET : AF_INET6));
        message.put(IPPROTO_TCP).position(24).order(ByteOrder.BIG_ENDIAN);
        message.putShort((short) local.getPort()).putShort((short) remote.getPort());
        message.put(28, local.getAddress().getAddress())
                .put(44, remote.getAddress().getAddress());
        // With the interface, the lookup also finds a socket that is bound to it.
        message.order(ByteOrder.nativeOrder()).putInt(60, LOOPBACK_INTERFACE);
        message.putLong(64, -1); // INET_DIAG_NOCOOKIE
        // The kernel queues its reply before the request's system call returns.
        return call(send, descriptor, messageAddress, REQUEST_BYTES, 0) == REQUEST_BYTES
                && call(receive, descriptor, messageAddress, REPLY_BYTES, MSG_DONTWAIT) == REPLY_BYTES
                && message.getShort(TYPE_OFFSET) == SOCK_DIAG_BY_FAMILY;
    }

    private MemorySegment findFunction(String name) {
        return linker.defaultLookup().findOrThrow(name);
    }

    private int call(MemorySegment address, long first, long second, long third, long fourth) {
        try {
            return (int) (long) function.invokeExact(address, first, second, third, fourth);
        } catch (Throwable e) {
            throw new IllegalStateException("a call of the C library failed", e);
        }
    }

    @Override
    public synchronized void close() {
        call(findFunction("close"), descriptor, 0, 0, 0);
        descriptor = -1;
    }
}
