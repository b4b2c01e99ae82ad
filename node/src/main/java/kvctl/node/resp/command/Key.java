package kvctl.node.resp.command;

import java.util.Arrays;

/**
 * A byte-array key with value equality, for use in maps. It is comparable so that hash maps stay fast even if a client
 * chooses keys whose hash codes collide.
 */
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
