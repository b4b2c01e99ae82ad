package kvctl.node.external.tcp;

import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.node.external.ProgramDiagnostic;
import kvctl.node.external.ProgramDriver;
import kvctl.node.external.ProgramHost;
import kvctl.node.external.ProgramNode;
import kvctl.node.external.tcp.ConnectionPool.Failure;
import kvctl.node.fault.Faults;
import kvctl.node.loop.RealClock;
import kvctl.node.topology.Program;
import kvctl.node.topology.Topology;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import kvctl.protocol.Role;
import kvctl.text.Durations;

/**
 * Drives external programs that listen on their own TCP port. The program host acts as their client and proxies the
 * connections between them.
 */
public final class TcpProgramDriver implements ProgramDriver {
    private static final long STEP_MS = 20;
    private static final int STEPS_A_LOOK = 10;
    private static final long ROLE_MS = 1_000;

    private final ProgramHost stage;
    private final ProgramPorts ports;
    private final Dialect dialect;
    private final List<LinkShaper> directions = new ArrayList<>();

    /** The link proxies, keyed by the name of their target node. */
    private final Map<String, List<LinkProxy>> proxies = new HashMap<>();

    /** The processes that have started to accept connections, keyed by node name. */
    private final Map<String, Ported> ready = new HashMap<>();

    /** The connections and last known role of one program process. */
    private final class Ported {
        private final ProgramNode actor;
        private final InetSocketAddress address;
        private final ConnectionPool exchanges;
        private Role role = Role.UNTOLD;
        private boolean isRoleDue;

        Ported(ProgramNode actor) {
            this.actor = actor;
            this.address = ports.ofProgram(actor.name());
            this.exchanges = new ConnectionPool(stage.loop(), address, dialect);
        }
    }

    public TcpProgramDriver(ProgramHost stage, ProgramPorts ports) {
        this.stage = stage;
        this.ports = ports;
        Program program = stage.topology().program();
        this.dialect = program.speaks() == Program.Protocol.RESP ? new RespDialect() : new HttpDialect(program.paths());
        List<Topology.Node> nodes = stage.topology().nodes();
        nodes.forEach(node -> proxies.put(node.name(), new ArrayList<>()));
        for (Topology.Node one : nodes) {
            for (Topology.Node other : nodes.subList(one.id(), nodes.size())) {
                LinkShaper forth = new LinkShaper(one.id(), other.id(), this::faultsOf);
                LinkShaper back = new LinkShaper(other.id(), one.id(), this::faultsOf);
                directions.addAll(List.of(forth, back));
                link(one.name(), other.name(), forth, back);
                link(other.name(), one.name(), back, forth);
            }
        }
    }

    private void link(String from, String to, LinkShaper forth, LinkShaper back) {
        InetSocketAddress address = ports.ofLink(from, to);
        String text =
                "%s can't reach %s, since kvctl can't listen on port %d: %s. 'cluster down' and 'cluster up' choose another.";
        Consumer<Throwable> cannotListen = cause -> stage.remark(
                from, ProgramDiagnostic.Kind.STAGE, text.formatted(from, to, address.getPort(), cause.getMessage()));
        proxies.get(to).add(new LinkProxy(stage.loop(), address, forth, back, cannotListen));
    }

    private Faults faultsOf(int nodeId) {
        ProgramNode actor = stage.actor(stage.topology().node(nodeId).name());
        return actor == null ? null : actor.faults();
    }

    // --- process lifecycle ---

    @Override
    public void enter(ProgramNode actor) {}

    @Override
    public String awaitReady(ProgramNode actor, long limitMs) throws InterruptedException {
        InetSocketAddress address = ports.ofProgram(actor.name());
        long endMs = RealClock.nowMs() + limitMs;
        for (int steps = 1; !PortProbe.accepts(address); steps++) {
            String objection = steps % STEPS_A_LOOK == 0 ? objection(actor) : null;
            if (objection != null || actor.process().waitFor(STEP_MS, TimeUnit.MILLISECONDS)) {
                return objection;
            } else if (RealClock.nowMs() > endMs) {
                return "%s accepts no connection after %s. It must listen on %s, port %d, which its command gets as {port}."
                        .formatted(actor.name(), Durations.format(limitMs), ProgramPorts.HOST, address.getPort());
            }
        }
        String objection = objection(actor);
        if (objection == null) {
            CountDownLatch begun = new CountDownLatch(1);
            stage.loop().execute(() -> begin(actor, begun::countDown));
            begun.await();
        }
        return objection;
    }

    /**
     * Registers a process that accepts connections, and points the proxies at it.
     *
     * @param onReady runs once the role is known, or it is clear that the program reports none; before that, a replica
     *     would wrongly serve reads
     */
    private void begin(ProgramNode actor, Runnable then) {
        Ported ported = new Ported(actor);
        ready.put(actor.name(), ported);
        leadLinks();
        if (dialect instanceof RespDialect) {
            askRole(ported, then);
        } else {
            then.run();
        }
    }

    @Override
    public String objection(ProgramNode actor) {
        return PortProbe.exposedPort(
                        actor.process(), ports.ofProgram(actor.name()).getPort())
                .map(port -> "%s was ended, because other machines could reach its port %d. It must bind to %s."
                        .formatted(actor.name(), port, ProgramPorts.HOST))
                .orElse(null);
    }

    @Override
    public void leave(ProgramNode actor) {
        Ported ported = ready.remove(actor.name());
        if (ported != null) {
            ported.exchanges.close();
        }
        leadLinks();
        obey(actor);
    }

    @Override
    public void obey(ProgramNode actor) {
        directions.forEach(LinkShaper::refresh);
        proxies.values().forEach(toNode -> toNode.forEach(LinkProxy::obey));
    }

    @Override
    public void tick() {
        leadLinks();
        ready.values().stream().filter(ported -> ported.isRoleDue).forEach(ported -> askRole(ported, () -> {}));
    }

    private void leadLinks() {
        proxies.forEach((node, toNode) -> {
            Ported target = ready.get(node);
            toNode.forEach(proxy -> proxy.lead(target == null ? null : target.address));
        });
    }

    /**
     * Queries a program's role with the ROLE command. A program that does not know the command is not queried again,
     * and an unresponsive one keeps its last known role.
     */
    private void askRole(Ported ported, Runnable then) {
        ported.isRoleDue = false;
        ported.exchanges.ask(() -> RespDialect.command("ROLE"), ROLE_MS, reply -> {
            Role role = RespDialect.role(reply);
            if (role != Role.UNTOLD && role != ported.role) {
                ported.role = role;
                stage.cast(ported.actor, role);
            }
            ported.isRoleDue = !RespDialect.isUnknownCommand(reply);
            then.run();
        });
    }

    // --- client requests ---

    @Override
    public void ask(ProgramNode actor, Request request, long deadlineMs, Consumer<Response> answer) {
        Ported ported = ready.get(actor.name());
        String lacking = lacking(request);
        if (lacking != null) {
            String has =
                    Stream.of(Op.values()).filter(dialect::has).map(Op::word).collect(Collectors.joining(", "));
            String text = "A program that speaks " + dialect.name() + " has no " + lacking + ": only " + has + ".";
            answer.accept(new Response.Refused(Code.BAD_REQUEST, text, 0));
        } else if (ported.role == Role.FOLLOWER) {
            answer.accept(new Response.Refused(Code.NOT_LEADER, "it is a replica", 0));
        } else {
            ported.exchanges.ask(
                    () -> dialect.message(request, ported.address),
                    deadlineMs + LATE_MS - RealClock.nowMs(),
                    reply -> answer.accept(response(actor.name(), request, reply)));
        }
    }

    /**
     * Returns the name of a feature that the request needs but the program's protocol does not support, or null if
     * there is none.
     */
    private String lacking(Request request) {
        if (request instanceof Request.OfPrograms) {
            return request instanceof Request.Send ? "'send'" : "'cas'";
        } else if (request instanceof Request.Write write && write.expectedVersion() != 0) {
            return "versions";
        }
        return dialect.has(request.op()) ? null : "'" + request.op().word() + "'";
    }

    private Response response(String node, Request request, Object reply) {
        Response response = reply instanceof Failure failure ? instead(failure) : dialect.response(request, reply);
        if (response == null) {
            String text = "%s's reply to a %s is not valid %s, is too large, or does not fit the request.";
            stage.remark(
                    node,
                    ProgramDiagnostic.Kind.REPLY,
                    text.formatted(node, request.op().word(), dialect.name()));
            return Answers.UNFIT;
        }
        String tooLarge =
                response instanceof Response.Value value ? Limits.validateValueSize(value.value().length) : null;
        return tooLarge == null ? response : new Response.Refused(Code.BAD_REQUEST, tooLarge, 0);
    }

    /** Converts a connection failure to a response. Returns null if a reply was received but could not be decoded. */
    private static Response instead(Failure failure) {
        return switch (failure) {
            case CROWDED -> new Response.Refused(Code.BUSY, "too many requests wait for the program", 0);
            case UNSENT -> new Response.Refused(Code.NOT_LEADER, "the program accepts no connection", 0);
            case BROKEN -> new Response.Refused(Code.LOST_LEADERSHIP, "the connection ended before the reply", 0);
            case LATE -> Answers.NO_REPLY;
            case GARBLED -> null;
        };
    }
}
