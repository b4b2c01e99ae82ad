package kvctl.node.core;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Txn;

/**
 * The absolute expiry times in the transactions that this node has proposed and not yet applied. Such a time can pass
 * before the state machine knows it (HAZARDS T8). Only the node's event loop thread uses this class.
 */
final class PendingExpiries {
    private final Map<byte[], List<Long>> timesByKey = new TreeMap<>(Arrays::compareUnsigned);

    /** Records a proposal. A time that has passed already is left out, because the entry itself expires that key. */
    void add(Txn txn, long wallClockMs) {
        for (Txn.Write write : txn.writes()) {
            if (AbsoluteExpiry.isUsedBy(write) && AbsoluteExpiry.decode(write.number()) > wallClockMs) {
                timesByKey
                        .computeIfAbsent(write.key(), key -> new ArrayList<>())
                        .add(write.number());
            }
        }
    }

    /** Forgets a proposal that has been applied or has failed. */
    void remove(Txn txn) {
        for (Txn.Write write : txn.writes()) {
            List<Long> times = AbsoluteExpiry.isUsedBy(write) ? timesByKey.get(write.key()) : null;
            if (times != null && times.remove(Long.valueOf(write.number())) && times.isEmpty()) {
                timesByKey.remove(write.key());
            }
        }
    }

    /** Returns whether a pending expiry time of any of the keys has passed. */
    boolean isAnyDue(List<byte[]> keys, LongSupplier wallClockMs) {
        return !timesByKey.isEmpty()
                && keys.stream()
                        .flatMap(key -> timesByKey.getOrDefault(key, List.of()).stream())
                        .anyMatch(time -> AbsoluteExpiry.decode(time) <= wallClockMs.getAsLong());
    }
}
