package kvctl.cli.verify.harness;

import java.util.List;
import kvctl.check.History;
import kvctl.check.MinimumLoad;
import kvctl.check.Recorder;
import kvctl.check.Verdict;
import kvctl.cli.verify.workload.CheckLoad;
import kvctl.cli.verify.workload.HistoryChecker;
import kvctl.client.KvClient;

/**
 * A workload in which all clients perform random operations of all kinds on a shared set of keys. It uses the same load
 * generator as {@code kvctl check}.
 */
public final class RandomKeys implements CaseLoad {
    private static final long END_MS = 30_000;

    /**
     * The minimum average number of responses per client for the check to be meaningful. On a slow machine, the
     * workload keeps running until it reaches this number.
     */
    private static final int LEAST = 5;

    private static final long LEAST_MS = 60_000;

    private final TestContext lab;
    private final List<KvClient> connections;
    private final CheckLoad.Options options;
    private final Recorder recorder;
    private CheckLoad running;
    private long answered;
    private int rounds;

    /**
     * Creates a workload on random keys without starting it.
     *
     * @param options the base options, from which each start derives its own seed and key prefix
     */
    public RandomKeys(TestContext lab, List<KvClient> connections, CheckLoad.Options options) {
        this.lab = lab;
        this.connections = connections;
        this.options = options;
        this.recorder = new Recorder(lab::nowNs);
    }

    @Override
    public void start() {
        CheckLoad.Options round = new CheckLoad.Options(
                options.clients(),
                options.keys(),
                options.seed() + rounds,
                options.thinkMs(),
                options.prefix() + rounds++ + "-");
        running = CheckLoad.start(recorder, connections, round, lab.cluster());
        lab.atEnd(running::stop);
    }

    @Override
    public void stop() {
        lab.until(() -> answered() >= least(), lab.lenient(LEAST_MS));
        running.stop();
        lab.expect(
                lab.until(this::isIdle, lab.lenient(END_MS)),
                "all requests of the load to end",
                "some are still waiting");
        answered += running.answered();
        running = null;
    }

    private long least() {
        return (long) LEAST * options.clients();
    }

    private boolean isIdle() {
        try {
            return running.await(0);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    @Override
    public long answered() {
        return answered + (running == null ? 0 : running.answered());
    }

    @Override
    public void check() {
        lab.expect(answered >= least(), "at least " + least() + " answered requests", answered + " of them");
        History history = recorder.history();
        Verdict verdict = HistoryChecker.verdict(history, new MinimumLoad(1, 1, 0, List.of(), 0));
        lab.count("operations", history.operations().size());
        lab.expect(verdict.kind() != Verdict.Kind.UNKNOWN, "a history that can be judged", verdict.reason());
        lab.promise(verdict.kind() == Verdict.Kind.OK, "a linearizable history", verdict.toString());
        lab.say("%d operations, linearizable", history.operations().size());
    }
}
