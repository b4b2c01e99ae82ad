package kvctl.node.external;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import kvctl.node.external.LoggedMessage.Fate;
import kvctl.node.external.ProgramDiagnostic.Kind;
import kvctl.node.loop.RealClock;
import kvctl.node.topology.Topology;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.text.Durations;

/**
 * Drives external programs that use the Maelstrom protocol on standard input and output. The driver parses every line
 * that a program writes and routes it to a node, a client or a service.
 */
final class MaelstromDriver implements ProgramDriver {
    /** The destination to which a program sends reports of its Raft state. */
    private static final String STAGE = "kvctl";

    private static final String FLUSH = "flush standard output after each message";
    private static final int LINE_CHARS = 100;

    /**
     * How long to wait for output that a program may still write, such as buffered output after its input is closed.
     */
    private static final long LAST_WORDS_MS = 1_000;

    /** The time within which all nodes launched by one command are expected to have started. */
    private static final long FIRST_STARTS_MS = 5_000;

    private final ProgramHost stage;
    private final MessageLog log;
    private final Clients clients = new Clients();
    private final Services services = new Services();
    private final Map<String, Integer> ids = new HashMap<>();
    private final Map<ProgramNode, Piped> running = new ConcurrentHashMap<>();

    /**
     * The pipes of nodes that have not been started yet. They buffer early messages, so that the first nodes to start
     * do not send to missing receivers.
     */
    private final Map<String, Piped> awaited = new HashMap<>();

    /** The pipes and protocol state of one program process. */
    private static final class Piped {
        private final Pipes pipes = new Pipes();
        private final CompletableFuture<String> initialised = new CompletableFuture<>();
        private Network network;
        private long initId;
        private long lines;
        private boolean isWatched;
        private volatile String lastLine;

        /**
         * The first error in a line that was intended as a message or, until there is one, the first error in any line.
         */
        private volatile String mistake;

        private boolean isMistakeInMessage;
    }

    MaelstromDriver(ProgramHost stage, Path folder) throws IOException {
        this.stage = stage;
        this.log = new MessageLog(folder);
        for (Topology.Node node : stage.topology().nodes()) {
            ids.put(node.name(), node.id());
        }
        clients.beginAt(log.lastNumber());
        stage.topology().nodes().forEach(node -> awaited.put(node.name(), prepare(node.name())));
        stage.loop().schedule(this::awaitNobody, FIRST_STARTS_MS, TimeUnit.MILLISECONDS);
    }

    private void awaitNobody() {
        awaited.values().forEach(piped -> clients.giveUp(piped.initId));
        awaited.clear();
    }

    /** Creates the state for a new process of the node and queues the {@code init} message as its first input. */
    private Piped prepare(String node) {
        Piped piped = new Piped();
        ObjectNode init = MaelstromMessage.body("init").put("node_id", node);
        ArrayNode all = init.putArray("node_ids");
        stage.topology().nodes().forEach(each -> all.add(each.name()));
        long id = log.nextNumber();
        MaelstromMessage packet = clients.ask(id, node, init, Long.MAX_VALUE, (reply, body) -> {
            boolean isOk = reply == null || reply.type().equals("init_ok");
            piped.initialised.complete(
                    isOk ? null : node + " answered init with " + shown(reply.body()) + ", not init_ok.");
        });
        piped.initId = id;
        hand(piped, id, packet);
        return piped;
    }

    @Override
    public void enter(ProgramNode actor) {
        Piped first = awaited.remove(actor.name());
        Piped piped = first == null ? prepare(actor.name()) : first;
        piped.network = new Network(actor, log, stage.loop(), this::arrive);
        running.put(actor, piped);
        piped.pipes.start(actor.name(), actor.process(), stage.loop(), line -> heard(actor, piped, line));
        actor.process().onExit().thenRun(() -> piped.initialised.complete(null));
    }

    @Override
    public String awaitReady(ProgramNode actor, long limitMs) throws InterruptedException {
        Piped piped = running.get(actor);
        try {
            return piped.initialised.get(limitMs, TimeUnit.MILLISECONDS);
        } catch (TimeoutException | ExecutionException e) {
            return whyNoInit(actor.name() + " has sent no init_ok in " + Durations.format(limitMs), piped);
        }
    }

    /**
     * Builds the error message for a program that has not sent {@code init_ok}. If the program has written nothing, its
     * input is closed to detect unflushed output, because most programs exit at end of input and then flush their
     * buffers.
     */
    private static String whyNoInit(String what, Piped piped) throws InterruptedException {
        if (!piped.pipes.unfinished().isBlank()) {
            return what + ": its output " + shown(piped.pipes.unfinished()) + " has no line end.";
        } else if (piped.mistake != null) {
            return what + ". " + piped.mistake;
        } else if (piped.lastLine != null) {
            return what + ". Its last line was " + shown(piped.lastLine) + ".";
        }
        piped.pipes.closeInput();
        piped.pipes.awaitOutput(LAST_WORDS_MS);
        return piped.lastLine != null
                ? what + ", because its output is buffered and came only at its end: " + FLUSH + "."
                : what + ", and nothing else. It must read init from standard input, reply, and " + FLUSH + ".";
    }

    @Override
    public void leave(ProgramNode actor) {
        Piped piped = running.remove(actor);
        piped.pipes.closeInput();
        piped.network.close();
        clients.giveUp(piped.initId);
    }

    @Override
    public void obey(ProgramNode actor) {
        Piped piped = running.get(actor);
        if (piped != null) {
            piped.network.obey();
        }
    }

    @Override
    public void tick() throws IOException {
        clients.expire(RealClock.nowMs());
        log.flush();
    }

    // --- program output ---

    private void heard(ProgramNode actor, Piped piped, Pipes.Line output) {
        String line = output.text();
        piped.lines++;
        piped.lastLine = line;
        MaelstromMessage packet;
        try {
            packet = MaelstromMessage.parse(line, actor.name());
        } catch (MaelstromMessage.Malformed e) {
            String why = output.isTooLong() ? "it has more than 16 MiB" : e.getMessage();
            String text = "Line %d of %s's output is no message, as %s: %s. %s";
            String advice = line.startsWith("{") ? "Each is one line of JSON." : "Logs go to standard error.";
            blame(
                    actor.name(),
                    piped,
                    Kind.OUTPUT,
                    text.formatted(piped.lines, actor.name(), why, shown(line), advice));
            return;
        }
        Integer toId = ids.get(packet.dest());
        if (toId != null) {
            piped.network.send(toId, packet);
        } else if (packet.dest().equals(STAGE)) {
            believe(actor, packet);
        } else {
            toOthers(actor.name(), piped, packet);
        }
    }

    /**
     * Reports an error in the last line that a program wrote. If that line was a failed attempt to send
     * {@code init_ok}, startup fails after a short grace period instead of waiting for the full timeout.
     */
    private void blame(String node, Piped piped, Kind kind, String text) {
        stage.remark(node, kind, text);
        boolean isInMessage = piped.lastLine.startsWith("{");
        if (piped.mistake == null || isInMessage && !piped.isMistakeInMessage) {
            piped.mistake = text;
            piped.isMistakeInMessage = isInMessage;
        }
        // Wait before failing, because a log line may mention init_ok just before the real message.
        if (piped.isMistakeInMessage && piped.lastLine.contains("init_ok")) {
            Runnable giveUp =
                    () -> piped.initialised.complete(node + " has sent no init_ok that counts. " + piped.mistake);
            stage.loop().schedule(giveUp, LAST_WORDS_MS, TimeUnit.MILLISECONDS);
        }
    }

    private Fate arrive(Network.Flight flight) {
        ProgramNode receiver = stage.actor(flight.packet.dest());
        if (receiver != null && receiver.faults().cutFrom(flight.fromId)) {
            receiver.faults().fromClientsAt(flight.fromId).hitCut();
            return Fate.CUT;
        }
        Piped piped = receiver == null ? awaited.get(flight.packet.dest()) : running.get(receiver);
        if (piped == null) {
            return Fate.UNHEARD;
        }
        return piped.pipes.offer(flight.packet.line(flight.number)) ? Fate.ARRIVED : Fate.DROPPED;
    }

    private void believe(ProgramNode actor, MaelstromMessage packet) {
        try {
            if (!packet.type().equals("state")) {
                throw new MaelstromMessage.Malformed("\"type\" must be state", null);
            }
            stage.believe(actor, ReportedRaftState.of(packet.tree()));
        } catch (MaelstromMessage.Malformed e) {
            String text = "%s's message to kvctl can't be read, as %s: %s.";
            stage.remark(actor.name(), Kind.STATE, text.formatted(actor.name(), e.getMessage(), shown(packet.body())));
        }
    }

    private void toOthers(String node, Piped piped, MaelstromMessage packet) {
        boolean isService = Services.NAMES.contains(packet.dest());
        boolean isClient = LoggedMessage.isClient(packet.dest());
        log.add(
                log.nextNumber(),
                MessageLog.nowUs(),
                node,
                packet,
                isService || isClient ? Fate.ARRIVED : Fate.UNHEARD);
        String wrong = isClient ? clients.replied(packet) : null;
        if (isService) {
            hand(
                    piped,
                    log.nextNumber(),
                    MaelstromMessage.of(packet.dest(), node, services.answer(packet.dest(), packet.tree())));
        } else if (wrong != null) {
            blame(node, piped, Kind.REPLY, sent(node, packet) + " " + wrong + ".");
        } else if (!isClient) {
            String known = String.join(", ", ids.keySet().stream().sorted().toList());
            blame(node, piped, Kind.DEST, sent(node, packet) + ", but there is no such node; there are " + known + ".");
        }
    }

    private static String sent(String node, MaelstromMessage packet) {
        return node + " sent " + shown(packet.type()) + " to " + shown(packet.dest());
    }

    private static String shown(String text) {
        return "'" + LoggedMessage.cut(text, LINE_CHARS) + "'";
    }

    /** Delivers a message from a client or a service to a program. Faults do not apply to these messages. */
    private void hand(Piped piped, long number, MaelstromMessage packet) {
        Fate fate = piped.pipes.offer(packet.line(number)) ? Fate.ARRIVED : Fate.DROPPED;
        log.add(number, MessageLog.nowUs(), packet.src(), packet, fate);
    }

    // --- client requests ---

    @Override
    public void ask(ProgramNode actor, Request request, long deadlineMs, Consumer<Response> answer) {
        ObjectNode body;
        try {
            body = LinKv.body(request);
        } catch (MaelstromMessage.Malformed e) {
            answer.accept(new Response.Refused(Response.Code.BAD_REQUEST, e.getMessage(), 0));
            return;
        }
        Piped piped = running.get(actor);
        String type = body.path("type").asText();
        long id = log.nextNumber();
        hand(piped, id, clients.ask(id, actor.name(), body, deadlineMs + LATE_MS, (reply, replied) -> {
            Response response = reply == null ? null : LinKv.response(request, type, reply, replied);
            if (response == null && reply != null) {
                String wanted = type + "_ok" + (type.equals("read") ? " with a \"value\"" : "");
                String text = "%s was asked to %s, and the reply was %s, not %s or error.";
                stage.remark(actor.name(), Kind.REPLY, text.formatted(actor.name(), type, shown(reply.body()), wanted));
            }
            answer.accept(response != null ? response : reply == null ? Answers.NO_REPLY : Answers.UNFIT);
        }));
        watchSilence(actor, piped, type);
    }

    /**
     * Schedules a warning for the case that the program has still written nothing since {@code init_ok}. A program that
     * ignores a request cannot be distinguished from one that has not flushed its reply.
     */
    private void watchSilence(ProgramNode actor, Piped piped, String type) {
        long lines = piped.lines;
        if (piped.isWatched) {
            return;
        }
        piped.isWatched = true;
        Runnable look = () -> {
            piped.isWatched = false;
            if (piped.lines == lines && lines == 1 && running.containsKey(actor) && !actor.isPaused()) {
                String text =
                        "%s has written nothing since init_ok, although it got %s. If it has replied, its output is buffered: %s.";
                stage.remark(actor.name(), Kind.SILENCE, text.formatted(actor.name(), shown(type), FLUSH));
            }
        };
        stage.loop().schedule(look, LAST_WORDS_MS, TimeUnit.MILLISECONDS);
    }
}
