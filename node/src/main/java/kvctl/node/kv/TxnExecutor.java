package kvctl.node.kv;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/**
 * Executes a single transaction while its log entry is applied. The writes are buffered in memory and are stored only
 * if all of them succeed (HAZARDS T4).
 */
final class TxnExecutor {
    private static final byte[] EMPTY = new byte[0];

    private final KeyTable keys;
    private final ShardMetadata shard;
    private final long index;
    private final Map<ByteBuffer, BufferedKey> accessedKeys = new LinkedHashMap<>();
    private final List<Txn.Write> messages = new ArrayList<>();
    private long accessedBytes;
    private long lastIncrementResult;

    /** The buffered state of a key, including the effects of the transaction's writes so far. */
    private static final class BufferedKey {
        final byte[] rowKey;
        final byte @Nullable [] oldRow;

        /** The value after the latest write, or null if that write deleted the key. */
        byte @Nullable [] newValue;

        long expiryMs;
        boolean isWritten;

        BufferedKey(byte[] rowKey, byte @Nullable [] oldRow) {
            this.rowKey = rowKey;
            this.oldRow = oldRow;
            this.expiryMs = KvRowCodec.expiryMs(oldRow);
        }

        boolean exists() {
            return (isWritten ? newValue : oldRow) != null;
        }

        /** Returns the current value, or null. An old value is copied only when needed, because it may be large. */
        byte @Nullable [] value() {
            return isWritten || oldRow == null ? newValue : KvRowCodec.value(oldRow);
        }

        /** Returns the current value without copying it. The value of a missing key is empty. */
        ByteBuffer valueView() {
            if (isWritten || oldRow == null) {
                return ByteBuffer.wrap(newValue == null ? EMPTY : newValue);
            }
            return ByteBuffer.wrap(oldRow).position(KvRowCodec.valueOffset(oldRow));
        }

        boolean hasValue(byte[] expected) {
            if (isWritten || oldRow == null) {
                return Arrays.equals(newValue, expected);
            }
            return Arrays.equals(oldRow, KvRowCodec.valueOffset(oldRow), oldRow.length, expected, 0, expected.length);
        }

        boolean isChanged() {
            return isWritten && (newValue != null || oldRow != null);
        }
    }

    /**
     * Creates an executor for one transaction.
     *
     * @param index the log index of the transaction's entry
     */
    TxnExecutor(KeyTable keys, ShardMetadata shard, long index) {
        this.keys = keys;
        this.shard = shard;
        this.index = index;
    }

    CachedWriteResult execute(Txn txn) {
        for (int i = 0; i < txn.conditions().size(); i++) {
            Txn.Condition condition = txn.conditions().get(i);
            BufferedKey key = loadKey(condition.key());
            if (!conditionHolds(condition, key)) {
                return CachedWriteResult.conditionFailed(i, shard.keyVersionOf(key.oldRow), shard.version, index);
            } else if (accessedBytes > Limits.MAX_TXN_ACCESSED_BYTES) {
                return rejectionResult(CachedWriteResult.TXN_TOO_LARGE);
            }
        }
        for (Txn.Write write : txn.writes()) {
            CachedWriteResult rejection = bufferWrite(write);
            if (rejection != null || accessedBytes > Limits.MAX_TXN_ACCESSED_BYTES) {
                return rejection == null ? rejectionResult(CachedWriteResult.TXN_TOO_LARGE) : rejection;
            }
        }
        commit();
        return new CachedWriteResult(CachedWriteResult.COMMITTED, committedVersion(txn), index, lastIncrementResult);
    }

    /**
     * Returns the version to report for a committed transaction. A TTL update that changed nothing reports its key's
     * version, because the shard's latest version may belong to another key.
     */
    private long committedVersion(Txn txn) {
        BufferedKey key = shard.isUpgraded && txn.isTtlUpdate() ? loadKey(txn.firstKey()) : null;
        return key != null && key.oldRow != null && !key.isChanged() ? shard.keyVersionOf(key.oldRow) : shard.version;
    }

    private BufferedKey loadKey(byte[] plainKey) {
        return accessedKeys.computeIfAbsent(ByteBuffer.wrap(plainKey), ignored -> {
            byte[] rowKey = ShardMetadata.rowKey(shard.id, plainKey);
            BufferedKey key = new BufferedKey(rowKey, keys.readForUpdate(shard, rowKey));
            accessedBytes += key.oldRow == null ? 0 : key.oldRow.length - KvRowCodec.valueOffset(key.oldRow);
            return key;
        });
    }

    private boolean conditionHolds(Txn.Condition condition, BufferedKey key) {
        long ttlMs = key.expiryMs == KvRowCodec.NO_EXPIRY ? Long.MAX_VALUE : shard.remainingMs(key.expiryMs);
        // In an entry that precedes all absolute expiry times, such a number is merely a very long TTL.
        boolean isAbsolute = shard.hasWallClock() && AbsoluteExpiry.isUsedBy(condition);
        long limitMs = isAbsolute ? shard.remainingMs(condition.number()) : condition.number();
        return switch (condition.test()) {
            case VERSION_IS -> shard.keyVersionOf(key.oldRow) == condition.number();
            case VERSION_IS_NOT -> shard.keyVersionOf(key.oldRow) != condition.number();
            case VALUE_IS -> key.hasValue(condition.value());
            case VALUE_IS_NOT -> !key.hasValue(condition.value());
            case TTL_BELOW -> key.exists() && ttlMs < limitMs;
            case TTL_ABOVE -> key.exists() && ttlMs > limitMs;
            case ABSENT_SINCE -> throw new IllegalStateException("only the leader can check " + condition.test());
        };
    }

    /**
     * Applies one write to the buffered state.
     *
     * @return null if the write succeeded, otherwise the result that rejects the transaction
     */
    private @Nullable CachedWriteResult bufferWrite(Txn.Write write) {
        if (write.action() == Txn.Action.PUBLISH) {
            messages.add(write);
            accessedBytes += write.value().length;
            return null;
        }
        BufferedKey key = loadKey(write.key());
        return switch (write.action()) {
            case PUT ->
                setValue(
                        key,
                        write.value(),
                        write.number() == Txn.KEEP_TTL ? key.expiryMs : shard.expiryForTtl(write.number()));
            case APPEND -> appendToValue(key, write.value());
            case DELETE -> setValue(key, null, KvRowCodec.NO_EXPIRY);
            case INCR -> increment(key, write.number());
            case EXPIRE -> setExpiry(key, shard.expiryForTtl(write.number()));
            case PUBLISH -> throw new IllegalArgumentException("a message has no key");
        };
    }

    private @Nullable CachedWriteResult setValue(BufferedKey key, byte @Nullable [] value, long expiryMs) {
        key.newValue = value;
        key.expiryMs = expiryMs;
        key.isWritten = true;
        accessedBytes += value == null ? 0 : value.length;
        return null;
    }

    private @Nullable CachedWriteResult setExpiry(BufferedKey key, long expiryMs) {
        return !key.exists() || key.expiryMs == expiryMs ? null : setValue(key, key.value(), expiryMs);
    }

    private CachedWriteResult appendToValue(BufferedKey key, byte[] suffix) {
        ByteBuffer oldValue = key.valueView();
        int length = oldValue.remaining() + suffix.length;
        if (length > Limits.MAX_VALUE_BYTES) {
            return new CachedWriteResult(CachedWriteResult.VALUE_TOO_LARGE, length, index);
        }
        return setValue(
                key, ByteBuffer.allocate(length).put(oldValue).put(suffix).array(), key.expiryMs);
    }

    private CachedWriteResult increment(BufferedKey key, long delta) {
        Long oldValue = key.exists() ? Txn.integer(key.value()) : Long.valueOf(0);
        if (oldValue == null) {
            return rejectionResult(CachedWriteResult.NOT_AN_INTEGER);
        }
        try {
            lastIncrementResult = Math.addExact(oldValue, delta);
        } catch (ArithmeticException e) {
            return rejectionResult(CachedWriteResult.OVERFLOW);
        }
        return setValue(key, Long.toString(lastIncrementResult).getBytes(StandardCharsets.US_ASCII), key.expiryMs);
    }

    private CachedWriteResult rejectionResult(int kind) {
        return new CachedWriteResult(kind, 0, index);
    }

    private void commit() {
        List<BufferedKey> changed =
                accessedKeys.values().stream().filter(BufferedKey::isChanged).toList();
        if (!changed.isEmpty() || !messages.isEmpty()) {
            shard.version++;
        }
        for (BufferedKey key : changed) {
            if (key.newValue == null) {
                keys.delete(shard, key.rowKey, key.oldRow);
            } else {
                keys.replaceValue(shard, key.rowKey, key.oldRow, key.newValue, key.expiryMs);
            }
        }
        for (Txn.Write message : messages) {
            keys.publishWatchEvent(
                    shard, new KeyEvent(KeyEvent.Kind.MESSAGE, message.key(), message.value(), shard.version));
        }
    }
}
