package kvctl.cli.verify.check;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import kvctl.check.History;
import kvctl.check.Linearizability;
import kvctl.check.Recorder;
import kvctl.check.TxnHistory;
import kvctl.check.TxnWorkload;
import kvctl.check.Verdict;
import kvctl.cli.verify.workload.CheckLoad;
import kvctl.cli.verify.workload.ClusterMonitor;
import kvctl.cli.verify.workload.SystemUnderTest;
import kvctl.cli.verify.workload.Timeline;
import kvctl.client.KvClient;

/**
 * One run of a consistency check: a workload that records its history, a cluster monitor and an optional nemesis (fault
 * injector). All three run from construction until {@link #finish}.
 */
final class Check implements AutoCloseable {
    private static final int CONNECTIONS = 4;

    /** How long to wait for in-flight requests after the workload stops. Requests time out on their own before this. */
    private static final long GRACE_MS = 10_000;

    /**
     * Per-key limit on search steps for checks made while the workload is running, so that they leave it enough CPU
     * time.
     */
    private static final long STEPS_MEANWHILE = 100_000;

    private final SystemUnderTest subject;
    private final List<KvClient> connections = new ArrayList<>();
    private final Recorder recorder = new Recorder(System::nanoTime);
    private final ClusterMonitor lookout;
    private final long startNs;
    private final CheckLoad load;
    private final Nemesis nemesis;

    /** The transactional workload, or null if this run uses no transactions. */
    private final TxnWorkload txns;

    /**
     * Everything that was recorded during a check run.
     *
     * @param txns the transaction history, or null if the workload used no transactions; if it is present,
     *     {@code history} is only a simplified view of it
     * @param lastFailure the error message of the most recent failed request, or null if no request failed
     */
    record Outcome(History history, TxnHistory txns, Timeline timeline, String lastFailure) {}

    /**
     * Starts the workload, the cluster monitor and, if there is a fault schedule, the nemesis.
     *
     * @param configureClient applies the consistency levels that the user chose to a new connection
     * @param schedule the faults to inject, or null to inject none
     */
    Check(
            SystemUnderTest subject,
            CheckLoad.Options options,
            boolean transacts,
            UnaryOperator<KvClient> wished,
            Schedule schedule,
            Consumer<String> told) {
        this.subject = subject;
        for (int i = 0; i < Math.min(CONNECTIONS, options.clients()); i++) {
            connections.add(wished.apply(subject.connect()));
        }
        lookout = new ClusterMonitor(subject);
        startNs = System.nanoTime();
        int tags = Math.max(1, options.keys() / TxnWorkload.NAMES.size());
        txns = transacts ? new TxnWorkload(options.prefix(), tags, TxnJudge.TTL_MAX_MS, System::nanoTime) : null;
        load = transacts
                ? CheckLoad.start(txns, connections, options)
                : CheckLoad.start(recorder, connections, options);
        nemesis = schedule == null ? null : new Nemesis(schedule, subject, told);
    }

    /** Returns a one-line summary of the operations and faults so far. */
    String progress() {
        return load.answered() + " operations, " + load.failed() + " failed, " + load.unknown() + " unknown"
                + (nemesis == null ? "" : ", " + nemesis.done() + " faults");
    }

    /** Returns true if the history recorded so far is not linearizable, however the in-flight requests turn out. */
    boolean isViolated() {
        return Linearizability.check(recorder.history(), STEPS_MEANWHILE).kind() == Verdict.Kind.VIOLATED;
    }

    /** Removes all faults, stops the workload and returns the recorded history and timeline. */
    Outcome end() throws InterruptedException {
        if (nemesis != null) {
            nemesis.close();
        }
        Timeline timeline = lookout.end(startNs);
        load.stop();
        load.await(GRACE_MS);
        TxnHistory made = txns == null ? null : new TxnHistory(txns.operations(), TxnJudge.clocks(timeline));
        return new Outcome(made == null ? recorder.history() : made.outline(), made, timeline, load.lastFailure());
    }

    @Override
    public void close() {
        lookout.close();
        load.stop();
        connections.forEach(KvClient::close);
        subject.close();
    }
}
