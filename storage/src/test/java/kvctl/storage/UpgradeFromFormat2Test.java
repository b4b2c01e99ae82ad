package kvctl.storage;

import static kvctl.storage.StorageContract.bytes;
import static kvctl.storage.StorageContract.decodeUtf8;
import static kvctl.storage.StorageContract.describeLog;
import static kvctl.storage.StorageContract.entries;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import jetbrains.exodus.log.LogUtil;
import kvctl.raft.HardState;
import kvctl.raft.RaftStore.LogStart;
import kvctl.raft.RaftStore.RestoredState;
import kvctl.storage.xodus.XodusLogFiles;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the upgrade of format 2 data directories. {@code cleaned.zip} was written by the last release with that format,
 * which was killed after the cleaner had deleted the first files. {@code mark.stale}, next to the data directory, is
 * the durability mark of the first save, which a power failure could leave behind.
 */
class UpgradeFromFormat2Test extends DiskFixture {
    private static final int ROWS = 1_000;
    private static final int LAST = 104;

    private void unzipDataDirectory(String name) throws IOException {
        try (InputStream in = UpgradeFromFormat2Test.class.getResourceAsStream("/format2/" + name);
                ZipInputStream zip = new ZipInputStream(in)) {
            for (ZipEntry each = zip.getNextEntry(); each != null; each = zip.getNextEntry()) {
                Path to = temp.resolve(each.getName());
                if (each.isDirectory()) {
                    Files.createDirectories(to);
                } else {
                    Files.createDirectories(to.getParent());
                    Files.copy(zip, to);
                }
            }
        }
    }

    private void assertDataIsIntact(Path dataDir) {
        Storage storage = openStorage(dataDir);
        RestoredState first = storage.loadRaftState(1);
        assertThat(first.recovering()).isFalse();
        assertThat(first.logStart()).isEqualTo(new LogStart(LAST - 1, 1));
        assertThat(describeLog(first)).isEqualTo(describeLog(entries(LAST, LAST, 1)));
        assertThat(storage.groupTables(1).lastApplied()).isEqualTo(LAST - 1);
        int[] rows = {0};
        storage.groupTables(1).table("rows").scan(bytes("key"), (key, value) -> {
            rows[0] += decodeUtf8(key).startsWith("key") && value.length == 2_000 ? 1 : 0;
            return true;
        });
        assertThat(rows[0]).isEqualTo(ROWS);
        RestoredState second = storage.loadRaftState(2);
        assertThat(second.hardState()).isEqualTo(new HardState(7, 3));
        assertThat(describeLog(second)).isEqualTo(describeLog(entries(1, 3, 7)));
        assertThat(decodeUtf8(storage.groupTables(2).table("rows").get(bytes("city"))))
                .isEqualTo("Delhi");
        storage.close();
    }

    @Test
    void upgradePreservesAllDataAcrossRestarts() throws IOException {
        unzipDataDirectory("cleaned.zip");
        assertDataIsIntact(dir);
        assertDataIsIntact(dir);
    }

    @Test
    void D10_staleSyncedPositionFileCausesNoDataLoss() throws IOException {
        unzipDataDirectory("cleaned.zip");
        Files.move(temp.resolve("mark.stale"), dir.resolve("mark"), StandardCopyOption.REPLACE_EXISTING);
        assertDataIsIntact(dir);
    }

    @Test
    void D10_missingSyncedPositionFileCausesNoDataLoss() throws IOException {
        unzipDataDirectory("cleaned.zip");
        Files.delete(dir.resolve("mark"));
        assertDataIsIntact(dir);
    }

    @Test
    void D10_tornSyncedPositionFileCausesNoDataLoss() throws IOException {
        unzipDataDirectory("cleaned.zip");
        flipBit(dir.resolve("mark"), 3);
        assertDataIsIntact(dir);
    }

    /** A power failure can leave only zeros in a file that was created but never synced. */
    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 9, 4_096, 70_000})
    void D10_zeroFilledLastFileIsDropped(int length) throws IOException {
        unzipDataDirectory("cleaned.zip");
        Path last = lastXodusFile(dir);
        long next = LogUtil.getAddress(last.getFileName().toString()) + XodusLogFiles.FILE_BYTES;
        padToFullSize(last);
        Path newest = last.resolveSibling(LogUtil.getLogFilename(next));
        Files.write(newest, new byte[length]);
        assertDataIsIntact(dir);
    }

    /** Pads a log file to its full size with Xodus null records, as Xodus does before it starts the next file. */
    private static void padToFullSize(Path file) throws IOException {
        byte[] padding = new byte[(int) (XodusLogFiles.FILE_BYTES - Files.size(file))];
        Arrays.fill(padding, (byte) 0x80);
        Files.write(file, padding, StandardOpenOption.APPEND);
    }
}
