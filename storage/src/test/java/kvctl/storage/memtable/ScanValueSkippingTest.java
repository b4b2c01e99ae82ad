package kvctl.storage.memtable;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import kvctl.storage.common.RowCursor;
import kvctl.storage.common.RowVisitor;
import kvctl.storage.engine.Tombstone;
import org.junit.jupiter.api.Test;

/** Tests that a scan does not ask the engine for values that it will not use, which may be large. */
class ScanValueSkippingTest {
    @Test
    void valuesOfHiddenRowsAndOfRowsPastTheEndAreNotRead() {
        Memtable changes = new Memtable(new ChunkPool());
        changes.put("t", new byte[] {1}, RowMap.hash("t", new byte[] {1}), Tombstone.VALUE, false);
        changes.put("t", new byte[] {2}, RowMap.hash("t", new byte[] {2}), new byte[] {20}, false);
        List<Byte> readKeys = new ArrayList<>();
        List<Byte> visitedValues = new ArrayList<>();
        RowCursor engine = new RowCursor() {
            private byte key = -1;

            @Override
            public boolean advance() {
                key++;
                return true;
            }

            @Override
            public byte[] key() {
                return new byte[] {key};
            }

            @Override
            public byte[] value() {
                readKeys.add(key);
                return new byte[] {key};
            }
        };

        RowVisitor collector = RowVisitor.until(key -> key[0] >= 4, (key, value) -> visitedValues.add(value[0]));
        MemtableCursor.merge(List.of(changes), "t", new byte[0], engine).visitRemaining(collector);

        assertThat(readKeys).containsExactly((byte) 0, (byte) 3);
        assertThat(visitedValues).containsExactly((byte) 0, (byte) 20, (byte) 3);
    }
}
