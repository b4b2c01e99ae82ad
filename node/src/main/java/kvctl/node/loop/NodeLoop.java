package kvctl.node.loop;

import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import kvctl.node.core.NodeCore;
import kvctl.node.core.RaftTimerClock;
import kvctl.node.fault.FaultRegistry;
import kvctl.node.flow.PendingRequest;
import kvctl.protocol.NodeDiagnostics;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.raft.Message;
import kvctl.storage.Storage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The node's event loop: the only thread that accesses replicas, state machines and storage (HAZARDS R17). Other
 * threads communicate with it through the {@link Inbox}. The {@link IterationDriver} decides what each iteration does.
 * Between iterations the thread sleeps until the next timer or input; it never polls.
 *
 * <p>The thread must never be interrupted, because an interrupt would close the storage's file channel (HAZARDS D3).
 * Any unexpected exception stops the node (HAZARDS R18, D8).
 */
public final class NodeLoop {
    private static final Logger LOG = LoggerFactory.getLogger(NodeLoop.class);

    private static final long LEADERSHIP_TRANSFER_TIMEOUT_MS = 500;

    private final Inbox inbox;
    private final NodeCore core;
    private final Storage storage;
    private final OutputSinks outputs;
    private final Consumer<Throwable> fatalErrorHandler;
    private final Thread thread;
    private final CountDownLatch terminated = new CountDownLatch(1);

    private final NodeEventLog eventLog = new NodeEventLog(System::currentTimeMillis);
    private final RequestTracer tracer;
    private final StateChangeLogger stateLogger;

    private long lastIterationMs;

    private final FaultRegistry faults;
    private final RaftTimerClock clock;
    private final IterationDriver driver;
    private volatile boolean stopping;

    /**
     * The destinations for the output of an event-loop iteration.
     *
     * @param flushMessages flushes the buffered messages to peers
     * @param nextFlushMs supplies the time of the {@link MonotonicClock} at which deferred messages must be flushed
     * @param flushResponses flushes the buffered responses to clients
     * @param metrics the metrics that the loop updates
     */
    public record OutputSinks(
            Runnable flushMessages, LongSupplier nextFlushMs, Runnable flushResponses, NodeMetrics metrics) {}

    /**
     * Creates the event loop without starting its thread.
     *
     * @param faults supplies injected clock faults and receives link probes
     * @param fatalErrorHandler receives any exception that terminates the loop; nothing has been closed at that point
     */
    public NodeLoop(
            Inbox inbox,
            NodeCore core,
            Storage storage,
            OutputSinks outputs,
            FaultRegistry faults,
            Consumer<Throwable> fatalErrorHandler) {
        this.inbox = inbox;
        this.core = core;
        this.storage = storage;
        this.outputs = outputs;
        this.faults = faults;
        this.stateLogger = new StateChangeLogger(
                core,
                storage.diskUsage().storageMedium(),
                faults::activeFaultDescriptions,
                outputs.metrics(),
                eventLog);
        storage.setPrefetchListener(inbox::wake);
        core.setObserver(eventLog);
        core.setPlacementLog(message -> LOG.info("placement: {}", message));
        this.tracer = new RequestTracer(core);
        this.clock = new RaftTimerClock(MonotonicClock.nowMs(), System.currentTimeMillis(), faults::toSkewedTimeMs);
        core.setWallClock(System::currentTimeMillis);
        this.driver = new IterationDriver(inbox, core, new ProcessEnvironment());
        this.fatalErrorHandler = fatalErrorHandler;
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
    public boolean awaitTermination(long timeoutMs) {
        try {
            return terminated.await(timeoutMs, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private void run() {
        try {
            // Record the initial replica states, or an election in the first iteration would not be logged as a change.
            stateLogger.logChanges(clock.advanceAndGetMs(MonotonicClock.nowMs(), 0));
            lastIterationMs = MonotonicClock.nowMs();
            while (!stopping) {
                runIteration();
            }
            shutDownGracefully();
        } catch (Throwable e) {
            fatalErrorHandler.accept(e);
        } finally {
            terminated.countDown();
        }
    }

    private void runIteration() {
        long sleepMs = driver.planSleepMs();
        long flushMs = outputs.nextFlushMs().getAsLong();
        if (flushMs != Long.MAX_VALUE) {
            long nowMs = MonotonicClock.nowMs();
            sleepMs = flushMs <= nowMs ? 0 : Math.min(sleepMs, flushMs - nowMs);
        }
        if (sleepMs > 0) {
            inbox.await(sleepMs);
        }
        recordStall(sleepMs);
        if (driver.begin()) {
            long beforeNs = System.nanoTime();
            core.persistState();
            outputs.metrics().storageCommitLatency().add(System.nanoTime() - beforeNs);
        }
        driver.finish();
    }

    private void recordStall(long sleepMs) {
        long realMs = MonotonicClock.nowMs();
        long lateMs = realMs - lastIterationMs - sleepMs;
        lastIterationMs = realMs;
        if (lateMs > RaftTimerClock.MAX_STEP_MS) {
            outputs.metrics().loopStallHistogram().add(TimeUnit.MILLISECONDS.toNanos(lateMs));
        }
    }

    /** Supplies the clocks and the sockets of the process, and feeds its diagnostics. */
    private final class ProcessEnvironment implements IterationDriver.Environment {
        @Override
        public long realTimeMs() {
            return MonotonicClock.nowMs();
        }

        @Override
        public long realTimeNs() {
            return System.nanoTime();
        }

        @Override
        public long advanceReplicaClock(long sleptMs) {
            return clock.advanceAndGetMs(MonotonicClock.nowMs(), sleptMs);
        }

        @Override
        public long takeSkippedMs() {
            clock.checkWallClockDrift(MonotonicClock.nowMs(), System.currentTimeMillis());
            return clock.getAndResetSkippedMs();
        }

        @Override
        public void flushMessages() {
            outputs.flushMessages().run();
        }

        @Override
        public void flushResponses() {
            outputs.flushResponses().run();
        }

        @Override
        public void onLinkProbe(int from, long number) {
            faults.recordProbeArrival(from, number);
        }

        @Override
        public void onRaftMessage(Message message) {
            eventLog.flagIfVoteMessage(message);
        }

        @Override
        public boolean interceptRequest(PendingRequest pending, long realMs, long nowMs) {
            boolean isDiagnostic = pending.request() instanceof Request.GetDiagnostics
                    || pending.request() instanceof Request.GetTrace;
            if (isDiagnostic && pending.isSinkFull()) {
                pending.respond(PendingRequest.SLOW_CLIENT_REJECTION);
            } else if (pending.request() instanceof Request.GetDiagnostics query) {
                pending.respond(new Response.DiagnosticsReply(buildDiagnostics(query.after(), nowMs)));
            } else if (pending.request() instanceof Request.GetTrace query) {
                pending.respond(new Response.TraceReply(tracer.findTrace(query.traceId())));
            } else if (pending.traceId() != 0) {
                tracer.submitAndTrace(pending, realMs, nowMs);
            } else {
                return false;
            }
            return true;
        }

        @Override
        public void onPhaseCompleted(IterationDriver.Phase phase, long nowMs) {
            tracer.onPhaseCompleted(phase);
        }

        @Override
        public boolean takeVoteActivity() {
            return eventLog.getAndClearVoteMessageFlag();
        }

        @Override
        public void pollStateChanges(long nowMs) {
            stateLogger.logChanges(nowMs);
            outputs.metrics().setSessionCount(core.sessionCount());
        }
    }

    private NodeDiagnostics buildDiagnostics(long after, long nowMs) {
        return new NodeDiagnostics(
                core.nodeId(), System.currentTimeMillis(), core.replicaDiagnostics(nowMs), eventLog.eventsAfter(after));
    }

    private void shutDownGracefully() {
        List<Integer> transferring = core.transferLeaderships(clock.advanceAndGetMs(MonotonicClock.nowMs(), 0));
        long deadlineMs = MonotonicClock.nowMs() + LEADERSHIP_TRANSFER_TIMEOUT_MS;
        while (MonotonicClock.nowMs() < deadlineMs && transferring.stream().anyMatch(core::isLeader)) {
            runIteration();
        }
        driver.stop();
        storage.close();
        LOG.info("stopped");
    }
}
