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
 * Makes a cluster of the processes of somebody's own program, which others start and end. One thread owns all of it; {@link #enter},
 * {@link #ended} and {@link #close} are for any other.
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

    /** They outlast the processes: what one did last is what people look for. */
    private final Map<String, NodeEventLog> diaries = new HashMap<>();

    /**
     * @param access what tokens open
     * @param folder for the {@link MessageLog} and the {@link ProgramDiagnostic}s; it exists
     * @param conduct makes the way in which the programs are talked to; null: by Maelstrom's protocol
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

    /** A process of the node has been started; the one before has {@linkplain ProgramNode#leave left}. */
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

    /** A program has ended by itself, or did not start. */
    public void ended(String node, String why) {
        loop().submit(() -> remark(node, ProgramDiagnostic.Kind.END, why)).syncUninterruptibly();
    }

    @Override
    public void close() {
        loop().submit(this::tick).syncUninterruptibly();
        threads.shutdownGracefully(0, TICK_MS, TimeUnit.MILLISECONDS).syncUninterruptibly();
    }

    // --- on the stage's thread ---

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

    /** A request about keys, or a message of a client. */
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

    /** A program says what it is now. */
    void believe(ProgramNode actor, ReportedRaftState now) {
        ReportedRaftState before = actor.belief();
        note(actor, before, now);
        String broken = rules.broken(actor.name(), before, now);
        if (broken != null) {
            remark(actor.name(), ProgramDiagnostic.Kind.RAFT, broken);
        }
    }

    /** A program that is no Raft has this role now: it has no terms, and two leaders break no rule. */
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

    /** The node that leads in the term that a program is in; 0: none does, as far as they say. */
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

    /** The id of the node with that name; 0: there is none. */
    int id(String name) {
        Topology.Node node = topology.present(name);
        return node == null ? 0 : node.id();
    }

    /** Null: the node does not run. */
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

    /** The jar was changed under the process. */
    static void die(Throwable cause) {
        System.err.println("The stage stopped: " + cause);
        Runtime.getRuntime().halt(1);
    }
}
