package kvctl.node.loop;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import kvctl.node.control.ControlMessage;
import kvctl.node.core.Core;
import kvctl.node.core.PendingRequest;
import kvctl.node.core.ReplicaClock;
import kvctl.node.fault.Faults;
import kvctl.protocol.NodeSight;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.raft.Message;
import kvctl.storage.Storage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The node's event loop: the only thread that accesses replicas, state machines and storage (HAZARDS R17). Other
 * threads communicate with it through the {@link Inbox}. Each iteration drains the inbox, steps the replicas, sends the
 * messages that need no durability, persists, sends the remaining messages, applies committed entries and responds to
 * clients. Between iterations the thread sleeps until the next timer or input; it never polls.
 *
 * <p>The thread must never be interrupted, because an interrupt would close the storage's file channel (HAZARDS D3).
 * Any unexpected exception stops the node (HAZARDS R18, D8).
 */
public final class NodeLoop {
    private static final Logger LOG = LoggerFactory.getLogger(NodeLoop.class);

    private static final long LONGEST_SLEEP_MS = 1000;

    private static final long TIMER_GRID_MS = 20;

    /**
     * The delay before a leader announces a new commit index if no later entry carries it to the followers. A client's
     * next write usually arrives sooner.
     */
    private static final long TELL_COMMITS_MS = 3;

    private static final long WATCH_EVERY_MS = 20;
    private static final long MAINTAIN_EVERY_MS = 1000;
    private static final long HAND_OVER_MS = 500;

    private final Inbox inbox;
    private final Core core;
    private final Storage storage;
    private final Links links;
    private final Consumer<Throwable> fatal;
    private final Thread thread;
    private final CountDownLatch ended = new CountDownLatch(1);

    private final List<InboundMessage> mails = new ArrayList<>();
    private final List<PendingRequest> requests = new ArrayList<>();
    private final NodeEventLog diary = new NodeEventLog(System::currentTimeMillis);
    private final RequestTracer ways;
    private final Transitions transitions;
    private long watchedMs = Long.MIN_VALUE / 2;
    private long turnedMs;
    private long tellAtMs = Long.MAX_VALUE;
    private long maintainedMs = Long.MIN_VALUE / 2;
    private final long phaseMs = RealClock.nowMs();
    private final Faults faults;
    private final ReplicaClock clock;
    private volatile boolean stopping;

    /**
     * The destinations for the output of an event-loop iteration.
     *
     * @param flushMessages flushes the buffered messages to peers
     * @param flushResponses flushes the buffered responses to clients
     * @param metrics the metrics that the loop updates
     */
    public record Links(Runnable messages, Runnable answers, Metrics metrics) {}

    /**
     * Creates the event loop without starting its thread.
     *
     * @param faults supplies injected clock faults and receives link probes
     * @param fatalErrorHandler receives any exception that terminates the loop; nothing has been closed at that point
     */
    public NodeLoop(Inbox inbox, Core core, Storage storage, Links links, Faults faults, Consumer<Throwable> fatal) {
        this.inbox = inbox;
        this.core = core;
        this.storage = storage;
        this.links = links;
        this.faults = faults;
        this.transitions =
                new Transitions(core, storage.usage().storageMedium(), faults::texts, links.metrics(), diary);
        core.show(diary);
        this.ways = new RequestTracer(core);
        this.clock = new ReplicaClock(RealClock.nowMs(), System.currentTimeMillis(), faults::clock);
        this.fatal = fatal;
        this.thread = new Thread(this::run);
    }

    public void start(String name) {
        thread.setName(name);
        thread.start();
    }

    /**
     * Asks the loop to transfer leadership where that can be done quickly, fail all pending requests and exit. Does not
     * block.
     */
    public void stop() {
        stopping = true;
        inbox.wake();
    }

    /** Waits for the event loop to exit, and returns false if it does not exit within the timeout. */
    public boolean awaitEnd(long timeoutMs) {
        try {
            return ended.await(timeoutMs, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private void run() {
        try {
            // Record the initial state, or an election in the first iteration would not be seen as a change.
            transitions.look(clock.read(RealClock.nowMs(), 0));
            turnedMs = RealClock.nowMs();
            while (!stopping) {
                turn();
            }
            leave();
        } catch (Throwable e) {
            fatal.accept(e);
        } finally {
            ended.countDown();
        }
    }

    private void turn() {
        long before = clock.read(RealClock.nowMs(), 0);
        tellAtMs = core.hasUntoldCommits() ? Math.min(tellAtMs, before + TELL_COMMITS_MS) : Long.MAX_VALUE;
        long dueMs = Math.min(core.nextDeadlineMs(), tellAtMs);
        long wakeMs = Math.min(onGrid(core.nextTimerMs()), dueMs < core.nextTimerMs() ? dueMs : Long.MAX_VALUE);
        long sleepMs = dueMs <= before ? 0 : Math.min(wakeMs - before, LONGEST_SLEEP_MS);
        if (sleepMs > 0) {
            inbox.await(sleepMs);
        }
        inbox.drain(mails, requests, Inbox.TURN_REQUESTS, Inbox.TURN_BYTES);
        // Read the clock only after draining the inbox. The process may have been paused before the drain, and must not
        // serve the new requests with a time from before the pause (C7).
        long realMs = RealClock.nowMs();
        long now = clock.read(realMs, sleepMs);
        long lateMs = realMs - turnedMs - Math.max(0, sleepMs);
        turnedMs = realMs;
        if (lateMs > ReplicaClock.LONGEST_STEP_MS) {
            links.metrics().pauses().add(TimeUnit.MILLISECONDS.toNanos(lateMs));
        }
        clock.compare(realMs, System.currentTimeMillis());
        long skippedMs = clock.takeSkippedMs();
        if (skippedMs > 0) {
            core.skip(skippedMs);
        }
        mails.forEach(mail -> take(mail, now));
        ways.after(RequestTracer.Part.HEARD);
        requests.forEach(pending -> take(pending, realMs, now));
        mails.clear();
        requests.clear();

        if (now >= tellAtMs) {
            core.tellCommits(now);
        }
        core.prepare(now);
        links.messages().run();
        ways.after(RequestTracer.Part.SENT);
        save();
        ways.after(RequestTracer.Part.SAVED);
        core.finish(clock.read(RealClock.nowMs(), 0));
        ways.after(RequestTracer.Part.APPLIED);
        links.messages().run();
        ways.after(RequestTracer.Part.ANSWERED);
        links.answers().run();
        if (diary.takeVotes() || realMs - watchedMs >= WATCH_EVERY_MS) {
            // Uses real time, because observers are not subject to slow motion.
            watchedMs = realMs;
            if (transitions.look(now)) {
                core.refreshMap();
            }
        }
        if (now - maintainedMs >= MAINTAIN_EVERY_MS) {
            maintainedMs = now;
            core.maintain(now);
        }
    }

    private void take(InboundMessage mail, long nowMs) {
        if (mail.note() == null) {
            if (mail.message() instanceof Message.InstallSnapshot chunk && chunk.done()) {
                links.metrics().happened(Metrics.Event.SNAPSHOT_RECEIVED);
            }
            diary.hear(mail.message());
            core.receive(mail.groupId(), mail.from(), mail.message(), nowMs);
        } else if (mail.note() instanceof ControlMessage.Probe probe) {
            faults.probeArrived(mail.from(), probe.number());
        } else {
            core.receive(mail.from(), mail.note(), nowMs);
        }
    }

    private void take(PendingRequest pending, long realMs, long nowMs) {
        boolean isWatched =
                pending.request() instanceof Request.GetSight || pending.request() instanceof Request.GetWay;
        if (isWatched && pending.isDoorFull()) {
            pending.answer(PendingRequest.DOOR_FULL);
        } else if (pending.request() instanceof Request.GetSight asked) {
            pending.answer(new Response.SightReply(sight(asked.after(), nowMs)));
        } else if (pending.request() instanceof Request.GetWay asked) {
            pending.answer(new Response.WayReply(ways.of(asked.wayId())));
        } else if (pending.wayId() != 0) {
            ways.take(pending, realMs, nowMs);
        } else {
            core.take(pending, realMs, nowMs);
        }
    }

    private NodeSight sight(long after, long nowMs) {
        return new NodeSight(core.nodeId(), System.currentTimeMillis(), core.sight(nowMs), diary.after(after));
    }

    private void save() {
        if (core.hasSaves()) {
            long beforeNs = System.nanoTime();
            core.save();
            links.metrics().commits().add(System.nanoTime() - beforeNs);
        }
    }

    /**
     * Rounds a deadline up to a coarse timer grid, so that the heartbeats of all locally led groups share one iteration
     * and one frame per peer. Otherwise an idle node would wake up once per group. The phase of the grid differs
     * between nodes.
     */
    private long onGrid(long dueMs) {
        return dueMs > Long.MAX_VALUE - TIMER_GRID_MS ? dueMs : dueMs + Math.floorMod(phaseMs - dueMs, TIMER_GRID_MS);
    }

    private void leave() {
        List<Integer> led = core.handOver(clock.read(RealClock.nowMs(), 0));
        long until = RealClock.nowMs() + HAND_OVER_MS;
        while (RealClock.nowMs() < until && led.stream().anyMatch(core::leads)) {
            turn();
        }
        core.stop();
        inbox.drain(mails, requests, Integer.MAX_VALUE, Long.MAX_VALUE);
        requests.forEach(core::refuseAtStop);
        links.messages().run();
        links.answers().run();
        storage.close();
        LOG.info("stopped");
    }
}
