package kvctl.storage.engine;

import java.util.Map;
import java.util.NavigableMap;
import java.util.function.BiFunction;
import kvctl.storage.common.RowCursor;
import org.jspecify.annotations.Nullable;

/** A {@link RowCursor} that searches for each row, so that its source may change between rows. */
public final class EntryCursor implements RowCursor {
    public static final BiFunction<byte[], Boolean, Map.@Nullable Entry<byte[], byte[]>> NO_ROWS =
            (key, inclusive) -> null;

    private final BiFunction<byte[], Boolean, Map.@Nullable Entry<byte[], byte[]>> findNext;
    private final byte[] from;
    private Map.@Nullable Entry<byte[], byte[]> row;

    /**
     * Creates a cursor.
     *
     * @param findNext returns the first row after a key, or at the key if the second argument is true; a null value
     *     marks a deleted row
     */
    public EntryCursor(byte[] from, BiFunction<byte[], Boolean, Map.@Nullable Entry<byte[], byte[]>> findNext) {
        this.from = from;
        this.findNext = findNext;
    }

    /** Returns the first row of a map after a key, or at the key if {@code isInclusive} is true. */
    public static Map.@Nullable Entry<byte[], byte[]> findNext(
            NavigableMap<byte[], byte[]> rows, byte[] key, boolean isInclusive) {
        return isInclusive ? rows.ceilingEntry(key) : rows.higherEntry(key);
    }

    @Override
    public boolean advance() {
        row = row == null ? findNext.apply(from, true) : findNext.apply(row.getKey(), false);
        return row != null;
    }

    @Override
    public byte[] key() {
        return row.getKey();
    }

    @Override
    public byte[] value() {
        return row.getValue();
    }

    @Override
    public boolean isDeleted() {
        return row.getValue() == null;
    }
}
