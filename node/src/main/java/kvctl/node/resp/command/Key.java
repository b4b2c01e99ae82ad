package kvctl.node.resp.command;

import java.util.Arrays;

/** A key that maps compare by its bytes. Its order keeps them quick when a client chooses keys with the same hash. */
public record Key(byte[] bytes) implements Comparable<Key> {
    @Override
    public boolean equals(Object other) {
        return other instanceof Key key && Arrays.equals(bytes, key.bytes);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(bytes);
    }

    @Override
    public int compareTo(Key other) {
        return Arrays.compare(bytes, other.bytes);
    }
}
