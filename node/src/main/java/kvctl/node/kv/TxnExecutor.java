package kvctl.node.kv;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Txn;

/**
 * Executes a single transaction while its log entry is applied. The writes are buffered in memory and are stored only
 * if all of them succeed (HAZARDS T4).
 */
final class TxnExecutor {
    private static final byte[] NOTHING = new byte[0];

    private final Keys keys;
    private final Shard shard;
    private final long index;
    private final Map<ByteBuffer, Key> touched = new LinkedHashMap<>();
    private final List<Txn.Write> messages = new ArrayList<>();
    private long touchedBytes;
    private long sum;

    /** The buffered state of a key, including the effects of the transaction's writes so far. */
    private static final class Key {
        final byte[] rowKey;
        final byte[] oldRow;

        /** The current value, or null if the key does not exist. */
        byte[] value;

        long endMs;
        boolean isWritten;

        Key(byte[] rowKey, byte[] oldRow) {
            this.rowKey = rowKey;
            this.oldRow = oldRow;
            this.value = oldRow == null ? null : KvRows.value(oldRow);
            this.endMs = KvRows.endMs(oldRow);
        }

        boolean isChanged() {
            return isWritten && (value != null || oldRow != null);
        }
    }

    /**
     * Creates an executor for one transaction.
     *
     * @param index the log index of the transaction's entry
     */
    TxnExecutor(Keys keys, Shard shard, long index) {
        this.keys = keys;
        this.shard = shard;
        this.index = index;
    }

    CachedResult run(Txn txn) {
        for (int i = 0; i < txn.conditions().size(); i++) {
            Txn.Condition condition = txn.conditions().get(i);
            Key key = key(condition.key());
            if (!holds(condition, key)) {
                return CachedResult.unmet(i, shard.versionOf(key.oldRow), shard.version, index);
            } else if (touchedBytes > Limits.MAX_TXN_ACCESSED_BYTES) {
                return refused(CachedResult.TOUCHES_TOO_MUCH);
            }
        }
        for (Txn.Write write : txn.writes()) {
            CachedResult refusal = write(write);
            if (refusal != null || touchedBytes > Limits.MAX_TXN_ACCESSED_BYTES) {
                return refusal == null ? refused(CachedResult.TOUCHES_TOO_MUCH) : refusal;
            }
        }
        commit();
        return new CachedResult(CachedResult.COMMITTED, committedVersion(txn), index, sum);
    }

    /** Returns the version to report. After a TTL update that changed nothing, the shard's version may belong to another key. */
    private long committedVersion(Txn txn) {
        Key key = shard.isUpgraded && txn.isTtlUpdate() ? key(txn.firstKey()) : null;
        return key != null && key.oldRow != null && !key.isChanged() ? shard.versionOf(key.oldRow) : shard.version;
    }

    private Key key(byte[] plainKey) {
        return touched.computeIfAbsent(ByteBuffer.wrap(plainKey), unknown -> {
            byte[] rowKey = Shard.rowKey(shard.id, plainKey);
            Key key = new Key(rowKey, keys.readToWrite(shard, rowKey));
            touchedBytes += key.value == null ? 0 : key.value.length;
            return key;
        });
    }

    private boolean holds(Txn.Condition condition, Key key) {
        long ttlMs = key.endMs == KvRows.NEVER ? Long.MAX_VALUE : key.endMs - shard.timeMs;
        return switch (condition.test()) {
            case VERSION_IS -> shard.versionOf(key.oldRow) == condition.number();
            case VERSION_IS_NOT -> shard.versionOf(key.oldRow) != condition.number();
            case VALUE_IS -> Arrays.equals(key.value, condition.value());
            case VALUE_IS_NOT -> !Arrays.equals(key.value, condition.value());
            case TTL_BELOW -> key.value != null && ttlMs < condition.number();
            case TTL_ABOVE -> key.value != null && ttlMs > condition.number();
        };
    }

    /**
     * Applies one write to the buffered state.
     *
     * @return null if the write succeeded, otherwise the result that rejects the transaction
     */
    private CachedResult write(Txn.Write write) {
        if (write.action() == Txn.Action.PUBLISH) {
            messages.add(write);
            touchedBytes += write.value().length;
            return null;
        }
        Key key = key(write.key());
        return switch (write.action()) {
            case PUT ->
                set(key, write.value(), write.number() == Txn.KEEP_TTL ? key.endMs : shard.endAfter(write.number()));
            case APPEND -> append(key, write.value());
            case DELETE -> set(key, null, KvRows.NEVER);
            case INCR -> add(key, write.number());
            case EXPIRE -> expire(key, shard.endAfter(write.number()));
            case PUBLISH -> throw new IllegalArgumentException("a message has no key");
        };
    }

    private CachedResult set(Key key, byte[] value, long endMs) {
        key.value = value;
        key.endMs = endMs;
        key.isWritten = true;
        touchedBytes += value == null ? 0 : value.length;
        return null;
    }

    private CachedResult expire(Key key, long endMs) {
        return key.value == null || key.endMs == endMs ? null : set(key, key.value, endMs);
    }

    private CachedResult append(Key key, byte[] more) {
        byte[] before = key.value == null ? NOTHING : key.value;
        int length = before.length + more.length;
        if (length > Limits.MAX_VALUE_BYTES) {
            return new CachedResult(CachedResult.TOO_LARGE, length, index);
        }
        return set(key, ByteBuffer.allocate(length).put(before).put(more).array(), key.endMs);
    }

    private CachedResult add(Key key, long by) {
        Long before = key.value == null ? Long.valueOf(0) : Txn.integer(key.value);
        if (before == null) {
            return refused(CachedResult.NO_INTEGER);
        }
        try {
            sum = Math.addExact(before, by);
        } catch (ArithmeticException e) {
            return refused(CachedResult.OVERFLOW);
        }
        return set(key, Long.toString(sum).getBytes(StandardCharsets.US_ASCII), key.endMs);
    }

    private CachedResult refused(int kind) {
        return new CachedResult(kind, 0, index);
    }

    private void commit() {
        List<Key> changed = touched.values().stream().filter(Key::isChanged).toList();
        if (!changed.isEmpty() || !messages.isEmpty()) {
            shard.version++;
        }
        for (Key key : changed) {
            if (key.value == null) {
                keys.delete(shard, key.rowKey, key.oldRow);
            } else {
                keys.replace(shard, key.rowKey, key.oldRow, key.value, key.endMs);
            }
        }
        for (Txn.Write message : messages) {
            keys.tell(shard, new KeyEvent(KeyEvent.Kind.MESSAGE, message.key(), message.value(), shard.version));
        }
    }
}
