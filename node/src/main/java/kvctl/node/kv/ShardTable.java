package kvctl.node.kv;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import kvctl.protocol.ProtocolException;
import kvctl.storage.GroupTables;

/**
 * Holds the metadata of every shard that the group owns or has owned. All of it is in memory, and the rows of modified
 * shards are written at the end of each batch.
 */
final class ShardTable {
    private static final byte[] NOTHING = new byte[0];

    private final GroupTables.Table table;
    private final KvRows rows;
    private final SortedMap<Integer, Shard> shards = new TreeMap<>();
    private final SortedMap<Integer, Shard> withEnds = new TreeMap<>();
    private final List<Shard> dirty = new ArrayList<>();
    private boolean hasUpgradedShard;

    ShardTable(GroupTables.Table table, KvRows rows) {
        this.table = table;
        this.rows = rows;
    }

    /** Reloads all shards from the table. Called at startup and whenever the table has been replaced. */
    void load(long nowMs) {
        SortedMap<Integer, Shard> before = new TreeMap<>(shards);
        dirty.clear();
        shards.clear();
        withEnds.clear();
        table.scan(NOTHING, (key, row) -> {
            try {
                Shard shard = Shard.read(key, rows.open(key, row));
                Shard old = before.get(shard.id);
                shard.writes = old == null ? 0 : old.writes;
                shard.countFrom(nowMs);
                shard.events = new RecentEvents.OfShard(shard.version);
                shards.put(shard.id, shard);
                sort(shard);
            } catch (ProtocolException e) {
                throw new IllegalStateException("the row of a shard has another form: " + e.getMessage(), e);
            }
            return true;
        });
    }

    /** Creates the shards that a new group owns in configuration 1. Their rows are written with the first batch. */
    void begin(SortedSet<Integer> firstShards, long nowMs) {
        for (int id : firstShards) {
            Shard shard = new Shard(id);
            shard.become(ShardState.Status.SERVING, 1);
            shard.countFrom(nowMs);
            touch(shard);
        }
    }

    /**
     * Returns the shard with this id. A shard that the group never owned is returned as GONE with configuration number
     * 0, and gets no row until it is marked dirty.
     */
    Shard find(int shardId) {
        Shard shard = shards.get(shardId);
        return shard == null ? new Shard(shardId) : shard;
    }

    Collection<Shard> all() {
        return shards.values();
    }

    /** Returns the served shards that have keys with a TTL, as of the last batch. */
    Collection<Shard> withEnds() {
        return withEnds.values();
    }

    /** Returns whether an upgraded shard has been in this group since the node started. */
    boolean hasUpgradedShard() {
        return hasUpgradedShard;
    }

    private void sort(Shard shard) {
        hasUpgradedShard |= shard.isUpgraded;
        if (shard.hasEnds() && shard.serves()) {
            withEnds.put(shard.id, shard);
        } else if (!withEnds.isEmpty()) {
            withEnds.remove(shard.id);
        }
    }

    /** Marks a shard as modified, so that its row is written at the end of the batch. */
    void touch(Shard shard) {
        if (!shard.dirty) {
            shard.dirty = true;
            dirty.add(shard);
            shards.put(shard.id, shard);
        }
    }

    void flush() {
        for (Shard shard : dirty) {
            shard.write(rows.begin());
            byte[] key = shard.key();
            table.put(key, rows.sealed(key));
            shard.dirty = false;
            sort(shard);
        }
        dirty.clear();
    }
}
