package kvctl.ops.recovery;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import kvctl.node.kv.LoggedWrites;
import kvctl.protocol.Response;
import org.jspecify.annotations.Nullable;

/**
 * Merges the copies of a shard key by key. The newest copy that can read a key's place decides whether the key exists, so
 * an older one supplies only what the newer ones have lost. Unless that copy has all writes, a provably later write in
 * another copy or in a log takes precedence. It holds one row of each copy in memory.
 */
final class ShardMerge {
    private final List<ShardSource> sources;
    private final List<Response.@Nullable Row> heads = new ArrayList<>();
    private final NavigableMap<byte[], LoggedWrites.Write> logged = new TreeMap<>(Arrays::compareUnsigned);
    private boolean hasAllWrites = true;
    private boolean hasGaps;

    /** Creates the merge of copies that are ordered from the newest to the oldest. */
    ShardMerge(List<ShardSource> sources) throws IOException {
        this.sources = sources;
        for (ShardSource source : sources) {
            heads.add(source.next());
        }
    }

    /** Adds the latest write to each key in the logs. */
    void addLoggedWrites(Map<byte[], LoggedWrites.Write> writes) {
        logged.putAll(writes);
    }

    /** Returns the next key, or null after the last one. */
    Response.@Nullable Row next() throws IOException {
        while (true) {
            // The first copy without a gap knows that the shard has no key before the next one.
            int first = 0;
            while (first < sources.size() && sources.get(first).followsGap()) {
                first++;
            }
            hasGaps |= first == sources.size();
            hasAllWrites &= first < sources.size() && sources.get(first).hasAllWrites();
            byte[] key = findLowestKey();
            if (key == null) {
                return null;
            }
            Response.Row row = decide(key);
            if (row != null) {
                return row;
            }
        }
    }

    private byte @Nullable [] findLowestKey() {
        byte[] lowest = logged.isEmpty() ? null : logged.firstKey();
        for (Response.Row head : heads) {
            if (head != null && (lowest == null || Arrays.compareUnsigned(head.key(), lowest) < 0)) {
                lowest = head.key();
            }
        }
        return lowest;
    }

    /** Returns the row of a key, or null if the key has been deleted, and moves all copies past the key. */
    private Response.@Nullable Row decide(byte[] key) throws IOException {
        ShardSource decider = null;
        Response.Row result = null;
        for (int i = 0; i < sources.size(); i++) {
            Response.Row head = heads.get(i);
            Response.Row row = head != null && Arrays.equals(head.key(), key) ? head : null;
            boolean decides = decider == null
                    ? row != null || !sources.get(i).followsGap()
                    : row != null && isLater(row, decider, result);
            if (decides) {
                decider = sources.get(i);
                result = row;
            }
            if (row != null) {
                heads.set(i, sources.get(i).next());
            }
        }
        hasAllWrites &= decider != null && decider.hasAllWrites();
        LoggedWrites.Write entry = logged.remove(key);
        if (entry == null || (decider != null && includes(decider, entry)) || (result != null && entry.isIfAbsent())) {
            return result;
        }
        byte[] value = entry.value();
        return value == null ? null : new Response.Row(key, value, 1, entry.ttlMs());
    }

    /** Returns whether a copy reflects a logged write. A backup has no log position, so an older copy tells for it. */
    private boolean includes(ShardSource copy, LoggedWrites.Write entry) {
        return copy.includes(entry.position())
                || (copy instanceof ShardSource.InBackup
                        && sources.stream()
                                .anyMatch(other -> other instanceof ShardSource.OnDisk disk
                                        && disk.isWhole()
                                        && disk.version() <= copy.version()
                                        && disk.includes(entry.position())));
    }

    private static boolean isLater(Response.Row row, ShardSource decider, Response.@Nullable Row decided) {
        return !decider.hasAllWrites()
                && row.version() > Math.max(decider.version(), decided == null ? 0 : decided.version());
    }

    /** Returns whether the keys so far are known to reflect all acknowledged writes. */
    boolean hasAllWrites() {
        return hasAllWrites;
    }

    /** Returns whether a range of keys so far was unreadable in all copies. */
    boolean hasGaps() {
        return hasGaps;
    }
}
