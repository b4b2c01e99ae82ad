package kvctl.storage.wal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import kvctl.storage.common.DiskFaultHook;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the metadata files never return what was not written to them. */
final class FileMetadataStoreTest {
    @TempDir
    Path dir;

    private FileMetadataStore store;

    @BeforeEach
    void openStore() throws IOException {
        store = new FileMetadataStore(dir, DiskFaultHook.NONE);
    }

    @AfterEach
    void closeStore() {
        store.close();
    }

    @Test
    void corruptDurabilityMarkClaimsNothing(@TempDir Path copy) throws IOException {
        store.recordSyncedWalPosition(1234);
        store.syncDurabilityMark();
        byte[] mark = Files.readAllBytes(dir.resolve("mark"));
        assertThat(readPosition(copy.resolve("intact"), mark)).isEqualTo(1234);
        mark[5] ^= 1;
        assertThat(readPosition(copy.resolve("corrupt"), mark)).isZero();
    }

    private static long readPosition(Path directory, byte[] mark) throws IOException {
        Files.write(Files.createDirectory(directory).resolve("mark"), mark);
        FileMetadataStore reopened = new FileMetadataStore(directory, DiskFaultHook.NONE);
        try {
            return reopened.readSyncedWalPosition();
        } finally {
            reopened.close();
        }
    }

    @Test
    void valueContainsNothingOfAnInterruptedWrite() throws IOException {
        Files.write(dir.resolve("value.new"), new byte[] {7, 7, 7});
        store.writeValue("value", new byte[] {1});
        assertThat(store.readValue("value")).containsExactly(1);
    }

    @Test
    void hardStateThatExceedsItsSlotDoesNotOverwriteTheOtherOne() {
        store.writeHardStateSlot(1, new byte[] {1});
        assertThatThrownBy(() -> store.writeHardStateSlot(0, new byte[FileMetadataStore.SLOT_BYTES]))
                .hasMessageContaining("has no space");
        assertThat(store.readHardStateSlot(1)).containsExactly(1);
    }

    /** A new file or a longer one would need blocks that a full disk does not have. */
    @Test
    @EnabledOnOs({OS.LINUX, OS.MAC})
    void D12_valuesAreWrittenToExistingFilesWhileTheDiskIsFull() throws IOException {
        store.writeValue("map", new byte[] {1, 1});
        store.close();
        store = new FileMetadataStore(dir, new DiskFaultHook() {
            @Override
            public void beforeIo(String operation) {}

            @Override
            public long reportedFreeBytes(long actualBytes) {
                return 0;
            }
        });
        for (int round = 0; round < 20; round++) {
            assertWrittenWithoutNewBlocks("map", new byte[] {(byte) round});
        }
        assertWrittenWithoutNewBlocks("map", new byte[10_000]);
        assertWrittenWithoutNewBlocks("data-version", new byte[] {13});
    }

    private void assertWrittenWithoutNewBlocks(String name, byte[] content) throws IOException {
        Map<Object, Long> sizesByFileKey = new HashMap<>();
        try (Stream<Path> files = Files.list(dir)) {
            for (Path file : files.toList()) {
                sizesByFileKey.put(readFileKey(file), Files.size(file));
            }
        }
        store.writeValue(name, content);
        assertThat(store.readValue(name)).isEqualTo(content);
        assertThat(sizesByFileKey.get(readFileKey(dir.resolve(name)))).isGreaterThanOrEqualTo(content.length);
    }

    private static Object readFileKey(Path file) throws IOException {
        return Files.readAttributes(file, BasicFileAttributes.class).fileKey();
    }
}
