package kvctl.node.auth;

import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.nio.file.Path;
import kvctl.node.topology.Topology;

/** Whether the port of a node is safe where it is to be. */
public final class BindSafetyCheck {
    private BindSafetyCheck() {}

    /**
     * A port that only its own machine reaches is open to all who are there; any other one needs TLS and both tokens.
     *
     * @return null if that is so; else what is missing, and what to do, in one line
     */
    public static String problem(Topology topology, Topology.Node node) {
        return problem(topology, node, named(topology.service().tokens()));
    }

    /**
     * As above.
     *
     * @param node where it is to listen
     * @param access what tokens open there
     */
    public static String problem(Topology topology, Topology.Node node, Access access) {
        try {
            if (InetAddress.getByName(node.host()).isLoopbackAddress()) {
                return null;
            }
        } catch (UnknownHostException e) {
            return "The host name '" + node.host() + "' of " + node.name() + " is unknown.";
        }
        if (!topology.service().tls().isEmpty() && access.hasBoth()) {
            return null;
        }
        return "%s would be open to other machines on %s, without TLS and two tokens. %s; --insecure allows it."
                .formatted(
                        node.name(),
                        node.address(),
                        "'kvctl cluster certs' creates them, for tls: and tokens: in the topology");
    }

    /**
     * A node that listens on loopback has no peers on other machines. Some systems' installers write the machine's own name
     * beside 127.0.1.1 into its /etc/hosts, so that only the others find the right address by it.
     *
     * @return null if no node is elsewhere, or all can reach this one; else what to do, in one line
     */
    public static String unreachable(Topology topology, Topology.Node node) {
        InetAddress own = address(node);
        if (own == null || !own.isLoopbackAddress()) {
            return null;
        }
        // The first name that takes long or is unknown ends the search: no start waits for DNS, only a refusal may.
        return topology.present().stream()
                .filter(other -> !isHere(address(other)))
                .findFirst()
                .map(other -> "The host name '%s' of %s means %s on this machine, so %s can't reach the node: %s."
                        .formatted(
                                node.host(),
                                node.name(),
                                own.getHostAddress(),
                                other.name(),
                                "give the name this machine's address in /etc/hosts, or write the address into the "
                                        + "topology"))
                .orElse(null);
    }

    private static InetAddress address(Topology.Node node) {
        try {
            return InetAddress.getByName(node.host());
        } catch (UnknownHostException e) {
            return null;
        }
    }

    private static boolean isHere(InetAddress address) {
        try {
            return address != null
                    && (address.isLoopbackAddress()
                            || address.isAnyLocalAddress()
                            || NetworkInterface.getByInetAddress(address) != null);
        } catch (SocketException e) {
            return false;
        }
    }

    private static Access named(String folder) {
        try {
            return folder.isEmpty() ? Access.OPEN : Access.read(Path.of(folder));
        } catch (IOException e) {
            return Access.OPEN;
        }
    }
}
