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
import kvctl.storage.Identity;
import kvctl.storage.Storage;
import kvctl.storage.StorageConfig;
import kvctl.storage.StorageException;
import kvctl.text.FileError;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One running node: its storage, its replicas, its port and its links, put together. A process has one; tests have
 * several. {@code loop/README.md} says which thread owns what.
 */
public final class Node {
    private static final Logger LOG = LoggerFactory.getLogger(Node.class);

    /** Longest orderly stop, in ms; what is not done then is left to the next start. */
    static final long STOP_MS = 5000;

    private static final int NET_PART = 5;

    private static final int GUESTS_PART = 3;

    private static final long PATIENCE_MS = 5000;

    /** Some milliseconds' work, so that memory is given back soon. */
    private static final int IN_MEMORY_DROP_ROWS = 4096;

    /**
     * Where a node is, and who may come in.
     *
     * @param topology that has it
     * @param node itself, where the others look for it
     * @param door the same where its port is opened
     * @param access what tokens open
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
     * Starts a node; it listens when this returns.
     *
     * @param name of one of the topology's nodes
     * @param dataDirectory its own, made if it is not there
     * @param fatal gets what the node can't survive, once; it serves nothing any more then, and the process is to be ended
     * @throws NodeException if the port can't be had
     * @throws TopologyException if there is no such node
     * @throws StorageException if the data can't be used
     */
    public static Node start(Topology topology, String name, Path dataDirectory, Consumer<Throwable> fatal) {
        return start(topology, name, dataDirectory, fatal, PATIENCE_MS);
    }

    /** As above, with another patience for clients that stop in the middle of something. */
    static Node start(Topology topology, String name, Path dataDirectory, Consumer<Throwable> fatal, long patienceMs) {
        Topology.Node node = topology.node(name);
        return start(new Site(topology, node, node, access(topology, node)), dataDirectory, fatal, patienceMs);
    }

    /** As above, where the node is told apart from where it listens. */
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
     * The reason for a failed start, if files belong to another user: the failure itself may look like damage, and its cure would
     * throw good data away. Null if none do.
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

    /** Carries a change of the faults in force to the messages on their way to other nodes, or from them. */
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
            throw new NodeException(FileError.sentence(e));
        }
    }

    private static KnownPeers known(Path file) {
        try {
            return KnownPeers.read(file);
        } catch (IOException e) {
            throw new NodeException(e.getMessage());
        }
    }

    /** What the tokens open that the topology names. @throws NodeException if they can't be read */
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
            Identity identity = new Identity(topology.cluster(), node.name(), node.id());
            StorageConfig config = storageConfig(topology, node.settings());
            DiskFaults broken = node.settings().faults() ? faults.disk() : DiskFaults.NONE;
            Storage storage = topology.isInMemory()
                    ? Storage.openForgetful(
                            dataDirectory, identity, config, node.settings().memoryBytes(), broken)
                    : Storage.open(dataDirectory, identity, config, broken);
            origin.record();
            last.record();
            return storage;
        } catch (StorageException e) {
            throw last.explain(e);
        } catch (IOException e) {
            throw new NodeException("can't read or write next to " + dataDirectory + ": " + FileError.sentence(e));
        }
    }

    private static StorageConfig storageConfig(Topology topology, Topology.Settings settings) {
        StorageConfig some = StorageConfig.DEFAULT;
        int dropRows = topology.isInMemory() ? IN_MEMORY_DROP_ROWS : some.dropRowsPerCommit();
        long cacheBytes = Math.max(1 << 20, Math.min(some.cacheBytes(), settings.heapBytes() / 5));
        return new StorageConfig(cacheBytes, some.lockWaitMs(), some.snapshotMaxMs(), dropRows, some.segmentBytes());
    }

    /**
     * Orderly stop: no more requests by HTTP and RESP, no new connections, leaderships handed over where that is quick, all
     * requests answered, storage closed.
     * Returns after at most {@value #STOP_MS} ms. May be called again.
     *
     * @return true if everything was done in time
     */
    public boolean stop() {
        return stop(STOP_MS);
    }

    /** As above, within another time: a part of it is for the connections. */
    synchronized boolean stop(long mostMs) {
        if (stopped) {
            return true;
        }
        stopped = true;
        long untilMs = RealClock.nowMs() + mostMs - mostMs / NET_PART;
        server.dismissGuests(mostMs / GUESTS_PART); // The node leads until then, so it has to be reached.
        server.stopAccepting();
        loop.stop();
        boolean ended = loop.awaitEnd(untilMs - RealClock.nowMs());
        if (!ended) {
            LOG.warn("{} did not stop in time: the next start recovers from its log", self.name());
        }
        close(mostMs / NET_PART);
        return ended;
    }

    /** Answers that wait to be read by clients, in bytes. */
    long queuedAnswerBytes() {
        return server.queuedAnswers().get();
    }

    /** Connections that have not identified themselves. */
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
        helper.shutdown(); // Last: until they are gone those threads give it hosts to resolve.
    }
}
