package kvctl.sim;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import kvctl.raft.CompletionCallback;
import kvctl.raft.Entry;
import kvctl.raft.Members;
import kvctl.raft.Message;
import kvctl.raft.MultiRaft;
import kvctl.raft.Outbox;
import kvctl.raft.RaftConfig;
import kvctl.raft.RaftStatus;
import org.jspecify.annotations.Nullable;

/**
 * A simulated Raft cluster of nodes 1..n on one virtual clock. Every node has a replica of every group, and an
 * {@link InvariantChecker} monitors each group. Operations take effect at the current virtual time. Time advances only
 * in {@link #runFor}, {@link #runUntil}, {@link #commitCommand} and the {@code await} methods, which throw a
 * {@link PropertyViolationException} as soon as a property is violated.
 */
public final class SimCluster {
    /** The id of the first Raft group, which is the only one unless the options specify more. */
    public static final int GROUP = 1;

    /**
     * The size and Raft configuration of a simulated cluster.
     *
     * @param nodes the number of nodes
     * @param groups the number of groups, each with a replica on every node
     * @param heartbeatMs see {@link RaftConfig}
     * @param electionTimeoutMinMs see {@link RaftConfig}
     * @param electionTimeoutMaxMs see {@link RaftConfig}
     * @param limits see {@link RaftConfig}
     * @param snapshotBytes the approximate size of a state machine snapshot
     */
    public record ClusterOptions(
            int nodes,
            int groups,
            int heartbeatMs,
            int electionTimeoutMinMs,
            int electionTimeoutMaxMs,
            RaftConfig.Limits limits,
            int snapshotBytes) {
        public static ClusterOptions defaultsForNodeCount(int nodes) {
            return new ClusterOptions(nodes, 1, 50, 300, 600, RaftConfig.Limits.DEFAULT, 100);
        }

        public ClusterOptions withLimits(RaftConfig.Limits newLimits) {
            return new ClusterOptions(
                    nodes, groups, heartbeatMs, electionTimeoutMinMs, electionTimeoutMaxMs, newLimits, snapshotBytes);
        }
    }

    private record RaftPacket(int groupId, Message message) implements SimNetwork.Packet {
        @Override
        public long sizeBytes() {
            return SimMessageUtils.sizeBytes(message);
        }

        @Override
        public long digest() {
            return SimMessageUtils.digest(message);
        }

        @Override
        public String describe() {
            return SimMessageUtils.format(message);
        }
    }

    private final Simulation simulation;
    private final ClusterOptions options;
    private final SimNetwork<RaftPacket> network;
    private final TreeMap<Integer, SimDisk> disks = new TreeMap<>();
    private final TreeMap<Integer, SimNode> nodes = new TreeMap<>();
    private final TreeMap<Integer, InvariantChecker> checkers = new TreeMap<>();
    private final TreeMap<Integer, Integer> pendingRequests = new TreeMap<>();
    private Members initialMembers;
    private Consumer<? super SimNode> diskFailureHandler = node -> {};
    private Function<SimNode, RandomGenerator> timeoutSource = this::newElectionTimeoutRandom;

    public SimCluster(Simulation simulation, ClusterOptions options) {
        this.simulation = simulation;
        this.options = options;
        this.network = new SimNetwork<>(simulation, options.nodes(), this::onPacketSent, this::receive);
        for (int nodeId = 1; nodeId <= options.nodes(); nodeId++) {
            SimDisk disk = new SimDisk(nodeId, simulation.newRandom("disk " + nodeId), new DiskListener());
            disks.put(nodeId, disk);
            nodes.put(
                    nodeId,
                    new SimNode(
                            nodeId,
                            simulation,
                            disk,
                            createOutbox(nodeId),
                            this::addReplicasToNode,
                            new NodeListener()));
        }
        for (int groupId = 1; groupId <= options.groups(); groupId++) {
            checkers.put(groupId, new InvariantChecker(groupId, disks, maxAllowedLogBytes(options.limits())));
        }
        withInitialMembers(options.nodes());
    }

    /** Creates and starts a cluster of {@code nodeCount} nodes with one group and a healthy network. */
    public static SimCluster createAndStart(long seed, int nodeCount) {
        return new SimCluster(new Simulation(seed), ClusterOptions.defaultsForNodeCount(nodeCount)).startAll();
    }

    /**
     * Returns the largest log size that the invariant checker accepts. The bound is five times the compaction
     * threshold, plus an allowance for uncommitted entries and two messages: one that a follower saved but did not
     * apply before it crashed, and the one that tells it the commit index again. It also holds during a snapshot transfer,
     * because the entries that the follower still needs are retained outside the log (HAZARDS S6). There is no bound if
     * an event-loop iteration applies fewer bytes than the leader accepts, because applying can then fall behind
     * indefinitely.
     */
    private static long maxAllowedLogBytes(RaftConfig.Limits limits) {
        return limits.maxApplyBytes() < limits.maxUncommittedBytes()
                ? Long.MAX_VALUE
                : 5 * limits.snapshotBytes() + 2 * limits.maxUncommittedBytes() + 2L * limits.maxMessageBytes();
    }

    // --- creating and connecting replicas ---

    private void addReplicasToNode(SimNode node, MultiRaft multiRaft, long nowMs) {
        pendingRequests.put(node.nodeId(), 0);
        for (int groupId : checkers.keySet()) {
            RaftConfig config = new RaftConfig(
                    node.nodeId(),
                    nodeIds().subList(0, initialMembers.voters().size()),
                    options.heartbeatMs(),
                    options.electionTimeoutMinMs(),
                    options.electionTimeoutMaxMs(),
                    options.limits());
            SimStateMachine machine = new SimStateMachine(
                    groupId,
                    node.nodeId(),
                    node.disk(),
                    options.snapshotBytes(),
                    initialMembers,
                    new StateMachineListener());
            node.stateMachines().put(groupId, machine);
            checkers.get(groupId).onNodeStarted(node.nodeId());
            multiRaft.addGroup(groupId, config, machine, timeoutSource.apply(node), nowMs);
        }
    }

    /**
     * Makes only the first {@code count} nodes initial members of the groups. The replicas on the other nodes wait to
     * be added. Must be called before the nodes are started.
     */
    SimCluster withInitialMembers(int count) {
        initialMembers = Members.ofInitialVoters(nodeIds().subList(0, count));
        checkers.values().forEach(each -> each.membershipChecker().setInitialMembers(initialMembers));
        disks.tailMap(count, false).values().forEach(SimDisk::assignNewReplicaId);
        return this;
    }

    /**
     * Creates a separate election timeout generator for each group on a node. This models nodes on separate machines
     * and spreads the leaders across the nodes (HAZARDS A7).
     */
    private RandomGenerator newElectionTimeoutRandom(SimNode node) {
        int group = node.stateMachines().size();
        String name = "timeouts " + node.nodeId() + " " + node.startCount();
        return simulation.newRandom(group == GROUP ? name : name + " " + group);
    }

    /** Replaces the source of election timeouts, so that a scripted test can choose which node times out first. */
    void setElectionTimeoutSource(Function<SimNode, RandomGenerator> source) {
        timeoutSource = source;
    }

    private Outbox createOutbox(int from) {
        return (groupId, to, message) -> network.send(from, to, new RaftPacket(groupId, message));
    }

    private void onPacketSent(int from, int to, RaftPacket packet) {
        int groupId = packet.groupId();
        Message message = packet.message();
        checkers.get(groupId).onMessageSent(from, message);
        if (message instanceof Message.RequestVoteReply reply) {
            checkers.get(groupId).onVoteReplySent(from, to, reply);
        }
    }

    private void receive(int from, int to, RaftPacket packet) {
        nodes.get(to).receive(packet.groupId(), from, packet.message());
    }

    private final class DiskListener implements SimDisk.DiskEventListener {
        @Override
        public void onSaveStarting(int groupId, int nodeId, DiskImage.GroupDiskWrite change) {
            checkers.get(groupId).checkDiskWrite(nodeId, change);
            simulation
                    .trace()
                    .addEvent(simulation.nowUs(), nodeId, change.digest(), () -> "S" + nodeId + " saves " + change);
        }

        @Override
        public void onEntriesDurable(int groupId, int nodeId, List<Entry> entries) {
            checkers.get(groupId).onEntriesDurable(nodeId, entries);
        }

        @Override
        public void onReplicaRecovered(int groupId, int nodeId) {
            checkers.get(groupId).onReplicaRecovered(nodeId);
        }
    }

    private final class NodeListener implements SimNode.EventLoopListener {
        @Override
        public void afterEventLoopStep(SimNode node) {
            for (Map.Entry<Integer, InvariantChecker> group : checkers.entrySet()) {
                RaftStatus status = node.status(group.getKey());
                group.getValue().checkAfterEventLoopStep(node.nodeId(), node.startCount(), status);
            }
        }

        @Override
        public void afterIteration(SimNode node) {
            checkers.forEach(
                    (groupId, checker) -> checker.checkSavedEntriesAreKept(node.nodeId(), node.status(groupId)));
        }

        @Override
        public void onDiskFailed(SimNode node) {
            diskFailureHandler.accept(node);
        }
    }

    private final class StateMachineListener implements SimStateMachine.ApplyListener {
        @Override
        public void onEntryApplied(int groupId, int nodeId, Entry entry, SimStateMachine.State after) {
            checkers.get(groupId).onEntryApplied(nodeId, entry, after);
        }

        @Override
        public void onBatchApplied(int groupId, int nodeId, List<Entry> entries) {
            long digest = entries.getLast().index();
            simulation
                    .trace()
                    .addEvent(
                            simulation.nowUs(),
                            nodeId,
                            digest,
                            () -> "S" + nodeId + " applies " + SimMessageUtils.format(entries));
        }

        @Override
        public void onSnapshotInstalled(int groupId, int nodeId, SimStateMachine.State state) {
            checkers.get(groupId).checkStateMatchesOtherReplicas(nodeId, state);
            simulation
                    .trace()
                    .addEvent(simulation.nowUs(), nodeId, state.hash(), () -> "S" + nodeId + " installs " + state);
        }
    }

    // --- accessors ---

    public Simulation simulation() {
        return simulation;
    }

    public ClusterOptions options() {
        return options;
    }

    public SimNetwork<?> network() {
        return network;
    }

    public SimNode node(int nodeId) {
        return nodes.get(nodeId);
    }

    public Collection<SimNode> nodes() {
        return nodes.values();
    }

    public List<Integer> nodeIds() {
        return IntStream.rangeClosed(1, options.nodes()).boxed().toList();
    }

    InvariantChecker invariantChecker() {
        return checkers.get(GROUP);
    }

    /** Returns the number of proposals and reads on running nodes that have not completed yet. */
    public int pendingRequestCount() {
        return pendingRequests.values().stream().mapToInt(Integer::intValue).sum();
    }

    /** Sets the handler that is called after a failed disk write has crashed a node. */
    public void setDiskFailureHandler(Consumer<? super SimNode> handler) {
        diskFailureHandler = handler;
    }

    /** Enables recording of the trace as text, with one column per node that shows its replica of the first group. */
    public SimCluster enableTraceRecording() {
        simulation.trace().startRecording(options.nodes(), this::formatNodeState);
        return this;
    }

    /** Formats a node's role, term, commit index and last log index for its column in the trace. */
    public String formatNodeState(int nodeId) {
        SimNode node = nodes.get(nodeId);
        if (!node.isUp()) {
            return "down";
        }
        RaftStatus status = node.status(GROUP);
        char role = "FPCL".charAt(status.role().ordinal());
        return "" + role + status.currentTerm() + " " + status.commitIndex() + "/" + status.lastLogIndex()
                + (status.recovering() ? "?" : "") + (node.isPaused() ? " zzz" : "");
    }

    /** Returns true if the replica is still on its node's disk and that disk is not missing any durable writes. */
    boolean isReplicaIntact(Members.Member member) {
        SimDisk disk = disks.get(member.nodeId());
        return disk.replicaId() == member.replicaId() && !disk.hasDurableRecoveryFlag(GROUP);
    }

    /**
     * Returns true if a majority of intact replicas would remain, in every membership that could take effect, if the
     * given node lost its data.
     */
    boolean canSurviveDataLossOn(int nodeId) {
        return invariantChecker()
                .membershipChecker()
                .hasIntactQuorum(member -> member.nodeId() != nodeId && isReplicaIntact(member));
    }

    // --- process operations ---

    public SimCluster startAll() {
        nodes.values().stream().filter(node -> !node.isUp()).forEach(SimNode::start);
        return this;
    }

    public void crash(int nodeId) {
        crash(nodeId, SimDisk.CrashOutcome.INTACT);
    }

    public void crash(int nodeId, SimDisk.CrashOutcome diskOutcome) {
        pendingRequests.put(nodeId, 0);
        nodes.get(nodeId).crash(diskOutcome);
    }

    public void start(int nodeId) {
        nodes.get(nodeId).start();
    }

    // --- network operations ---

    public void isolate(int nodeId) {
        network.isolate(nodeId);
    }

    /** Sends a message of the first group on behalf of a node. */
    void sendMessage(int from, int to, Message message) {
        network.send(from, to, new RaftPacket(GROUP, message));
    }

    // --- client operations ---

    /** Tracks the outcome of one client proposal. */
    public final class Proposal implements CompletionCallback {
        private final byte[] command;
        private final int nodeId;
        private final int incarnation;
        private Failure failure;
        private long index;
        private int completions;

        private Proposal(byte[] command, int nodeId) {
            this.command = command;
            this.nodeId = nodeId;
            this.incarnation = nodes.get(nodeId).startCount();
        }

        /** Returns true if the proposal was committed and applied. */
        public boolean isApplied() {
            return index > 0;
        }

        public boolean isCompleted() {
            return completions > 0;
        }

        /** Returns the log index of the proposal, or 0 unless it {@linkplain #isApplied was applied}. */
        public long index() {
            return index;
        }

        /** Returns the reason why the proposal failed, or null if it has not failed. */
        public @Nullable Failure failure() {
            return failure;
        }

        @Override
        public void onSuccess(long atIndex, @Nullable Object reply) {
            index = atIndex;
            recordCompletion();
            invariantChecker().clientResultChecker().onProposalSucceeded(command, atIndex, reply, simulation.nowUs());
        }

        @Override
        public void onFailure(Failure reason) {
            failure = reason;
            recordCompletion();
            invariantChecker().clientResultChecker().onProposalFailed(command, reason);
        }

        private void recordCompletion() {
            InvariantChecker.require(
                    ++completions == 1, RaftProperty.ANSWERED_ONCE, "a proposal on S%d was completed twice", nodeId);
            decrementPendingRequests(nodeId, incarnation);
        }
    }

    private void decrementPendingRequests(int nodeId, int incarnation) {
        if (nodes.get(nodeId).startCount() == incarnation) {
            pendingRequests.merge(nodeId, -1, Integer::sum);
        }
    }

    /** Proposes a new command of {@code size} bytes on the given node, whether or not that node is the leader. */
    public Proposal propose(int nodeId, int size) {
        Proposal proposal =
                new Proposal(invariantChecker().clientResultChecker().newCommand(size), nodeId);
        if (nodes.get(nodeId).isUp()) {
            pendingRequests.merge(nodeId, 1, Integer::sum);
            nodes.get(nodeId).submitClientRequest(multiRaft -> multiRaft.propose(GROUP, proposal.command, proposal));
        }
        return proposal;
    }

    /** The protocol used to serve a linearizable read. */
    public enum ReadMode {
        /** The leader serves the read after confirming its leadership with a majority (ReadIndex). */
        READ_INDEX,
        /** The leader serves the read without contacting other nodes while its lease is valid. */
        LEASE,
        /** A follower obtains a read index from the leader and serves the read itself. */
        FOLLOWER
    }

    /**
     * Requests a linearizable read, and runs {@code onGranted} if it may be served. Also checks the freshness that the
     * replica reports for its state.
     */
    void read(int nodeId, ReadMode mode, Runnable onGranted) {
        SimNode node = nodes.get(nodeId);
        if (!node.isUp()) {
            return;
        }
        long acknowledgedAtStart = invariantChecker().clientResultChecker().highestAcknowledgedIndex();
        int incarnation = node.startCount();
        pendingRequests.merge(nodeId, 1, Integer::sum);
        CompletionCallback callback = new CompletionCallback() {
            private int completions;

            @Override
            public void onSuccess(long index, @Nullable Object reply) {
                recordCompletion();
                invariantChecker()
                        .clientResultChecker()
                        .onReadGranted(
                                acknowledgedAtStart,
                                index,
                                node.stateMachine(GROUP).lastApplied());
                onGranted.run();
            }

            @Override
            public void onFailure(Failure reason) {
                recordCompletion();
            }

            private void recordCompletion() {
                InvariantChecker.require(
                        ++completions == 1, RaftProperty.ANSWERED_ONCE, "a read on S%d was completed twice", nodeId);
                decrementPendingRequests(nodeId, incarnation);
            }
        };
        node.submitClientRequest(multiRaft -> {
            if (!node.clockWasSetBack()) {
                long applied = node.stateMachine(GROUP).lastApplied();
                invariantChecker()
                        .clientResultChecker()
                        .checkFreshness(
                                nodeId, multiRaft.replicaFreshness(GROUP, node.nowMs()), applied, simulation.nowUs());
            }
            if (mode == ReadMode.FOLLOWER) {
                multiRaft.readLinearizableOnAnyReplica(GROUP, callback);
            } else if (mode == ReadMode.READ_INDEX || !multiRaft.readUnderLease(GROUP, callback, node.nowMs())) {
                multiRaft.readLinearizableOnLeader(GROUP, callback);
            }
        });
    }

    /** Asks a node to transfer its leadership to node {@code to}. */
    public void transferLeadership(int nodeId, int to) {
        SimNode node = nodes.get(nodeId);
        node.submitClientRequest(multiRaft -> multiRaft.transferLeadership(GROUP, to, node.nowMs()));
    }

    // --- advancing time ---

    public void runFor(long ms) {
        simulation.runFor(ms * 1000);
    }

    /**
     * Advances virtual time until {@code condition} is true, for at most {@code limitMs}. Returns whether the condition
     * became true.
     */
    public boolean runUntil(BooleanSupplier condition, long limitMs) {
        return simulation.runUntil(condition, limitMs * 1000);
    }

    /** Returns the id of the leader with the highest term among the running nodes, or 0 if there is none. */
    public int leader() {
        int leader = 0;
        long term = -1;
        for (SimNode node : nodes.values()) {
            if (node.isUp() && !node.isPaused()) {
                RaftStatus status = node.status(GROUP);
                if (status.role() == RaftStatus.Role.LEADER && status.currentTerm() > term) {
                    leader = node.nodeId();
                    term = status.currentTerm();
                }
            }
        }
        return leader;
    }

    /** Advances virtual time until a majority follows the same leader, and returns the id of that leader. */
    public int awaitLeader(long limitMs) {
        InvariantChecker.require(
                runUntil(this::hasMajorityLeader, limitMs),
                RaftProperty.CONVERGENCE,
                "no leader within %d ms",
                limitMs);
        return leader();
    }

    private boolean hasMajorityLeader() {
        int leader = leader();
        if (leader == 0) {
            return false;
        }
        RaftStatus leaderStatus = nodes.get(leader).status(GROUP);
        return MembershipChecker.isMajority(leaderStatus.members().voters(), member -> {
            SimNode node = nodes.get(member.nodeId());
            RaftStatus status = node.isUpAndNotPaused() ? node.status(GROUP) : null;
            return status != null && status.currentTerm() == leaderStatus.currentTerm() && status.leaderId() == leader;
        });
    }

    /** Returns the number of nodes, running or not, whose state machine has applied the entry at {@code index}. */
    public int countNodesThatApplied(long index) {
        int count = 0;
        for (SimDisk disk : disks.values()) {
            count += disk.appliedState(GROUP).index() >= index ? 1 : 0;
        }
        return count;
    }

    /**
     * Proposes a command to the current leader, waits until at least {@code expected} nodes have applied it, and
     * returns its log index. A failed attempt is retried with a new command, like the {@code one} function of the MIT
     * 6.5840 tests.
     */
    public long commitCommand(int size, int expected, long limitMs) {
        return commitCommand(this::leader, size, expected, limitMs);
    }

    /**
     * Commits a command and waits until {@code expected} nodes have applied it, using {@code leaderFinder} to choose
     * the node for each attempt.
     */
    long commitCommand(IntSupplier leaderFinder, int size, int expected, long limitMs) {
        long endUs = simulation.nowUs() + limitMs * 1000;
        while (simulation.nowUs() < endUs) {
            int leader = leaderFinder.getAsInt();
            if (leader == 0) {
                runFor(20);
                continue;
            }
            Proposal proposal = propose(leader, size);
            long limitUs = Math.min(2_000_000, endUs - simulation.nowUs());
            simulation.runUntil(
                    () -> proposal.failure() != null
                            || proposal.isApplied() && countNodesThatApplied(proposal.index()) >= expected,
                    limitUs);
            if (proposal.isApplied() && countNodesThatApplied(proposal.index()) >= expected) {
                return proposal.index();
            }
        }
        throw new PropertyViolationException(
                RaftProperty.CONVERGENCE,
                "no command was applied by " + expected + " nodes within " + limitMs + " ms: " + this);
    }

    /**
     * Advances virtual time until all nodes have identical logs and states, no request is pending, and no replica is
     * recovering.
     */
    public void awaitConvergence(long limitMs) {
        InvariantChecker.require(
                runUntil(this::hasConverged, limitMs),
                RaftProperty.CONVERGENCE,
                "replicas did not converge within %d ms: %s",
                limitMs,
                this);
    }

    private boolean hasConverged() {
        SimDisk firstDisk = disks.get(1);
        for (SimNode node : nodes.values()) {
            if (!node.isUp() || node.status(GROUP).recovering()) {
                return false;
            }
            DiskImage.GroupDiskState group = node.disk().currentState(GROUP);
            if (!group.state.equals(firstDisk.appliedState(GROUP))
                    || group.lastIndex() != firstDisk.currentState(GROUP).lastIndex()
                    || group.lastTerm() != firstDisk.currentState(GROUP).lastTerm()
                    || group.state.index() != group.lastIndex()) {
                return false;
            }
        }
        return pendingRequestCount() == 0;
    }

    @Override
    public String toString() {
        StringBuilder text = new StringBuilder("at " + simulation.nowUs() / 1000 + " ms");
        for (int nodeId : nodeIds()) {
            text.append(", S").append(nodeId).append(' ').append(formatNodeState(nodeId));
            text.append(" applied ")
                    .append(disks.get(nodeId).appliedState(GROUP).index());
        }
        return text.append(", waiting ").append(pendingRequestCount()).toString();
    }
}
