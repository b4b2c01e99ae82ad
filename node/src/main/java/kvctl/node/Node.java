package kvctl.node;

import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import kvctl.node.auth.Access;
import kvctl.node.auth.KnownPeers;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.core.Core;
import kvctl.node.fault.Faults;
import kvctl.node.http.HttpInitializer;
import kvctl.node.loop.Inbox;
import kvctl.node.loop.NodeLoop;
import kvctl.node.loop.RealClock;
import kvctl.node.net.Gateway;
import kvctl.node.net.HostMetrics;
import kvctl.node.net.Peers;
import kvctl.node.net.Server;
import kvctl.node.resp.RespDispatcher;
import kvctl.node.topology.Topology;
import kvctl.protocol.FileFlaw;
import kvctl.protocol.Tls;
import kvctl.storage.DiskFaults;
import kvctl.storage.Storage;
import kvctl.storage.StorageConfig;
import kvctl.storage.StorageException;
import kvctl.storage.StorageIdentity;
import kvctl.text.FileError;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A running kvctl node, which wires together the storage, the replicas, the server and the peer connections. A
 * production process runs one node; tests run several. {@code loop/README.md} describes which thread owns which state.
 */
public final class Node {
    private static final Logger LOG = LoggerFactory.getLogger(Node.class);

    /**
     * Default timeout of a graceful shutdown. Work that is unfinished by then is left to recovery at the next start.
     */
    static final long STOP_MS = 5000;

    private static final int NET_PART = 5;

    private static final int GUESTS_PART = 3;

    private static final long PATIENCE_MS = 5000;

    /**
     * Number of dropped rows that in-memory storage deletes per commit. This is a few milliseconds of work, so memory
     * is reclaimed quickly.
     */
    private static final int IN_MEMORY_DROP_ROWS = 4096;

    /**
     * The addresses and access control settings that a node starts with.
     *
     * @param topology the topology that contains the node
     * @param node the node with its advertised address, which peers and clients connect to
     * @param bindNode the same node with the address that its server binds to
     * @param access the permissions that each token grants
     */
    record Site(Topology topology, Topology.Node node, Topology.Node door, Access access) {}

    private final Topology.Node self;
    private final EventLoopGroup netThreads;
    private final ExecutorService helper;
    private final Server server;
    private final Peers peers;
    private final NodeLoop loop;
    private boolean stopped;

    private Node(
            Topology.Node self,
            EventLoopGroup netThreads,
            ExecutorService helper,
            Server server,
            Peers peers,
            NodeLoop loop) {
        this.self = self;
        this.netThreads = netThreads;
        this.helper = helper;
        this.server = server;
        this.peers = peers;
        this.loop = loop;
    }

    /**
     * Starts a node and returns once it is listening.
     *
     * @param name the name of a node in the topology
     * @param dataDirectory the node's data directory, which is created if it does not exist
     * @param onFatalError called at most once with an unrecoverable error; the node has then stopped serving, and the
     *     process should exit
     * @throws NodeException if the port cannot be bound
     * @throws TopologyException if the topology has no such node
     * @throws StorageException if the data cannot be opened
     */
    public static Node start(Topology topology, String name, Path dataDirectory, Consumer<Throwable> fatal) {
        return start(topology, name, dataDirectory, fatal, PATIENCE_MS);
    }

    /** Starts a node with a custom timeout for clients that stall in the middle of an exchange. */
    static Node start(Topology topology, String name, Path dataDirectory, Consumer<Throwable> fatal, long patienceMs) {
        Topology.Node node = topology.node(name);
        return start(new Site(topology, node, node, access(topology, node)), dataDirectory, fatal, patienceMs);
    }

    /** Starts a node whose bind address may differ from its advertised address. */
    static Node start(Site site, Path dataDirectory, Consumer<Throwable> fatal) {
        return start(site, dataDirectory, fatal, PATIENCE_MS);
    }

    private static Node start(Site site, Path dataDirectory, Consumer<Throwable> fatal, long patienceMs) {
        Topology topology = site.topology();
        Topology.Node node = site.node();
        String name = node.name();
        String clusterId = topology.cluster();
        Faults faults =
                new Faults(node.id(), topology.nodes().size(), node.settings().faults());
        Tls tls = tls(topology, node);
        LastBuild last = new LastBuild(dataDirectory);
        long versionFloor = versionFloor(dataDirectory);
        Storage storage;
        KnownPeers known;
        try {
            storage = open(topology, node, dataDirectory, faults, last);
            known = known(dataDirectory.resolve("peers"));
        } catch (NodeException | StorageException e) {
            String owner = wrongOwner(name, dataDirectory, FileFlaw.ofData(dataDirectory));
            throw owner == null ? e : new NodeException(owner);
        }
        NodeIdentity self =
                new NodeIdentity(clusterId, topology, node, storage.incarnation(), known, site.access(), tls);
        EventLoopGroup netThreads = new MultiThreadIoEventLoopGroup(
                1, new DefaultThreadFactory(name + "-net", true), NioIoHandler.newFactory());
        ExecutorService helper = Executors.newSingleThreadExecutor(new DefaultThreadFactory(name + "-helper", true));
        Inbox inbox = new Inbox(1 << 16, 16 << 20, 8192, 16 << 20).wokenBy(netThreads.next());
        Peers peers = new Peers(self, netThreads, helper, faults, inbox::wake);
        faults.start(netThreads.next(), new FaultyLinks(faults, peers, inbox));
        SplittableRandom random = new SplittableRandom(new SecureRandom().nextLong());
        long nowMs = RealClock.nowMs();
        ProcessMetrics facts = new ProcessMetrics(dataDirectory, helper, nowMs, faults::ids);
        Core core = new Core(topology, node.id(), new Core.Ports(storage, peers, random, facts::now), nowMs);
        core.setVersionFloor(versionFloor);
        Server server = new Server(self, inbox, core::map, peers::dialSoon, patienceMs, fatal)
                .obeying(faults)
                .on(new HostMetrics(dataDirectory, tls, helper, peers::states))
                .telling(peers::heard);
        Gateway doorway = new Gateway(self, server, core, peers::isConnected, netThreads.next(), helper);
        server.leadingTo(doorway, http -> HttpInitializer.open(http, doorway), new RespDispatcher(doorway)::open);
        NodeLoop.Links links = new NodeLoop.Links(peers::flush, server::flush, server.metrics());
        NodeLoop loop = new NodeLoop(inbox, core, storage, links, faults, fatal);
        Node running = new Node(node, netThreads, helper, server, peers, loop);
        try {
            server.bind(netThreads, site.door());
        } catch (IOException e) {
            storage.close();
            running.close(STOP_MS / NET_PART);
            throw new NodeException(e.getMessage());
        }
        LOG.info("{}", last.line());
        if (tls != null) {
            tell(tls.ends());
        }
        loop.start(name + "-loop");
        peers.start();
        LOG.info(
                "ready: {} listens at {}, process {}",
                name,
                site.door().address(),
                ProcessHandle.current().pid());
        return running;
    }

    /**
     * Returns an error message for a failed start if data files belong to another user, or null if none do. The message
     * replaces the original failure, which may look like corruption and lead the user to discard good data.
     */
    static String wrongOwner(String node, Path dataDirectory, List<FileFlaw> flaws) {
        return flaws.stream()
                .filter(flaw -> !flaw.isOpen()
                        && !flaw.owner().isEmpty()
                        && !flaw.owner().equals(flaw.user()))
                .findFirst()
                .map(flaw ->
                        "%s belongs to %s, but %s runs as %s and may not use it. Run the node as %s, or: chown -R %s %s"
                                .formatted(
                                        flaw.path(),
                                        flaw.owner(),
                                        node,
                                        flaw.user(),
                                        flaw.owner(),
                                        flaw.user(),
                                        dataDirectory.toAbsolutePath()))
                .orElse(null);
    }

    private static void tell(Tls.Ends ends) {
        String line = "the certificate is valid until " + Tls.Ends.day(ends.certificateMs()) + ", its authority until "
                + Tls.Ends.day(ends.authorityMs());
        if (ends.isSoon(System.currentTimeMillis())) {
            LOG.warn("{}: 'kvctl help cluster certs' says how to renew them", line);
        } else {
            LOG.info("{}", line);
        }
    }

    /** Applies changes in the active faults to the messages in flight to and from other nodes. */
    private record FaultyLinks(Faults faults, Peers peers, Inbox inbox) implements Faults.Links {
        @Override
        public void obey() {
            inbox.forget(faults::cutFrom);
            peers.obey();
        }

        @Override
        public void probe(int to, long number) {
            peers.probe(to, number);
        }
    }

    private static long versionFloor(Path dataDirectory) {
        try {
            return VersionFloor.read(dataDirectory);
        } catch (IOException e) {
            throw new NodeException(FileError.describe(e));
        }
    }

    private static KnownPeers known(Path file) {
        try {
            return KnownPeers.read(file);
        } catch (IOException e) {
            throw new NodeException(e.getMessage());
        }
    }

    /**
     * Loads the access tokens from the directory that the topology specifies. Access is unrestricted if it specifies
     * none.
     *
     * @throws NodeException if the tokens cannot be read
     */
    static Access access(Topology topology, Topology.Node node) {
        String folder = topology.service().tokens();
        try {
            return folder.isEmpty() ? Access.OPEN : Access.read(Path.of(folder));
        } catch (NoSuchFileException e) {
            throw new NodeException(node.name() + " has no administrator's token: " + e.getFile() + " is missing.");
        } catch (IOException e) {
            throw new NodeException(node.name() + " can't read its tokens: " + e.getMessage() + ".");
        }
    }

    private static Tls tls(Topology topology, Topology.Node node) {
        String folder = topology.service().tls();
        try {
            if (!folder.isEmpty() && topology.nodes().size() > 1) {
                Tls.checkUses(Path.of(folder), node.name());
            }
            return folder.isEmpty() ? null : Tls.ofNode(Path.of(folder), node.name());
        } catch (NoSuchFileException e) {
            throw new NodeException(node.name() + " has no certificate: " + e.getFile()
                    + " is missing. 'kvctl cluster certs' creates it.");
        } catch (IOException e) {
            throw new NodeException(node.name() + " can't use its certificate: " + e.getMessage() + ".");
        }
    }

    private static Storage open(
            Topology topology, Topology.Node node, Path dataDirectory, Faults faults, LastBuild last) {
        BootstrapRecord origin = new BootstrapRecord(dataDirectory, topology);
        try {
            origin.check(node.name());
            StorageIdentity identity = new StorageIdentity(topology.cluster(), node.name(), node.id());
            StorageConfig config = storageConfig(topology, node.settings());
            DiskFaults broken = node.settings().faults() ? faults.disk() : DiskFaults.NONE;
            Storage storage = topology.isInMemory()
                    ? Storage.openVolatile(
                            dataDirectory, identity, config, node.settings().memoryBytes(), broken)
                    : Storage.open(dataDirectory, identity, config, broken);
            origin.record();
            last.record();
            return storage;
        } catch (StorageException e) {
            throw last.explain(e);
        } catch (IOException e) {
            throw new NodeException("can't read or write next to " + dataDirectory + ": " + FileError.describe(e));
        }
    }

    private static StorageConfig storageConfig(Topology topology, Topology.Settings settings) {
        StorageConfig some = StorageConfig.DEFAULT;
        int dropRows = topology.isInMemory() ? IN_MEMORY_DROP_ROWS : some.dropRowsPerCommit();
        long cacheBytes = Math.max(1 << 20, Math.min(some.cacheBytes(), settings.heapBytes() / 5));
        return new StorageConfig(
                cacheBytes, some.lockWaitMs(), some.snapshotIdleTimeoutMs(), dropRows, some.segmentBytes());
    }

    /**
     * Shuts the node down gracefully: stops accepting HTTP and RESP requests and new connections, transfers leadership
     * where that is quick, responds to all pending requests, and closes the storage. Returns within {@value #STOP_MS}
     * ms. This method is idempotent.
     *
     * @return true if the shutdown completed in time
     */
    public boolean stop() {
        return stop(STOP_MS);
    }

    /** Shuts the node down gracefully within {@code timeoutMs}, part of which is reserved for closing connections. */
    synchronized boolean stop(long mostMs) {
        if (stopped) {
            return true;
        }
        stopped = true;
        long untilMs = RealClock.nowMs() + mostMs - mostMs / NET_PART;
        // The node remains leader while HTTP and RESP connections drain, so it must stay reachable until then.
        server.dismissGuests(mostMs / GUESTS_PART);
        server.stopAccepting();
        loop.stop();
        boolean ended = loop.awaitEnd(untilMs - RealClock.nowMs());
        if (!ended) {
            LOG.warn("{} did not stop in time: the next start recovers from its log", self.name());
        }
        close(mostMs / NET_PART);
        return ended;
    }

    /** Returns the total size in bytes of the responses that clients have not read yet. */
    long queuedAnswerBytes() {
        return server.queuedAnswers().get();
    }

    /** Returns the number of connections that have not identified themselves yet. */
    int strangers() {
        return server.strangers().count();
    }

    private void close(long mostMs) {
        long untilMs = RealClock.nowMs() + mostMs;
        server.close();
        peers.close();
        netThreads
                .shutdownGracefully(0, 500, TimeUnit.MILLISECONDS)
                .awaitUninterruptibly(Math.max(0, untilMs - RealClock.nowMs()));
        // Shut down last, because the network threads submit DNS lookups to this executor until they exit.
        helper.shutdown();
    }
}
