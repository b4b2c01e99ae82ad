package kvctl.node;

import io.netty.channel.EventLoop;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import kvctl.net.HostResolver;
import kvctl.node.auth.AccessPolicy;
import kvctl.node.auth.KnownPeers;
import kvctl.node.auth.NodeCertificate;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.core.DataVersion;
import kvctl.node.core.NodeCore;
import kvctl.node.fault.FaultRegistry;
import kvctl.node.gateway.Gateway;
import kvctl.node.http.HttpInitializer;
import kvctl.node.loop.Inbox;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.loop.NodeLoop;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.peer.PeerConnections;
import kvctl.node.resp.RespDispatcher;
import kvctl.node.server.HostMonitor;
import kvctl.node.server.Server;
import kvctl.node.topology.KeyVersionFloor;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.platform.SystemRandom;
import kvctl.protocol.CertificateChains;
import kvctl.protocol.FileFlaw;
import kvctl.protocol.Tls;
import kvctl.storage.Storage;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.common.OpenFileLimit;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageException;
import kvctl.storage.common.StorageIdentity;
import kvctl.text.FileErrorMessages;
import kvctl.text.Suggestion;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A running kvctl node, which wires together the storage, the replicas, the server and the peer connections. A
 * production process runs one node; tests run several. {@code node/docs/01-overview.md} describes which thread owns which state.
 */
public final class Node {
    private static final Logger LOG = LoggerFactory.getLogger(Node.class);

    /**
     * Default timeout of a graceful shutdown. Work that is unfinished by then is left to recovery at the next start.
     */
    static final long SHUTDOWN_TIMEOUT_MS = 5000;

    private static final int NETWORK_CLOSE_DIVISOR = 5;

    private static final int GATEWAY_DRAIN_DIVISOR = 3;

    private static final long CLIENT_STALL_TIMEOUT_MS = 5000;

    /** The limit on the peers' votes and replies in the inbox, and on the requests in it. */
    private static final int MAX_INBOX_COUNT = 1 << 16;

    /**
     * The addresses and access control settings that a node starts with.
     *
     * @param topology the topology that contains the node
     * @param node the node with its advertised address, which peers and clients connect to
     * @param bindNode the same node with the address that its server binds to
     * @param access the permissions that each token grants
     */
    record StartupConfig(Topology topology, Topology.Node node, Topology.Node bindNode, AccessPolicy access) {}

    private final Topology.Node self;
    private final NetworkThreads networkThreads;
    private final ExecutorService backgroundExecutor;
    private final Server server;
    private final PeerConnections peers;
    private final NodeLoop loop;
    private boolean stopped;

    private Node(
            Topology.Node self,
            NetworkThreads networkThreads,
            ExecutorService backgroundExecutor,
            Server server,
            PeerConnections peers,
            NodeLoop loop) {
        this.self = self;
        this.networkThreads = networkThreads;
        this.backgroundExecutor = backgroundExecutor;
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
     * @throws kvctl.node.topology.TopologyException if the topology has no such node
     * @throws StorageException if the data cannot be opened
     */
    public static Node start(Topology topology, String name, Path dataDirectory, Consumer<Throwable> onFatalError) {
        return start(topology, name, dataDirectory, onFatalError, CLIENT_STALL_TIMEOUT_MS);
    }

    /** Starts a node with a custom timeout for clients that stall in the middle of an exchange. */
    static Node start(
            Topology topology, String name, Path dataDirectory, Consumer<Throwable> onFatalError, long stallTimeoutMs) {
        return start(topology, name, dataDirectory, onFatalError, stallTimeoutMs, OpenFileLimit.ofProcess());
    }

    /** Starts a node that also derives its limit on connections from a custom limit on open files. */
    static Node start(
            Topology topology,
            String name,
            Path dataDirectory,
            Consumer<Throwable> onFatalError,
            long stallTimeoutMs,
            long openFileLimit) {
        Topology.Node node = topology.node(name);
        return start(
                new StartupConfig(topology, node, node, loadAccessPolicy(topology, node)),
                dataDirectory,
                onFatalError,
                stallTimeoutMs,
                openFileLimit);
    }

    /** Starts a node whose bind address may differ from its advertised address. */
    static Node start(StartupConfig config, Path dataDirectory, Consumer<Throwable> onFatalError) {
        return start(config, dataDirectory, onFatalError, CLIENT_STALL_TIMEOUT_MS, OpenFileLimit.ofProcess());
    }

    private static Node start(
            StartupConfig config, Path dataDirectory, Consumer<Throwable> onFatalError, long stallMs, long maxFiles) {
        Topology topology = config.topology();
        Topology.Node node = config.node();
        String name = node.name();
        FaultRegistry faults = new FaultRegistry(
                node.id(), topology.nodes().size(), node.settings().faults());
        NodeCertificate certificate = loadCertificate(topology, node);
        LastBuildFile lastBuild = new LastBuildFile(dataDirectory);
        long versionFloor = loadKeyVersionFloor(dataDirectory);
        MemoryBudget memory = createMemoryBudget(node.settings());
        Storage storage;
        KnownPeers knownPeers;
        try {
            storage = openStorage(topology, node, dataDirectory, faults, lastBuild, memory);
            knownPeers = loadKnownPeers(dataDirectory, storage.incarnation());
        } catch (NodeException | StorageException e) {
            String ownerProblem = describeFileOwnershipProblem(name, dataDirectory, FileFlaw.ofData(dataDirectory));
            throw ownerProblem == null ? e : new NodeException(ownerProblem);
        }
        NodeIdentity self = new NodeIdentity(
                topology.cluster(), topology, node, storage.incarnation(), knownPeers, config.access(), certificate);
        NetworkThreads networkThreads = new NetworkThreads(name);
        ExecutorService executor = Executors.newSingleThreadExecutor(new DefaultThreadFactory(name + "-helper", true));
        Inbox inbox = createInbox(memory).withWakeUpExecutor(networkThreads.clients());
        PeerConnections peers =
                new PeerConnections(self, networkThreads.peers(), HostResolver.SYSTEM, faults, inbox::wake, memory);
        faults.start(networkThreads.clients(), new LinkFaultApplier(faults, peers, inbox, networkThreads.peers()));
        long nowMs = MonotonicClock.nowMs();
        ProcessMetrics processMetrics = new ProcessMetrics(dataDirectory, executor, nowMs, faults::activeFaultIds);
        SplittableRandom random = new SplittableRandom(SystemRandom.nextLong());
        NodeCore.Dependencies dependencies =
                new NodeCore.Dependencies(storage, peers, random, processMetrics::snapshot, memory);
        NodeCore core = new NodeCore(topology, node.id(), dependencies, nowMs).withEagerFirstElection();
        core.setMinKeyVersionAfterRestore(versionFloor);
        Server server = new Server(self, inbox, core::shardMap, memory, stallMs, onFatalError)
                .withOpenFileLimit(maxFiles)
                .withFaultRegistry(faults)
                .withForwarding(peers::isReachableWithoutFaults)
                .withHostMonitor(
                        new HostMonitor(dataDirectory, certificate, executor, peers::linkStates, core::dataVersion))
                .withPeers(networkThreads.peers(), peers::connectNow);
        Gateway gateway = Gateway.create(self, server, core, peers::isConnected, networkThreads.clients());
        server.setGateway(
                gateway,
                new HttpInitializer(gateway, networkThreads.clients())::addHandlers,
                new RespDispatcher(gateway)::addHandlerToPipeline);
        NodeLoop.OutputSinks links =
                new NodeLoop.OutputSinks(peers::flush, peers::nextFlushMs, server::flush, server.metrics());
        NodeLoop loop = new NodeLoop(inbox, core, storage, links, faults, onFatalError);
        Node running = new Node(node, networkThreads, executor, server, peers, loop);
        try {
            server.bind(networkThreads.clients(), config.bindNode());
        } catch (IOException e) {
            storage.close();
            running.closeNetwork(SHUTDOWN_TIMEOUT_MS / NETWORK_CLOSE_DIVISOR);
            throw new NodeException(e.getMessage());
        }
        running.startServing(config, lastBuild, certificate, executor);
        return running;
    }

    /** Creates the budget for the configured heap, or for the JVM's heap if its options allow less. */
    private static MemoryBudget createMemoryBudget(Topology.Settings settings) {
        // The JVM does not report the survivor space that it keeps empty, which is a 15th of the heap.
        long jvmHeapBytes = Runtime.getRuntime().maxMemory() / 14 * 15;
        if (jvmHeapBytes >= settings.heapBytes() * 0.95) {
            return new MemoryBudget(settings.heapBytes());
        }
        LOG.warn(
                "'heap' is {} MiB in the topology, but the JVM allows only {} MiB: remove -Xmx from KVCTL_JAVA_OPTS"
                        + " in the unit or container, and start the node with the kvctl command",
                settings.heapBytes() >> 20,
                jvmHeapBytes >> 20);
        return new MemoryBudget(jvmHeapBytes);
    }

    /** Creates the inbox. Connections reserve memory for what they add, so only small gateway requests can fill it. */
    private static Inbox createInbox(MemoryBudget memory) {
        long requestBytes = memory.limitBytes(Share.REQUESTS) + memory.limitBytes(Share.GATEWAY_REQUESTS);
        return new Inbox(MAX_INBOX_COUNT, memory.limitBytes(Share.PEER_INPUT), MAX_INBOX_COUNT, requestBytes);
    }

    /** Starts the event loop and the peer connections, and logs that the node is ready. */
    private void startServing(
            StartupConfig config,
            LastBuildFile lastBuild,
            @Nullable NodeCertificate certificate,
            Executor blockingExecutor) {
        String name = config.node().name();
        LOG.info("{}", lastBuild.formatStartupLogLine());
        if (certificate != null) {
            monitorCertificate(certificate, blockingExecutor);
        }
        loop.start(name + "-loop");
        peers.start();
        LOG.info(
                "ready: {} is listening on {}, process {}",
                name,
                config.bindNode().address(),
                ProcessHandle.current().pid());
    }

    /**
     * Returns an error message for a failed start if data files belong to another user, or null if none do. The message
     * replaces the original failure, which may look like corruption and lead the user to discard good data.
     */
    static @Nullable String describeFileOwnershipProblem(String node, Path dataDirectory, List<FileFlaw> problems) {
        return problems.stream()
                .filter(problem -> !problem.isOpen()
                        && !problem.owner().isEmpty()
                        && !problem.owner().equals(problem.user()))
                .findFirst()
                .map(problem ->
                        "%s belongs to %s, but %s runs as %s and may not use it. Run the node as %s, or: chown -R %s %s"
                                .formatted(
                                        problem.path(),
                                        problem.owner(),
                                        node,
                                        problem.user(),
                                        problem.owner(),
                                        problem.user(),
                                        dataDirectory.toAbsolutePath()))
                .orElse(null);
    }

    /** Logs the expiry of the certificate, and polls its files for a renewal. */
    private void monitorCertificate(NodeCertificate certificate, Executor blockingExecutor) {
        Tls.Expiry expiry = certificate.current().expiry();
        if (!expiry.isSoon(System.currentTimeMillis())) {
            LOG.info("{}", CertificateExpiryWarning.describe(expiry));
        }
        CertificateExpiryWarning.start(
                () -> certificate.current().expiry(), networkThreads.peers(), System::currentTimeMillis, LOG::warn);
        pollCertificate(certificate, blockingExecutor);
    }

    /** Schedules the next poll only after the previous one, so that polls do not pile up behind a slow disk. */
    private void pollCertificate(NodeCertificate certificate, Executor blockingExecutor) {
        Runnable poll = () -> CompletableFuture.runAsync(certificate::reloadIfChanged, blockingExecutor)
                .whenComplete((done, failure) -> pollCertificate(certificate, blockingExecutor));
        var unused = networkThreads.peers().schedule(poll, NodeCertificate.POLL_INTERVAL_MS, TimeUnit.MILLISECONDS);
    }

    /** Applies changes in the injected network faults to the messages in flight to and from other nodes. */
    private record LinkFaultApplier(FaultRegistry faults, PeerConnections peers, Inbox inbox, EventLoop peerLoop)
            implements FaultRegistry.NetworkListener {
        @Override
        public void onFaultsChanged() {
            peerLoop.execute(() -> {
                inbox.discardMessagesFrom(faults::isLinkCutFrom);
                peers.onFaultsChanged();
            });
        }

        @Override
        public void runAfterPeerSocketsClosed(Runnable action) {
            peerLoop.schedule(() -> peerLoop.schedule(action, 1, TimeUnit.MILLISECONDS), 1, TimeUnit.MILLISECONDS);
        }

        @Override
        public void sendProbe(int to, long number) {
            peers.sendLinkProbe(to, number);
        }
    }

    private static long loadKeyVersionFloor(Path dataDirectory) {
        try {
            return KeyVersionFloor.read(dataDirectory);
        } catch (IOException e) {
            throw new NodeException(FileErrorMessages.describe(e));
        }
    }

    private static KnownPeers loadKnownPeers(Path dataDirectory, long incarnation) {
        try {
            KnownPeers peers = KnownPeers.read(dataDirectory.resolve(KnownPeers.FILE_NAME));
            DiskRecord.maintain(dataDirectory, incarnation, peers);
            return peers;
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
    static AccessPolicy loadAccessPolicy(Topology topology, Topology.Node node) {
        String directory = topology.service().tokens();
        try {
            return directory.isEmpty() ? AccessPolicy.OPEN : AccessPolicy.readTokenFiles(Path.of(directory));
        } catch (NoSuchFileException e) {
            String role = e.getFile().endsWith(NodeFiles.DATA_TOKEN_FILE)
                    ? "data"
                    : e.getFile().endsWith(NodeFiles.READ_TOKEN_FILE) ? "read" : "admin";
            throw new NodeException(node.name() + " has no " + role + " token: " + e.getFile() + " is missing.");
        } catch (IOException e) {
            throw new NodeException(node.name() + " can't read its tokens: " + e.getMessage() + ".");
        }
    }

    private static @Nullable NodeCertificate loadCertificate(Topology topology, Topology.Node node) {
        String directory = topology.service().tls();
        try {
            if (directory.isEmpty()) {
                return null;
            }
            NodeCertificate certificate = new NodeCertificate(
                    Path.of(directory), node, topology.nodes().size() > 1);
            // This is only a warning, because the other machines may trust more authorities than this one.
            String missingIssuer = CertificateChains.findMissingIssuer(Path.of(directory), node.name());
            if (missingIssuer != null) {
                LOG.warn("{}", missingIssuer);
            }
            return certificate;
        } catch (NoSuchFileException e) {
            throw new NodeException(node.name() + " has no certificate: " + e.getFile() + " is missing. "
                    + Suggestion.cite("cluster certs") + " creates it.");
        } catch (IOException e) {
            throw new NodeException(node.name() + " can't use its certificate: " + e.getMessage() + ".");
        }
    }

    private static Storage openStorage(
            Topology topology,
            Topology.Node node,
            Path dataDirectory,
            FaultRegistry faults,
            LastBuildFile lastBuild,
            MemoryBudget memory) {
        BootstrapRecord bootstrapRecord = new BootstrapRecord(dataDirectory, topology);
        try {
            bootstrapRecord.verifyDataMatchesTopology(node.name());
            StorageIdentity identity = new StorageIdentity(topology.cluster(), node.name(), node.id());
            StorageConfig storageConfig = memory.storageConfig();
            DiskFaultHook diskFaults = node.settings().faults() ? faults.diskFaultHook() : DiskFaultHook.NONE;
            Storage storage = topology.isInMemory()
                    ? Storage.openVolatile(
                            dataDirectory,
                            identity,
                            storageConfig,
                            node.settings().memoryBytes(),
                            diskFaults)
                    : Storage.open(dataDirectory, identity, storageConfig, diskFaults);
            try {
                DataVersion.checkReadable(storage.nodeMetadata(), node.name());
            } catch (StorageException e) {
                storage.close();
                throw e;
            }
            storage.lendMemory(memory::borrowedBytes);
            bootstrapRecord.persist();
            lastBuild.recordCurrentBuild();
            return storage;
        } catch (StorageException e) {
            throw lastBuild.addBuildNamesToError(e);
        } catch (IOException e) {
            throw new NodeException(
                    "can't read or write next to " + dataDirectory + ": " + FileErrorMessages.describe(e));
        }
    }

    /**
     * Shuts the node down gracefully: stops accepting HTTP and RESP requests and new connections, transfers leadership
     * where that is quick, responds to all pending requests, and closes the storage. Returns within {@value #SHUTDOWN_TIMEOUT_MS}
     * ms. This method is idempotent.
     *
     * @return true if the shutdown completed in time
     */
    public boolean stop() {
        return stop(SHUTDOWN_TIMEOUT_MS);
    }

    /** Shuts the node down gracefully within {@code timeoutMs}, part of which is reserved for closing connections. */
    synchronized boolean stop(long timeoutMs) {
        if (stopped) {
            return true;
        }
        stopped = true;
        long deadlineMs = MonotonicClock.nowMs() + timeoutMs - timeoutMs / NETWORK_CLOSE_DIVISOR;
        // The node remains leader while HTTP and RESP connections drain, so it must stay reachable until then.
        server.drainGatewayConnections(timeoutMs / GATEWAY_DRAIN_DIVISOR);
        server.stopAccepting();
        loop.stop();
        boolean stoppedInTime = loop.awaitTermination(deadlineMs - MonotonicClock.nowMs());
        if (!stoppedInTime) {
            LOG.warn("{} did not stop in time: the next start recovers from its log", self.name());
        }
        closeNetwork(timeoutMs / NETWORK_CLOSE_DIVISOR);
        return stoppedInTime;
    }

    NetworkThreads networkThreads() {
        return networkThreads;
    }

    MemoryBudget memoryBudget() {
        return server.memoryBudget();
    }

    /** Returns the number of connections that have not yet completed a handshake or a first request. */
    int unauthenticatedConnectionCount() {
        return server.unauthenticatedConnections().count();
    }

    private void closeNetwork(long timeoutMs) {
        long deadlineMs = MonotonicClock.nowMs() + timeoutMs;
        server.close();
        peers.close();
        networkThreads.shutDown(deadlineMs);
        // Shut down the background executor last, because other threads submit tasks to it until they exit.
        backgroundExecutor.shutdown();
    }
}
