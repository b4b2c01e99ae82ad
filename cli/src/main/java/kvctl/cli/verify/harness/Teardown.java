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
 * Leaves the cluster as it was, also behind a case that failed or was interrupted: no faults, all nodes up, no groups
 * and no keys of this run, and every shard where it was. What others broke meanwhile stays as it is.
 */
public final class Teardown {
    /** The key that is there while a run has the cluster. */
    public static final String MARK = "verify:running";

    private static final long SOUND_MS = 180_000;

    /** A shard takes a configuration of its own to go back; more than so many are left where they are. */
    private static final int MOVES_MAX = 64;

    private final TestContext lab;
    private final Configuration beginning;

    /**
     * Remembers how it is.
     *
     * @throws UserException (conflict) if another run has the cluster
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

    /** After each case. @throws Failed if the cluster can't be set right */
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

    /** After the last case. @return what is not as it was, in a line; null if all is */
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

    /** A node that was busy may have missed that a fault is healed. @return null if there is none */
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

    /** Balance may have sent shards elsewhere than where they came from. */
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
