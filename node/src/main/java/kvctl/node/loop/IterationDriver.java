package kvctl.node.loop;

import java.util.ArrayList;
import java.util.List;
import kvctl.node.control.ControlMessage;
import kvctl.node.core.NodeCore;
import kvctl.node.flow.PendingRequest;
import kvctl.raft.Message;
import kvctl.storage.common.CodeProbe;

/**
 * Decides what one iteration of a node's event loop does, and in which order. It has no thread or clock of its own, so
 * {@link NodeLoop} and the simulator run the same iterations, and differ only in their {@link Environment}.
 *
 * <p>The caller repeats these steps: it sleeps as {@link #planSleepMs} says, calls {@link #begin}, calls
 * {@link NodeCore#persistState} if that has returned true, and calls {@link #finish}. Not thread-safe.
 */
public final class IterationDriver {

    private static final long MAX_SLEEP_MS = 1000;

    private static final long TIMER_GRID_MS = 20;

    /**
     * The delay before a leader announces a new commit index if no later entry carries it to the followers. A client's
     * next write usually arrives sooner.
     */
    private static final long COMMIT_ANNOUNCE_DELAY_MS = 3;

    private static final long STATE_POLL_INTERVAL_MS = 20;

    private static final long MAINTENANCE_INTERVAL_MS = 1000;

    /** The phases of an event-loop iteration. */
    public enum Phase {
        /** The phase that ends when the messages from other nodes have been processed. */
        RECEIVED,
        /** The phase that ends when the Raft messages that need not wait for the disk write have been sent. */
        SENT,
        /** The phase that ends when the log entries of this iteration are durable. */
        SAVED,
        /** The phase that ends when committed entries have been applied and their responses have been created. */
        APPLIED,
        /** The last phase, which ends just before the responses are flushed to clients. */
        RESPONDED
    }

    /** The time and the I/O of an event loop, and its observers. */
    public interface Environment {
        /** Returns the monotonic time of the process, to which the deadlines of requests refer. */
        long realTimeMs();

        /** Returns a monotonic time for measuring the duration of iterations. */
        default long realTimeNs() {
            return realTimeMs() * 1_000_000;
        }

        /**
         * Advances the clock for Raft timers and returns its time.
         *
         * @param sleptMs how much of the time since the last call was intentional sleep
         */
        long advanceReplicaClock(long sleptMs);

        /** Returns the time that the clock for Raft timers has not counted since the last call. */
        long takeSkippedMs();

        /** Sends the messages that the core has produced for other nodes. */
        void flushMessages();

        /** Sends the responses that the core has produced. */
        void flushResponses();

        void onLinkProbe(int from, long number);

        /** Called before the core receives a Raft message. */
        default void onRaftMessage(Message message) {}

        /** Handles a request for diagnostics or with a trace, and returns false for any other request. */
        default boolean interceptRequest(PendingRequest pending, long realMs, long nowMs) {
            return false;
        }

        void onPhaseCompleted(Phase phase, long nowMs);

        /** Returns whether a vote or a vote request has been sent or received since the last call. */
        default boolean takeVoteActivity() {
            return false;
        }

        /** Called at short intervals, and after each iteration with vote activity. */
        default void pollStateChanges(long nowMs) {}
    }

    private final Inbox inbox;
    private final NodeCore core;
    private final Environment environment;
    private final long phaseMs;
    private final List<InboundMessage> messages = new ArrayList<>();

    /** The requests of the current iteration. Between iterations, it holds those that were deferred. */
    private final List<PendingRequest> requests = new ArrayList<>();

    private long sleepMs;
    private boolean isSaving;
    private long saveStartMs;

    // The real times at which the current iteration began and the previous one ended.
    private long beginMs;
    private long lastEndMs;

    /** The time at which the loop last became busy or idle. */
    private long lastTransitionNs;

    private long announceAtMs = Long.MAX_VALUE;
    private long lastStatePollMs = Long.MIN_VALUE / 2;
    private long lastMaintenanceMs = Long.MIN_VALUE / 2;

    /** Creates a driver. The phase of its timer grid is the current time, and therefore differs between nodes. */
    public IterationDriver(Inbox inbox, NodeCore core, Environment environment) {
        this.inbox = inbox;
        this.core = core;
        this.environment = environment;
        this.phaseMs = environment.realTimeMs();
        this.lastEndMs = phaseMs;
        this.lastTransitionNs = environment.realTimeNs();
    }

    /** Returns how long the loop may sleep before the next iteration, unless the inbox has or receives input. */
    public long planSleepMs() {
        long nowMs = environment.advanceReplicaClock(0);
        announceAtMs = core.hasUnannouncedCommits()
                ? Math.min(announceAtMs, nowMs + COMMIT_ANNOUNCE_DELAY_MS)
                : Long.MAX_VALUE;
        long dueMs = Math.min(core.nextDeadlineMs(), announceAtMs);
        long coarseDueMs = core.nextLowPrecisionTimerMs();
        long wakeMs = dueMs < coarseDueMs ? dueMs : alignToTimerGrid(coarseDueMs);
        sleepMs = dueMs <= nowMs || !requests.isEmpty() ? 0 : Math.min(wakeMs - nowMs, MAX_SLEEP_MS);
        inbox.setLogQueuePaused(core.shouldDelayEntries(nowMs));
        return sleepMs;
    }

    /**
     * Passes one batch of input to the core, fires its timers, and sends the messages that need no disk write.
     *
     * @return whether the core has state that must be persisted before {@link #finish}
     */
    public boolean begin() {
        boolean hasDeferredRequests = !requests.isEmpty();
        inbox.drain(messages, requests, Inbox.MAX_BATCH_REQUESTS, Inbox.MAX_BATCH_BYTES);
        // Read the clock only after draining the inbox. The process may have been paused before the drain, and must not
        // serve the new requests with a time from before the pause (HAZARDS C7).
        long realMs = environment.realTimeMs();
        beginMs = realMs;
        long nowMs = environment.advanceReplicaClock(sleepMs);
        long skippedMs = environment.takeSkippedMs();
        if (skippedMs > 0) {
            core.reportProcessPauseTime(skippedMs);
        }
        core.backgroundBudget().beginIteration(takeElapsedNs(), nowMs);
        for (InboundMessage inbound : messages) {
            handleMessage(inbound, nowMs);
        }
        environment.onPhaseCompleted(Phase.RECEIVED, nowMs);
        if (!hasDeferredRequests && shouldDeferRequests()) {
            CodeProbe.REQUESTS_DEFERRED.hit();
        } else {
            for (PendingRequest pending : requests) {
                handleRequest(pending, realMs, nowMs);
            }
            requests.clear();
        }
        messages.clear();
        if (nowMs >= announceAtMs) {
            core.announceCommits(nowMs);
        }
        core.beginIteration(nowMs);
        environment.flushMessages();
        environment.onPhaseCompleted(Phase.SENT, nowMs);
        isSaving = core.hasUnsavedState();
        saveStartMs = isSaving ? environment.realTimeMs() : 0;
        return isSaving;
    }

    /** Sends the messages that had to wait for the disk, applies committed entries and responds to clients. */
    public void finish() {
        long nowMs = environment.advanceReplicaClock(0);
        long syncMs = isSaving ? environment.realTimeMs() - saveStartMs : 0;
        if (isSaving) {
            core.load().recordSync(syncMs, nowMs);
        }
        environment.onPhaseCompleted(Phase.SAVED, nowMs);
        core.finishIteration(nowMs);
        environment.onPhaseCompleted(Phase.APPLIED, nowMs);
        environment.flushMessages();
        environment.onPhaseCompleted(Phase.RESPONDED, nowMs);
        environment.flushResponses();
        long realMs = environment.realTimeMs();
        long lateMs = Math.max(0, beginMs - lastEndMs - sleepMs);
        core.load().recordIteration(realMs - lastEndMs, realMs - beginMs - syncMs, lateMs);
        lastEndMs = realMs;
        runPeriodicTasks(realMs, nowMs);
        core.backgroundBudget().endIteration(takeElapsedNs());
    }

    private long takeElapsedNs() {
        long previousNs = lastTransitionNs;
        lastTransitionNs = environment.realTimeNs();
        return lastTransitionNs - previousNs;
    }

    private void runPeriodicTasks(long realMs, long nowMs) {
        // The poll interval is measured in real time, because an injected clock slowdown must not delay updates for
        // diagnostics clients.
        if (environment.takeVoteActivity() || realMs - lastStatePollMs >= STATE_POLL_INTERVAL_MS) {
            lastStatePollMs = realMs;
            environment.pollStateChanges(nowMs);
            core.refreshLeaderHints();
        }
        if (nowMs - lastMaintenanceMs >= MAINTENANCE_INTERVAL_MS) {
            lastMaintenanceMs = nowMs;
            core.runMaintenance(nowMs);
        }
    }

    private void handleMessage(InboundMessage inbound, long nowMs) {
        if (inbound.controlMessage() == null) {
            environment.onRaftMessage(inbound.message());
            core.receive(inbound.groupId(), inbound.from(), inbound.message(), nowMs);
        } else if (inbound.controlMessage() instanceof ControlMessage.LinkProbe probe) {
            environment.onLinkProbe(inbound.from(), probe.number());
        } else {
            core.receive(inbound.from(), inbound.controlMessage(), nowMs);
        }
    }

    private void handleRequest(PendingRequest pending, long realMs, long nowMs) {
        if (!environment.interceptRequest(pending, realMs, nowMs)) {
            core.handleRequest(pending, realMs, nowMs);
        }
    }

    /**
     * Returns whether new requests should wait for the next iteration, so that the responses to writes that have just
     * been committed do not wait for the disk write of new ones. This gains nothing if the iteration has to save
     * entries from another leader anyway, or if none of the requests is a write.
     */
    private boolean shouldDeferRequests() {
        if (requests.isEmpty() || !core.hasEntriesToApply()) {
            return false;
        }
        for (InboundMessage inbound : messages) {
            if (InboundMessage.carriesData(inbound.message())) {
                return false;
            }
        }
        for (PendingRequest pending : requests) {
            if (pending.request().isKeyWrite()) {
                return true;
            }
        }
        return false;
    }

    /**
     * Rounds a deadline up to a coarse timer grid, so that the heartbeats of all locally led groups share one iteration
     * and one frame per peer. Otherwise an idle node would wake up once per group. The phase of the grid differs
     * between nodes.
     */
    private long alignToTimerGrid(long dueMs) {
        return dueMs > Long.MAX_VALUE - TIMER_GRID_MS ? dueMs : dueMs + Math.floorMod(phaseMs - dueMs, TIMER_GRID_MS);
    }

    /** Stops the core, and rejects the requests that were deferred or are still in the inbox. */
    void stop() {
        core.stop();
        inbox.drain(messages, requests, Integer.MAX_VALUE, Long.MAX_VALUE);
        requests.forEach(core::rejectOnShutdown);
        environment.flushMessages();
        environment.flushResponses();
    }
}
