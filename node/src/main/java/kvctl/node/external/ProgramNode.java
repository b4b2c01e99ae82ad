package kvctl.node.external;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.core.PendingRequest;
import kvctl.node.fault.Faults;
import kvctl.node.loop.Inbox;
import kvctl.node.loop.NodeEventLog;
import kvctl.node.loop.RealClock;
import kvctl.node.net.Server;
import kvctl.node.topology.Topology;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/**
 * One process of a program, and the node that it is for everybody else: its port is open while it runs, says nothing of it while it
 * is paused, and its faults end with it. {@link #open}, {@link #objection} and {@link #leave} block, and
 * are for the thread that looks after the process.
 */
public final class ProgramNode {
    private static final long PATIENCE_MS = 5_000;
    private static final long PAUSED_STEP_MS = 20;
    private static final int REQUESTS = 8192;
    private static final long REQUEST_BYTES = 16 << 20;

    private final ProgramHost stage;
    private final Topology.Node node;
    private final ProcessInfo cue;
    private final long startMs = RealClock.nowMs();
    private final Faults faults;
    private final Inbox inbox;
    private final Server server;
    private final NodeEventLog diary;
    private ReportedRaftState belief = ReportedRaftState.UNTOLD;
    private Collection<String> toldFaults = List.of();
    private boolean isFlushDue;

    /**
     * What the stage has to know of a process.
     *
     * @param isPaused a command has stopped it by a signal
     * @param dataBytes of the files in its data directory
     */
    public record ProcessInfo(Process process, BooleanSupplier isPaused, LongSupplier dataBytes) {}

    ProgramNode(ProgramHost stage, NodeIdentity self, ProcessInfo cue, NodeEventLog diary) {
        this.stage = stage;
        this.node = self.node();
        this.cue = cue;
        this.diary = diary;
        int nodes = self.topology().nodes().size();
        this.faults = self.topology().program().hasPort()
                ? Faults.ofStreams(node.id(), nodes)
                : Faults.ofLinks(node.id(), nodes);
        this.inbox = new Inbox(0, 0, REQUESTS, REQUEST_BYTES)
                .telling(() -> stage.loop().execute(this::takeRequests));
        this.server = new Server(self, inbox, stage::map, peer -> {}, PATIENCE_MS, ProgramHost::die).obeying(faults);
        faults.start(stage.loop(), new Faults.Links() {
            @Override
            public void obey() {
                diary.faults(toldFaults, faults.texts());
                toldFaults = faults.texts();
                stage.conduct().obey(ProgramNode.this);
            }

            @Override
            public void probe(int to, long number) {
                ProgramNode other = stage.actor(stage.topology().node(to).name());
                if (other != null && !faults.cutTo(to) && !other.faults.cutFrom(id())) {
                    other.faults.probeArrived(id(), number);
                }
            }
        });
    }

    /**
     * Waits until the program takes requests, and opens the node's port unless it has ended.
     *
     * @return null, or why it is of no use, in a sentence or two
     */
    public String open(long limitMs) throws InterruptedException {
        String problem = stage.conduct().awaitReady(this, limitMs);
        try {
            if (problem == null && process().isAlive()) {
                server.bind(stage.threads(), node);
            }
            return problem;
        } catch (IOException e) {
            return e.getMessage();
        }
    }

    /** Why the process must be ended, in a sentence; null: it may go on. */
    public String objection() {
        return stage.conduct().objection(this);
    }

    /** The process has ended. */
    public void leave() {
        server.stopAccepting();
        stage.loop()
                .submit(() -> {
                    server.close();
                    stage.leave(this);
                })
                .syncUninterruptibly();
    }

    int id() {
        return node.id();
    }

    public String name() {
        return node.name();
    }

    public Process process() {
        return cue.process();
    }

    boolean isPaused() {
        return cue.isPaused().getAsBoolean();
    }

    long dataBytes() {
        return cue.dataBytes().getAsLong();
    }

    long uptimeMs() {
        return RealClock.nowMs() - startMs;
    }

    public Faults faults() {
        return faults;
    }

    NodeEventLog diary() {
        return diary;
    }

    ReportedRaftState belief() {
        return belief;
    }

    void believe(ReportedRaftState now) {
        belief = now;
    }

    private void takeRequests() {
        List<PendingRequest> taken = new ArrayList<>();
        inbox.drain(new ArrayList<>(), taken, Integer.MAX_VALUE, Long.MAX_VALUE);
        taken.forEach(this::take);
    }

    private void take(PendingRequest pending) {
        Request request = pending.request();
        if (RealClock.nowMs() >= pending.deadlineMs() || stage.actor(name()) != this) {
            answer(pending, new Response.Refused(Response.Code.EXPIRED, name() + " did not get it in time.", 0));
        } else if (request.op() != null || request instanceof Request.OfPrograms) {
            stage.ask(this, pending, response -> answer(pending, response));
        } else if (!(request instanceof Request.GetMap) && isPaused()) {
            stage.loop().schedule(() -> take(pending), PAUSED_STEP_MS, TimeUnit.MILLISECONDS);
        } else {
            answer(pending, new ProgramStatusHandler(stage, this).answer(request));
        }
    }

    /** Answers of the same moment go out together. */
    private void answer(PendingRequest pending, Response response) {
        pending.answer(
                response instanceof Response.Value && pending.isDoorFull() ? PendingRequest.DOOR_FULL : response);
        if (!isFlushDue) {
            isFlushDue = true;
            stage.loop().execute(() -> {
                isFlushDue = false;
                server.flush();
            });
        }
    }
}
