package kvctl.protocol;

import java.util.Arrays;

/**
 * The key, key prefix or channel prefix that a watch covers. Targets are compared by content, and the array must not be
 * modified. This type is internal to the client and the node.
 *
 * @param scope how {@code bytes} is matched against events
 * @param bytes the key or the prefix
 */
public record WatchTarget(KeyEvent.Scope scope, byte[] bytes) implements Comparable<WatchTarget> {
    @Override
    public boolean equals(Object other) {
        return other instanceof WatchTarget that && scope == that.scope && Arrays.equals(bytes, that.bytes);
    }

    @Override
    public int hashCode() {
        return 31 * Arrays.hashCode(bytes) + scope.ordinal();
    }

    /** Orders targets by scope, and then by their bytes. */
    @Override
    public int compareTo(WatchTarget other) {
        return scope == other.scope ? Arrays.compareUnsigned(bytes, other.bytes) : scope.compareTo(other.scope);
    }
}
