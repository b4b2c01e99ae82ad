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
 * Presents one process of an external program as a kvctl node. The node's port is open while the process runs, status
 * requests get no response while it is paused, and the node's faults end when it exits. {@link #open},
 * {@link #objection} and {@link #leave} block, and are called by the thread that supervises the process.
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
     * The information that the program host needs about a process.
     *
     * @param isPaused returns whether a command has paused the process with a signal
     * @param dataBytes returns the total size of the files in the process's data directory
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
     * Waits until the program accepts requests, and then opens the node's port unless the process has exited.
     *
     * @return one or two sentences that explain why the node is unusable, or null if there is no such problem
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

    /** Returns a sentence that explains why the process must be terminated, or null if it may keep running. */
    public String objection() {
        return stage.conduct().objection(this);
    }

    /** Closes the node's port and removes the node from the program host. Called after the process has exited. */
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

    /** Queues a response and schedules a flush, so that responses produced at the same time are sent in one batch. */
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
