package kvctl.cli.program.tcp;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import kvctl.platform.ProcFileSystem;
import kvctl.protocol.ListeningSocket;

/** Checks which ports an external program listens on. Its methods block briefly. */
final class PortProbe {
    private static final int CONNECT_TIMEOUT_MS = 200;

    private PortProbe() {}

    static boolean acceptsConnections(InetSocketAddress address) {
        try (Socket socket = new Socket(Proxy.NO_PROXY)) {
            socket.connect(address, CONNECT_TIMEOUT_MS);
            // Rule out a TCP self-connect, which can succeed on a port that has no listener.
            return socket.getLocalPort() != address.getPort();
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Returns a port on which other machines can reach the process or one of its descendants, if there is one. Works
     * only on Linux.
     */
    static Optional<Integer> findExposedPort(Process process, int assignedPort) {
        Map<String, Integer> exposed = ListeningSocket.findNonLoopbackPorts();
        if (exposed.isEmpty() || exposed.containsValue(assignedPort)) {
            return exposed.isEmpty() ? Optional.empty() : Optional.of(assignedPort);
        }
        return Stream.concat(Stream.of(process.toHandle()), process.descendants())
                .flatMap(each -> ProcFileSystem.listOpenFiles(each.pid()).stream())
                .filter(file -> file.startsWith("socket:["))
                .map(socket -> exposed.get(socket.replaceAll("\\D", "")))
                .filter(Objects::nonNull)
                .findFirst();
    }
}
