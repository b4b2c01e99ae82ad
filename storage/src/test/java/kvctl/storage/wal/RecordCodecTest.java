package kvctl.storage.wal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.raft.Entry;
import kvctl.storage.common.StorageIdentity;
import org.junit.jupiter.api.Test;

/** Tests that every kind of internal row is refused if it is corrupt, truncated, or stored under another key. */
final class RecordCodecTest {
    private final RecordCodec codec = new RecordCodec();
    private final byte[] entry = codec.encodeEntry(Entry.ofCommand(5, 1, new byte[] {1}));
    private final byte[] numbers = codec.encodeLongs(5, 8, 9);
    private final byte[] identity = codec.encodeIdentity(new StorageIdentity("c", "n1", 1), 3);

    @Test
    void D5_corruptRecordIsRefused() {
        assertThat(corruptCopies(entry)).allMatch(each -> codec.decodeEntry(5, each) == null);
        assertThat(corruptCopies(numbers)).allMatch(each -> codec.decodeLongs(5, 2, each) == null);
        assertThat(corruptCopies(codec.encodeBytes(new byte[] {1}))).allMatch(each -> codec.decodeBytes(each) == null);
        for (byte[] each : corruptCopies(identity)) {
            assertThatThrownBy(() -> codec.checkIdentityRecordFormat(each, "tables", ""))
                    .hasMessageContaining("is corrupt");
        }
    }

    @Test
    void D5_recordIsValidOnlyUnderItsOwnKey() {
        assertThat(codec.decodeEntry(5, entry).command()).containsExactly(1);
        assertThat(codec.decodeEntry(6, entry)).isNull();
        assertThat(codec.decodeLongs(5, 2, numbers)).containsExactly(8, 9);
        assertThat(codec.decodeLongs(6, 2, numbers)).isNull();
    }

    @Test
    void identityInANewerFormatIsRefused() {
        ByteBuffer.wrap(identity).putInt(4, 99).putInt(0, codec.computeCrc(0, identity, 4));
        assertThatThrownBy(() -> codec.checkIdentityRecordFormat(identity, "tables", ""))
                .hasMessageContaining("use the newer release");
    }

    private static List<byte[]> corruptCopies(byte[] intact) {
        List<byte[]> copies = new ArrayList<>();
        for (int i = 0; i < intact.length; i++) {
            byte[] flipped = intact.clone();
            flipped[i] ^= 1;
            copies.add(flipped);
            copies.add(Arrays.copyOf(intact, i));
        }
        return copies;
    }
}
