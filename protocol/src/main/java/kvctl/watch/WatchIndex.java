package kvctl.watch;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.WatchTarget;
import org.jspecify.annotations.Nullable;

/**
 * A map from watch targets to values that finds the targets of an event without examining the others. Keys are in a
 * hash table, and prefixes in a sorted map. Not thread-safe.
 */
public final class WatchIndex<V> {
    private final Map<WatchTarget, V> keys = new HashMap<>();
    private final TreeMap<WatchTarget, V> prefixes = new TreeMap<>();

    public @Nullable V get(WatchTarget target) {
        return mapOf(target).get(target);
    }

    public void put(WatchTarget target, V value) {
        mapOf(target).put(target, value);
    }

    public void remove(WatchTarget target) {
        mapOf(target).remove(target);
    }

    private Map<WatchTarget, V> mapOf(WatchTarget target) {
        return target.scope() == KeyEvent.Scope.KEY ? keys : prefixes;
    }

    /** Returns a copy of all values. */
    public List<V> values() {
        List<V> all = new ArrayList<>(keys.values());
        all.addAll(prefixes.values());
        return all;
    }

    /**
     * Tests the values of the targets that match an event until one passes, and returns whether one did.
     *
     * @param key the event's key or channel
     */
    public boolean anyMatch(KeyEvent.Kind kind, byte[] key, Predicate<V> test) {
        boolean isMessage = kind == KeyEvent.Kind.MESSAGE;
        V ofKey = isMessage || keys.isEmpty() ? null : keys.get(new WatchTarget(KeyEvent.Scope.KEY, key));
        if (ofKey != null && test.test(ofKey)) {
            return true;
        }
        KeyEvent.Scope scope = isMessage ? KeyEvent.Scope.MESSAGES : KeyEvent.Scope.PREFIX;
        Map.Entry<WatchTarget, V> candidate = prefixes.floorEntry(new WatchTarget(scope, key));
        while (candidate != null && candidate.getKey().scope() == scope) {
            byte[] prefix = candidate.getKey().bytes();
            int commonLength = Arrays.mismatch(prefix, key);
            if (commonLength >= 0 && commonLength < prefix.length) {
                // No prefix of the key lies between this candidate and the part that it shares with the key.
                candidate = prefixes.floorEntry(new WatchTarget(scope, Arrays.copyOf(key, commonLength)));
            } else if (test.test(candidate.getValue())) {
                return true;
            } else {
                candidate = prefixes.lowerEntry(candidate.getKey());
            }
        }
        return false;
    }

    /** Passes the value of each target that matches an event to {@code action}. */
    public void forEachMatch(KeyEvent.Kind kind, byte[] key, Consumer<V> action) {
        anyMatch(kind, key, value -> {
            action.accept(value);
            return false;
        });
    }
}
