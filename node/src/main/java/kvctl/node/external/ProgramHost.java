package kvctl.node.external;

import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import kvctl.node.auth.Access;
import kvctl.node.auth.KnownPeers;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.core.PendingRequest;
import kvctl.node.loop.NodeEventLog;
import kvctl.node.topology.Topology;
import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;

/**
 * Connects the processes of an external program into a cluster. The caller starts and stops the processes. All state is
 * confined to one event loop thread, except that {@link #enter}, {@link #ended} and {@link #close} block and must be
 * called from another thread.
 */
public final class ProgramHost implements AutoCloseable {
    public static final int GROUP_ID = 1;

    private static final long TICK_MS = 50;

    private final Topology topology;
    private final Access access;
    private final ShardMap map;
    private final EventLoopGroup threads =
            new MultiThreadIoEventLoopGroup(1, new DefaultThreadFactory("stage", true), NioIoHandler.newFactory());
    private final DiagnosticLog remarks;
    private final ProgramDriver conduct;
    private final WriteDeduplicator writes = new WriteDeduplicator();
    private final RaftRules rules = new RaftRules();
    private final Map<String, ProgramNode> actors = new HashMap<>();

    /**
     * The event log of each node. The logs outlive the processes, because users want to see what a process did just
     * before it exited.
     */
    private final Map<String, NodeEventLog> diaries = new HashMap<>();

    /**
     * Creates the program host and starts its event loop.
     *
     * @param access the permissions that each token grants
     * @param directory an existing directory for the {@link MessageLog} and the {@link ProgramDiagnostic}s
     * @param driverFactory creates the driver that communicates with the programs, or null to use the Maelstrom
     *     protocol
     */
    public ProgramHost(Topology topology, Access access, Path folder, Function<ProgramHost, ProgramDriver> conduct)
            throws IOException {
        this.topology = topology;
        this.access = access;
        this.map = topology.shardMap();
        topology.nodes().forEach(node -> diaries.put(node.name(), new NodeEventLog(System::currentTimeMillis)));
        this.remarks = new DiagnosticLog(folder);
        this.conduct = conduct == null ? new MaelstromDriver(this, folder) : conduct.apply(this);
        loop().scheduleWithFixedDelay(this::tick, TICK_MS, TICK_MS, TimeUnit.MILLISECONDS);
    }

    /**
     * Registers a newly started process for a node. The node's previous process must already have been
     * {@linkplain ProgramNode#leave unregistered}.
     */
    public ProgramNode enter(String node, ProgramNode.ProcessInfo cue) {
        NodeIdentity self =
                new NodeIdentity(topology.cluster(), topology, topology.node(node), 1, new KnownPeers(), access, null);
        ProgramNode actor = new ProgramNode(this, self, cue, diaries.get(node));
        loop().submit(() -> {
                    actors.put(node, actor);
                    conduct.enter(actor);
                })
                .syncUninterruptibly();
        return actor;
    }

    /** Records a diagnostic for a program that exited on its own or failed to start. */
    public void ended(String node, String why) {
        loop().submit(() -> remark(node, ProgramDiagnostic.Kind.END, why)).syncUninterruptibly();
    }

    @Override
    public void close() {
        loop().submit(this::tick).syncUninterruptibly();
        threads.shutdownGracefully(0, TICK_MS, TimeUnit.MILLISECONDS).syncUninterruptibly();
    }

    // --- called on the program host's thread ---

    private void tick() {
        try {
            conduct.tick();
        } catch (IOException e) {
            String text = "Messages are missing from the timeline, since their log can't be written: " + e.getMessage();
            remark(topology.node(1).name(), ProgramDiagnostic.Kind.STAGE, text + ".");
        }
    }

    void leave(ProgramNode actor) {
        actors.remove(actor.name());
        conduct.leave(actor);
    }

    public void remark(String node, ProgramDiagnostic.Kind kind, String text) {
        ProgramDiagnostic remark = new ProgramDiagnostic(System.currentTimeMillis(), node, kind, text);
        if (remarks.add(remark)) {
            diaries.get(node).add("remark", GROUP_ID, 0, 0, 0, remark.text());
        }
    }

    /** Forwards a client's key-value request or custom message to a program, deduplicating retried writes. */
    void ask(ProgramNode actor, PendingRequest pending, Consumer<Response> answer) {
        Request request = pending.request();
        boolean isWeaker = pending.ack() == Ack.LEADER
                || pending.freshness() != null && pending.freshness().level() != Freshness.Level.LINEARIZABLE;
        if (isWeaker) {
            String text = "A program has one way to read and one to write, so --read and --ack don't apply.";
            answer.accept(new Response.Refused(Response.Code.BAD_REQUEST, text, 0));
            return;
        }
        Consumer<Response> hinted = response -> answer.accept(
                response instanceof Response.Refused refused && refused.code() == Response.Code.NOT_LEADER
                        ? new Response.Refused(refused.code(), refused.message(), leaderOf(actor))
                        : response);
        Request.Tag tag = request instanceof Request.Write write
                ? write.tag()
                : request instanceof Request.CasValue cas ? cas.tag() : null;
        if (tag == null) {
            conduct.ask(actor, request, pending.deadlineMs(), hinted);
        } else {
            writes.once(tag, hinted, first -> conduct.ask(actor, request, pending.deadlineMs(), first));
        }
    }

    /** Records the Raft state that a program has reported and checks it for safety violations. */
    void believe(ProgramNode actor, ReportedRaftState now) {
        ReportedRaftState before = actor.belief();
        note(actor, before, now);
        String broken = rules.broken(actor.name(), before, now);
        if (broken != null) {
            remark(actor.name(), ProgramDiagnostic.Kind.RAFT, broken);
        }
    }

    /**
     * Sets the role of a program that does not implement Raft. Such a program has no terms, and two leaders are not a
     * violation.
     */
    public void cast(ProgramNode actor, Role role) {
        note(actor, actor.belief(), new ReportedRaftState(role, 0, 0, 1, null, null));
    }

    private void note(ProgramNode actor, ReportedRaftState before, ReportedRaftState now) {
        actor.believe(now);
        boolean isNewTerm = before.term() != now.term();
        NodeEventLog diary = actor.diary();
        if (before.role() == Role.LEADER && now.role() != Role.LEADER) {
            diary.add("steps-down", GROUP_ID, now.term(), 0, 0, isNewTerm ? "newer-term" : "it does not say why");
        }
        if ((isNewTerm || before.role() != now.role()) && (now.role() == Role.LEADER || now.role() == Role.CANDIDATE)) {
            diary.add(now.role() == Role.LEADER ? "leads" : "stands", GROUP_ID, now.term(), 0, 0, "");
        }
        int voteId = id(now.vote());
        boolean isNewVote = before.role() != Role.UNTOLD && (isNewTerm || voteId != id(before.vote()));
        if (voteId != 0 && voteId != actor.id() && isNewVote) {
            diary.add("votes", GROUP_ID, now.term(), voteId, 0, "");
        }
    }

    /**
     * Returns the id of the leader of the given node's current term according to the reported states, or 0 if there is
     * none.
     */
    int leaderOf(ProgramNode actor) {
        ReportedRaftState own = actor.belief();
        if (own.role() != Role.FOLLOWER) {
            return own.role() == Role.LEADER ? actor.id() : 0;
        }
        return actors.values().stream()
                .filter(other ->
                        other.belief().role() == Role.LEADER && other.belief().term() == own.term())
                .mapToInt(ProgramNode::id)
                .min()
                .orElse(0);
    }

    /** Returns the id of the node with the given name, or 0 if there is no such node. */
    int id(String name) {
        Topology.Node node = topology.present(name);
        return node == null ? 0 : node.id();
    }

    /** Returns the running node with the given name, or null if it is not running. */
    public ProgramNode actor(String node) {
        return actors.get(node);
    }

    public Topology topology() {
        return topology;
    }

    ShardMap map() {
        return map;
    }

    ProgramDriver conduct() {
        return conduct;
    }

    EventLoopGroup threads() {
        return threads;
    }

    public EventLoop loop() {
        return threads.next();
    }

    /**
     * Halts the process after a fatal server error, which occurs if the jar is replaced while the process is running.
     */
    static void die(Throwable cause) {
        System.err.println("The stage stopped: " + cause);
        Runtime.getRuntime().halt(1);
    }
}
