package kvctl.node;

import java.nio.file.Path;
import java.util.List;
import kvctl.node.auth.Access;
import kvctl.node.topology.Topology;
import kvctl.text.Tokens;

/**
 * What a node's process is told by whoever starts it.
 *
 * @param topology its file, or the text itself: that has several lines or begins with a brace
 * @param node which of its nodes this one is
 * @param data folder of the node's data, made if it is not there
 * @param log folder for {@code node.log}; null: the log goes to standard output
 * @param listen {@code HOST[:PORT]} where the port is opened; null: where the others look for it
 * @param advertise {@code HOST[:PORT]} that clients are told of this node; null: what the topology says
 * @param secrets what lets others in
 * @param launcher {@code PID:STARTMS} of a process that the node must not outlive, or null
 * @param insecure listens where other machines reach it, also without TLS and tokens
 */
public record NodeArguments(
        String topology,
        String node,
        Path data,
        Path log,
        String listen,
        String advertise,
        Secrets secrets,
        String launcher,
        boolean insecure) {

    /**
     * Holds where the topology names no folder for it.
     *
     * @param tokens folder of tokens; null: none
     * @param certificates folder of certificates; null: none
     * @param admin the administrator's token itself, where secrets come by the environment; empty: it is in a file
     * @param data the same for that of data
     */
    public record Secrets(Path tokens, Path certificates, String admin, String data) {
        public static final Secrets NONE = new Secrets(null, null, "", "");

        /** Without the tokens. */
        @Override
        public String toString() {
            return "secrets in " + tokens + " and " + certificates;
        }
    }

    /** @throws kvctl.node.topology.TopologyException if it is none, or has no such node */
    Topology read() {
        boolean isText = topology.indexOf('\n') >= 0 || topology.startsWith("{");
        Topology read = isText ? Topology.parse("topology", topology) : Topology.read(Path.of(topology));
        if (read.program() != null) {
            throw new NodeException("This topology runs a program, which only 'kvctl cluster up' starts.");
        }
        Topology.Node self = read.node(node);
        Topology.Node told = advertise == null ? self : at(self, advertise);
        List<Topology.Node> nodes = read.nodes().stream()
                .map(each -> each.id() == self.id() ? told : each)
                .toList();
        return new Topology(
                read.cluster(), read.shards(), nodes, read.controller(), read.groups(), guarded(read.service()));
    }

    private Topology.Service guarded(Topology.Service service) {
        return service.guardedBy(
                folder(service.tls(), secrets.certificates()), folder(service.tokens(), secrets.tokens()));
    }

    private static String folder(String named, Path otherwise) {
        return !named.isEmpty() || otherwise == null
                ? named
                : otherwise.toAbsolutePath().toString();
    }

    /** Where it is, and who may come in. @throws NodeException if an address is none, or a token is missing */
    Node.Site site(Topology read) {
        Topology.Node self = read.node(node);
        Access access = Tokens.all(secrets.admin()).isEmpty()
                ? Node.access(read, self)
                : Access.of(secrets.admin(), secrets.data());
        return new Node.Site(read, self, listen == null ? self : at(self, listen), access);
    }

    private static Topology.Node at(Topology.Node node, String address) {
        Topology.Node there = node.at(address);
        if (there != null) {
            return there;
        }
        throw new NodeException("'" + address + "' is not a valid address for " + node.name()
                + ": use HOST or HOST:PORT, such as 0.0.0.0:" + node.port());
    }
}
