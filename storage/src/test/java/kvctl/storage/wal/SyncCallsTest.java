package kvctl.storage.wal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.SyncFailedException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import kvctl.storage.common.DiskFaultHook;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Checks that syncs reach the operating system. The simulated power cuts see only the labels of the fault hook. */
final class SyncCallsTest {
    private static final int O_DSYNC = 0x1000;
    private static final int SEGMENT_BYTES = 4096;

    @TempDir
    Path dir;

    private FileMetadataStore store;

    @Test
    @EnabledOnOs(OS.LINUX)
    void kernelSyncsEachWriteToALogSegment() throws IOException {
        FileWalSegments segments = new FileWalSegments(dir, SEGMENT_BYTES, DiskFaultHook.NONE);
        try {
            Path segment = dir.resolve(Integer.toString(segments.addFile())).toRealPath();
            assertThat(readOpenFlags(segment)).singleElement().matches(flags -> (flags & O_DSYNC) != 0);
        } finally {
            segments.close();
        }
    }

    private static List<Integer> readOpenFlags(Path file) throws IOException {
        List<Integer> flags = new ArrayList<>();
        try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(Path.of("/proc/self/fd"))) {
            for (Path descriptor : descriptors) {
                try {
                    if (Files.readSymbolicLink(descriptor).equals(file)) {
                        Files.readAllLines(Path.of("/proc/self/fdinfo").resolve(descriptor.getFileName())).stream()
                                .filter(line -> line.startsWith("flags:"))
                                .forEach(line -> flags.add(Integer.parseInt(line.replaceAll("\\D", ""), 8)));
                    }
                } catch (NoSuchFileException e) {
                    // Another thread has closed this descriptor.
                }
            }
        }
        return flags;
    }

    /** Closes the file after the write, which only a real sync notices. */
    @Test
    void hardStateIsNotSavedIfItsSyncFails() throws IOException {
        store = new FileMetadataStore(dir, operation -> {
            if (operation.equals("syncPromises")) {
                store.close();
            }
        });
        assertThatThrownBy(() -> store.writeHardStateSlot(0, new byte[1]))
                .hasCauseInstanceOf(SyncFailedException.class);
    }

    @Test
    @Tag("ci")
    @EnabledOnOs(OS.LINUX)
    void eachFileIsSyncedBeforeItsRenameAndTheDirectoryAfterIt() throws Exception {
        Path data = Files.createDirectory(dir.resolve("data")).toRealPath();
        Path trace = dir.resolve("trace");
        Process process = new ProcessBuilder(
                        "strace",
                        "-fyo",
                        trace.toString(),
                        "-e",
                        "trace=/^(write|[fm]sync|rename|unlink)",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        SyncCallsTest.class.getName(),
                        data.toString())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        List<String> calls = Pattern.compile("(write|fsync|rename|unlink)\\w*\\(.*?"
                        + Pattern.quote(data.getParent() + "/") + "(?:data/)?([\\w.]+)")
                .matcher(Files.readString(trace))
                .results()
                .map(call -> call.group(1) + " " + call.group(2))
                .toList();
        assertThat(String.join(", ", calls))
                .isEqualTo("fsync data, fsync promises, fsync data, " + "write reserve, ".repeat(6)
                        + "write promises, fsync promises, "
                        + "write value.new, fsync value.new, rename value.new, fsync data, "
                        + "write 0.new, fsync 0.new, rename 0.new, fsync data, unlink 0, fsync data");
        assertThat(Files.readString(trace))
                .as("the sync of the memory-mapped durability mark")
                .containsPattern("msync\\(.*, 16, MS_SYNC");
    }

    /** Performs the operations that are traced. */
    public static void main(String[] args) throws IOException {
        FileMetadataStore metadata = new FileMetadataStore(Path.of(args[0]), DiskFaultHook.NONE);
        metadata.writeHardStateSlot(0, new byte[1]);
        metadata.writeValue("value", new byte[1]);
        metadata.syncDurabilityMark();
        FileWalSegments segments = new FileWalSegments(Path.of(args[0]), SEGMENT_BYTES, DiskFaultHook.NONE);
        segments.addFile();
        segments.deleteAllFiles();
    }
}
