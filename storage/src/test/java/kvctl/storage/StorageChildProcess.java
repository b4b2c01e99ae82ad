package kvctl.storage;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import kvctl.raft.RaftStore.RaftStateUpdate;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.wal.RecordCodec;

/**
 * A child process that holds a storage open, for tests that need another process to lock a directory or to be killed.
 */
final class StorageChildProcess {
    private StorageChildProcess() {}

    /** Saves entries until the process is killed, and prints the index of each entry once it is durable. */
    public static void main(String[] args) {
        Thread parentWatcher = new Thread(StorageChildProcess::exitWithParent, "leash");
        parentWatcher.setDaemon(true);
        parentWatcher.start();
        Storage storage = Storage.open(Path.of(args[0]), StorageContract.DELHI_IDENTITY, StorageConfig.DEFAULT);
        System.out.println("ready");
        long last = storage.loadRaftState(1).entries().size();
        for (long index = last + 1; true; index++) {
            long applied = index;
            storage.save(List.of(new RaftStateUpdate(1, null, null, StorageContract.entries(index, index, 1), null)));
            System.out.println(index);
            storage.applyAtomically(() -> {
                storage.groupTables(1)
                        .table("rows")
                        .put(StorageContract.bytes("last"), RecordCodec.encodeLogIndexKey(applied));
                storage.groupTables(1).setLastApplied(applied, 1);
            });
        }
    }

    /** Exits when the parent process closes standard input, so that a killed test does not leave an orphan process. */
    private static void exitWithParent() {
        try {
            while (System.in.read() >= 0) {
                // The parent never sends anything; wait for end of input.
            }
        } catch (IOException e) {
            // An error also means that the parent has exited.
        }
        Runtime.getRuntime().halt(1);
    }

    /**
     * Starts the child process. Its output is redirected to a file, so that it can be read after the process is killed.
     */
    static Process start(Path dir, Path output) throws IOException {
        return jvmProcessBuilder(StorageChildProcess.class, "-Xmx64m", dir.toString())
                .redirectOutput(output.toFile())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
    }

    /** Returns a builder for a JVM that runs {@code main} on the class path of the tests and exits when it runs out of memory. */
    static ProcessBuilder jvmProcessBuilder(Class<?> main, String heapFlag, String... args) {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                heapFlag,
                "-XX:+ExitOnOutOfMemoryError",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                main.getName()));
        command.addAll(List.of(args));
        return new ProcessBuilder(command);
    }
}
