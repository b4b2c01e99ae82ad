package kvctl.storage.wal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import kvctl.raft.HardState;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.common.StorageIdentity;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what the two slots of the hard state preserve. */
final class HardStateFileTest {
    private static final HardState VOTE = new HardState(4, 2);

    private MetadataStore store;
    private HardStateFile file;

    @BeforeEach
    void createFile(@TempDir Path directory) throws Exception {
        store = new FileMetadataStore(directory, DiskFaultHook.NONE);
        file = HardStateFile.create(store, new StorageIdentity("c", "n1", 1), 3);
        file.setHardState(1, VOTE, false);
        file.write();
    }

    @AfterEach
    void closeFile() {
        store.close();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void D4_recordOfLostDataSurvivesTheCorruptionOfEitherSlot(int slot) {
        file.markAllRecovering();
        store.writeHardStateSlot(slot, new byte[1]);
        assertThat(HardStateFile.read(store).replicaRecord(1))
                .isEqualTo(new HardStateFile.ReplicaRecord(VOTE, true, 0));
    }

    @ParameterizedTest
    @ValueSource(ints = {5, 6})
    void D4_newerSlotIsRead(int lastTerm) {
        for (int term = 5; term <= lastTerm; term++) {
            file.setHardState(1, new HardState(term, 2), false);
            file.write(true);
        }
        assertThat(HardStateFile.read(store).replicaRecord(1).hardState().currentTerm())
                .isEqualTo(lastTerm);
    }

    @ParameterizedTest
    @CsvSource({"5, 0, 2, true", "4, 2, 0, true", "4, 0, 2, false", "4, 2, 2, false", "3, 2, 0, false"})
    void laterTermOrAVoteInTheSameTermIsNewer(long term, int vote, int voteInTerm4, boolean isNewer) {
        assertThat(HardStateFile.isNewerHardState(new HardState(term, vote), new HardState(4, voteInTerm4)))
                .isEqualTo(isNewer);
    }

    @ParameterizedTest
    @CsvSource({"1, start with an empty directory", "6, use the newer release"})
    void unsupportedFormatIsRefused(int format, String advice) {
        store.writeHardStateSlot(
                0, ByteBuffer.wrap(store.readHardStateSlot(0)).putInt(0, format).array());
        assertThatThrownBy(() -> HardStateFile.read(store)).hasMessageContaining(advice);
    }
}
