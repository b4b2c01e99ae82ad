package kvctl.cluster.process;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import kvctl.platform.ProcFileSystem;
import kvctl.protocol.ListeningSocket;

/**
 * The local process that listens on a port. It can be identified only on Linux, and only if it belongs to the current
 * user.
 *
 * @param pid the process id
 * @param command the name of the process's executable
 */
public record ListeningProcess(long pid, String command) {
    private static final int CONNECT_TIMEOUT_MS = 200;

    public static boolean acceptsConnections(InetSocketAddress address) {
        try (Socket socket = new Socket(Proxy.NO_PROXY)) {
            socket.connect(address, CONNECT_TIMEOUT_MS);
            // Rule out a TCP self-connect, which can succeed on a port that has no listener.
            return socket.getLocalPort() != address.getPort();
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Returns true if the port can be bound, or false if it is already in use.
     *
     * @throws IOException with the operating system's error if binding fails for any other reason
     */
    public static boolean isPortFree(String host, int port) throws IOException {
        InetSocketAddress address = new InetSocketAddress(host, port);
        if (address.isUnresolved()) {
            throw new IOException("the host name '" + host + "' is unknown");
        }
        try (ServerSocket socket = new ServerSocket()) {
            socket.setReuseAddress(true);
            socket.bind(address);
            return true;
        } catch (SocketException e) {
            if (isPortTaken(e, port)) {
                return false;
            }
            throw e;
        }
    }

    /** Windows denies access to the ports that Hyper-V has reserved, whereas other systems deny only privileged ones. */
    static boolean isPortTaken(SocketException error, int port) {
        String message = String.valueOf(error.getMessage());
        return message.contains("in use") || (port >= 1024 && message.matches(".*(denied|forbidden).*"));
    }

    public static Optional<ListeningProcess> findByPort(int port) {
        Set<String> sockets = ListeningSocket.findListeners(port).stream()
                .map(listener -> "socket:[" + listener.inode() + "]")
                .collect(Collectors.toSet());
        if (sockets.isEmpty()) {
            return Optional.empty();
        }
        return ProcFileSystem.listPids().stream()
                .filter(pid -> ProcFileSystem.listOpenFiles(pid).stream().anyMatch(sockets::contains))
                .findFirst()
                .map(pid -> new ListeningProcess(
                        pid, ProcFileSystem.read(pid + "/comm").strip()));
    }
}
