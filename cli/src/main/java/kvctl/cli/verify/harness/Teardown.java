package kvctl.cli.verify.harness;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.Response;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Restores the cluster to its original state, even after a test case has failed or been interrupted. It heals faults,
 * restarts killed nodes, removes the groups and keys of this run, and moves every shard back to its original group.
 * Faults that others have injected in the meantime are left in place.
 */
public final class Teardown {
    /** The key that exists while a run is using the cluster. It acts as a lock against concurrent runs. */
    public static final String MARK = "verify:running";

    private static final long SOUND_MS = 180_000;

    /**
     * The maximum number of shards that are moved back to their original groups, because each one needs its own
     * configuration change. If more shards are displaced, all of them stay where they are.
     */
    private static final int MOVES_MAX = 64;

    private final TestContext lab;
    private final Configuration beginning;

    /**
     * Records the current shard configuration and locks the cluster for this run.
     *
     * @throws UserException with the conflict exit code if another run is using the cluster
     */
    public Teardown(TestContext lab) {
        this.lab = lab;
        this.beginning = lab.controller().configuration(0);
        byte[] mark = TestContext.bytes(MARK);
        if (!lab.await(lab.client().casAsync(mark, 0, TestContext.bytes(lab.prefix())), "cas of " + MARK)
                .done()) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "Another 'verify' or 'demo' is using this cluster, or was killed: the key '" + MARK + "' exists.",
                    "if none is running: kvctl delete " + MARK);
        }
    }

    /**
     * Cleans up after a test case: heals its faults, restarts killed nodes, stops its workloads, and removes its groups
     * and keys.
     *
     * @throws Failed if the cluster does not become healthy again
     */
    public void afterCase() {
        lab.uninterruptible(true);
        try {
            lab.repair();
            lab.stopLoads();
            String[] problem = {null};
            boolean sound = lab.until(() -> (problem[0] = problem()) == null, lab.lenient(SOUND_MS));
            lab.expect(sound, "a healthy cluster after the case", problem[0]);
            lab.forget();
            leave(true);
            deleteKeys();
        } finally {
            lab.uninterruptible(false);
        }
    }

    /**
     * Cleans up after the last test case, restores the original shard assignment and releases the lock on the cluster.
     *
     * @return a one-line description of what was not restored, or null if everything was
     */
    public String afterAll() {
        lab.uninterruptible(true);
        try {
            leave(false);
            String left = putBack();
            deleteKeys();
            return left;
        } finally {
            lab.await(lab.client().deleteAsync(TestContext.bytes(MARK)), "delete of " + MARK);
            lab.uninterruptible(false);
        }
    }

    // --- faults and processes ---

    /**
     * Heals the faults of the test case again, because a busy node may have missed the previous request, and then
     * checks the health of the cluster.
     *
     * @return a description of the remaining problem, or null if there is none
     */
    private String problem() {
        lab.healFaults();
        ClusterView seen;
        try {
            seen = lab.answer(ClusterView.ask(lab.client(), lab.cluster().map()), "status");
        } catch (KvException e) {
            return e.getMessage();
        }
        List<String> left =
                seen.faults().stream().filter(lab.faults()::contains).toList();
        return left.isEmpty() ? seen.unhealthy() : "faults in force: " + GroupFixture.list(left);
    }

    // --- groups and shards ---

    private void leave(boolean keep) {
        String[] ours = lab.controller().configuration(0).groups().stream()
                .map(Configuration.Group::name)
                .filter(name -> name.startsWith(TestContext.GROUP)
                        && !(keep && lab.kept().contains(name)))
                .toArray(String[]::new);
        if (ours.length > 0) {
            lab.controller().make("leave " + String.join(" ", ours), new Change.Leave(List.of(ours)));
        }
        lab.controller().settled();
    }

    /**
     * Moves shards back to their original groups, because rebalancing may have assigned them to other groups. Returns a
     * message for the user if there are too many to move back, and null otherwise.
     */
    private String putBack() {
        int[] now = lab.controller().configuration(0).shardGroups();
        int[] then = beginning.shardGroups();
        if (Arrays.equals(now, then)) {
            return null;
        }
        List<Integer> astray = new ArrayList<>();
        for (int shard = 0; shard < then.length; shard++) {
            if (now[shard] != then[shard] && lab.controller().configuration(0).group(then[shard]) != null) {
                astray.add(shard);
            }
        }
        if (astray.size() > MOVES_MAX) {
            return astray.size() + " shards are in other groups than before; all groups have equally many";
        }
        for (int shard : astray) {
            String home = beginning.group(then[shard]).name();
            lab.controller().make("move " + shard + " " + home, new Change.Move(shard, home));
            lab.controller().settled();
        }
        return null;
    }

    private void deleteKeys() {
        List<Response.Row> rows;
        do {
            rows = lab.await(
                    lab.client()
                            .scan(TestContext.bytes(lab.prefix()), new byte[0], 1_000)
                            .rest(),
                    "scan of " + lab.prefix());
            List<CompletableFuture<Result>> deletes = rows.stream()
                    .map(row -> lab.client().deleteAsync(row.key()))
                    .toList();
            lab.awaitAll(deletes, "delete");
        } while (!rows.isEmpty());
        lab.named().forEach(key -> lab.await(lab.client().deleteAsync(TestContext.bytes(key)), "delete"));
        lab.named().clear();
    }
}
