package kvctl.ops.launch;

import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.function.BooleanSupplier;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.cluster.view.Poll;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.text.Bytes;

/**
 * Waits until the groups of a cluster that has just started on an overloaded machine serve writes promptly. A node runs
 * the code of its first write so slowly there that the write would time out, or even cause an election. The probe is a
 * compare-and-set with a version that no key has, so it passes through the log and changes no key.
 */
final class WriteWarmUp {
    /** Half of a command's default timeout, which leaves the other half for connecting. */
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(1);

    /** An election that a slow write has caused begins only a second or two later. */
    private static final int REQUIRED_ROUNDS = 3;

    private static final long ROUND_INTERVAL_MS = 1_000;

    private final KvClient client;
    private final List<byte[]> keys;
    private int promptRounds;

    WriteWarmUp(KvClient client, ShardMap map) {
        this.client = client;
        this.keys = map.dataGroups().stream()
                .filter(group -> ownsShard(map, group.groupId()))
                .map(group -> findKey(map, group.groupId()))
                .toList();
    }

    private static boolean ownsShard(ShardMap map, int groupId) {
        return Arrays.stream(map.shardGroups()).anyMatch(owner -> owner == groupId);
    }

    private static byte[] findKey(ShardMap map, int groupId) {
        for (int number = 0; ; number++) {
            byte[] key = Bytes.fromText("warm-up-" + number);
            if (map.shardGroups()[Shards.forKey(key, map.shardGroups().length)] == groupId) {
                return key;
            }
        }
    }

    /** Probes until several rounds in a row are prompt. It gives up silently, because the cluster is up either way. */
    void await(long limitMs, BooleanSupplier isCancelled) {
        client.setRequestTimeout(PROBE_TIMEOUT);
        Poll.until(limitMs, ROUND_INTERVAL_MS, () -> isCancelled.getAsBoolean() || probe() >= REQUIRED_ROUNDS);
    }

    private int probe() {
        boolean isPrompt = true;
        for (byte[] key : keys) {
            try {
                client.cas(key, Long.MAX_VALUE, key);
            } catch (KvException e) {
                isPrompt = false;
            }
        }
        promptRounds = isPrompt ? promptRounds + 1 : 0;
        return promptRounds;
    }
}
