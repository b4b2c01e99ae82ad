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

/** A load that is written down, with or without a nemesis, from its start until it is ended. */
final class Check implements AutoCloseable {
    private static final int CONNECTIONS = 4;

    /** For answers after the end; requests time out by themselves before that. */
    private static final long GRACE_MS = 10_000;

    /** The limit of the search for each key while the load runs, which needs the processor, too. */
    private static final long STEPS_MEANWHILE = 100_000;

    private final SystemUnderTest subject;
    private final List<KvClient> connections = new ArrayList<>();
    private final Recorder recorder = new Recorder(System::nanoTime);
    private final ClusterMonitor lookout;
    private final long startNs;
    private final CheckLoad load;
    private final Nemesis nemesis;

    /** Null: the load has no transactions. */
    private final TxnWorkload txns;

    /**
     * The outcome of a check.
     *
     * @param txns null if the load had no transactions; else {@code history} is only their outline
     * @param lastFailure why a request last had no result; null: all had one
     */
    record Outcome(History history, TxnHistory txns, Timeline timeline, String lastFailure) {}

    /**
     * Starts it.
     *
     * @param wished gives a connection the consistency that the user wants
     * @param schedule null: it breaks nothing itself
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

    /** One line about how it stands. */
    String progress() {
        return load.answered() + " operations, " + load.failed() + " failed, " + load.unknown() + " unknown"
                + (nemesis == null ? "" : ", " + nemesis.done() + " faults");
    }

    /** What the clients have seen so far is not linearizable, whatever comes of the requests that are under way. */
    boolean isViolated() {
        return Linearizability.check(recorder.history(), STEPS_MEANWHILE).kind() == Verdict.Kind.VIOLATED;
    }

    /** Heals everything, ends the load, and hands over what was seen. */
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
