package kvctl.cli.command.backup;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Shell;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;

/**
 * Implements {@code kvctl cluster verify}, which reads every replica of every shard and reports the keys on which
 * replicas differ.
 */
@Command(
        name = "verify",
        header = "Compare the replicas: read all keys on all nodes.",
        description = {
            "%nReads and writes continue meanwhile. If a key differs, each node's copy of it is shown; keys that are just being",
            "changed are skipped. The exit code is 11 if replicas differ, and 4 if a node could not be read. To test the",
            "cluster itself, use 'kvctl verify'."
        },
        footer = {
            "  Compare all replicas:",
            "    kvctl cluster verify",
            "  As JSON:",
            "    kvctl cluster verify -o json"
        })
public final class VerifyReplicas implements Callable<Integer> {
    /**
     * The maximum number of attempts to open a snapshot on a replica. Followers cannot be read during a leader
     * election, so the attempts must outlast one.
     */
    private static final int TRIES = 20;

    /**
     * The assumed maximum time between the snapshots of a shard's replicas. A key with a shorter TTL may have expired
     * between them.
     */
    private static final long APART_MS = 60_000;

    private final Shell shell;
    private Connection connection;
    private long keys;
    private long differences;

    /** The error message for each node that could not be read, by node name. */
    private final Map<String, String> unread = new TreeMap<>();

    public VerifyReplicas(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        long startNs = System.nanoTime();
        connection = shell.connection();
        VersionCheck.check(connection, "cluster verify");
        ShardMap map = connection.freshMap();
        if (map.moves() > 0) {
            throw new UserException(
                    ExitCode.CONFLICT, "Some shards are moving to other groups.", "kvctl wait migrated waits for them");
        }
        keys = 0;
        differences = 0;
        unread.clear();
        long allKeys = connection.ask(
                client -> client.scan(new byte[0], new byte[0], Long.MAX_VALUE).count());
        BackupProgress progress = new BackupProgress(shell, "compared");
        try (Rows rows = shell.rows(
                "cluster-verify",
                Column.text("group"),
                Column.number("shard"),
                Column.bytes("key"),
                Column.text("node"),
                Column.number("version"),
                Column.size("value_bytes", "VALUE"))) {
            for (int shard = 0; shard < map.shardGroups().length; shard++) {
                ShardMap.Group group = map.group(map.shardGroups()[shard]);
                if (map.shardGroups()[shard] != ShardMap.NO_GROUP) {
                    compare(new Place(map, group, shard), rows, progress, allKeys);
                }
            }
            rows.after("keys", keys);
            rows.after("differences", differences);
        }
        if (differences > 0) {
            throw new UserException(
                    ExitCode.VIOLATED,
                    "The replicas of " + differences + " keys differ.",
                    "kvctl cluster repair NODE replaces one copy: the node copies everything from the others");
        }
        if (!unread.isEmpty()) {
            String node = unread.keySet().iterator().next();
            throw new UserException(
                    ExitCode.UNREACHABLE,
                    "Not compared: " + String.join(" ", unread.values()),
                    "kvctl cluster logs " + node + " shows whether it found damaged data; kvctl cluster repair " + node
                            + " makes it copy everything from the others");
        }
        shell.note("All replicas are equal: " + keys + " keys, compared in "
                + Durations.format((System.nanoTime() - startNs) / 1_000_000) + ".");
        return 0;
    }

    private record Place(ShardMap map, ShardMap.Group group, int shard) {}

    private void compare(Place place, Rows rows, BackupProgress progress, long allKeys) {
        List<Replica> replicas = new ArrayList<>();
        for (int nodeId : place.group().nodeIds()) {
            int tries = unread.containsKey(place.map().nodeName(nodeId)) ? 1 : TRIES;
            Replica replica = new Replica(shell, connection, place.shard(), nodeId, tries);
            if (replica.advance()) {
                replicas.add(replica);
            }
            note(place, replica);
        }
        long oldest = replicas.stream().mapToLong(Replica::version).min().orElse(0);
        while (true) {
            byte[] key = replicas.stream()
                    .map(Replica::row)
                    .filter(Objects::nonNull)
                    .map(Response.Row::key)
                    .min(Arrays::compareUnsigned)
                    .orElse(null);
            if (key == null) {
                return;
            }
            keys++;
            if (differ(replicas, key, oldest)) {
                differences++;
                for (Replica replica : replicas) {
                    Response.Row row = replica.at(key);
                    rows.row(
                            place.group().name(),
                            place.shard(),
                            key,
                            place.map().nodeName(replica.nodeId()),
                            row == null ? null : row.version(),
                            row == null ? null : row.value().length);
                }
            }
            for (Replica replica : List.copyOf(replicas)) {
                if (replica.at(key) != null && !replica.advance()) {
                    replicas.remove(replica);
                    note(place, replica);
                }
            }
            progress.at(keys, allKeys);
        }
    }

    private void note(Place place, Replica replica) {
        if (replica.problem() != null) {
            unread.put(place.map().nodeName(replica.nodeId()), replica.problem());
        }
    }

    /**
     * Returns whether the replicas disagree about a key.
     *
     * <p>The snapshots of the replicas are taken at slightly different times. A row with a version above
     * {@code oldestVersion} was written after the oldest snapshot and is ignored, and a key that is missing from a
     * later snapshot may have been deleted since. The remaining TTL changes over time, so only its presence is
     * compared, and a key that is about to expire may be missing on some replicas.
     */
    private static boolean differ(List<Replica> replicas, byte[] key, long oldest) {
        Response.Row one = null;
        boolean missing = false;
        boolean differ = false;
        for (Replica replica : replicas) {
            Response.Row row = replica.at(key);
            if (row == null) {
                missing |= replica.version() == oldest;
            } else if (row.version() > oldest) {
                return false;
            } else {
                differ |= one != null && !isSame(one, row);
                one = row;
            }
        }
        boolean endsSoon = one != null && one.ttlMs() != 0 && one.ttlMs() < APART_MS;
        return differ || missing && !endsSoon;
    }

    private static boolean isSame(Response.Row one, Response.Row other) {
        return one.version() == other.version()
                && Arrays.equals(one.value(), other.value())
                && (one.ttlMs() == 0) == (other.ttlMs() == 0);
    }
}
