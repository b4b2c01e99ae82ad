package kvctl.cli.command.backup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import kvctl.protocol.Response;
import kvctl.text.UserException;

/**
 * What is in a backup that was checked to its end.
 *
 * @param version the highest of all shards
 * @param begins number of the part with which each shard begins for the last time
 */
record BackupSummary(long version, long keys, Map<Integer, Long> begins) {
    /**
     * Reads all of it.
     *
     * @param name of the file, for messages
     * @throws UserException naming the place, if it is damaged or cut off there
     */
    static BackupSummary check(Path file, String name) throws IOException {
        Map<Integer, Long> begins = new HashMap<>();
        Map<Integer, Long> keys = new HashMap<>();
        long version = 0;
        int shard = -1;
        try (BackupReader in = new BackupReader(Files.newInputStream(file), name)) {
            for (BackupBlock part = in.next(); part != null; part = in.next()) {
                if (part instanceof BackupBlock.Shard next) {
                    shard = next.id();
                    version = Math.max(version, next.version());
                    begins.put(shard, in.parts());
                    keys.put(shard, 0L);
                } else if (part instanceof BackupBlock.Rows rows) {
                    keys.merge(shard, (long) rows.rows().size(), Long::sum);
                }
            }
        }
        return new BackupSummary(
                version, keys.values().stream().mapToLong(each -> each).sum(), begins);
    }

    /** Hands out the rows that count. */
    void read(Path file, String name, Consumer<Response.Row> taker) throws IOException {
        boolean counts = false;
        try (BackupReader in = new BackupReader(Files.newInputStream(file), name)) {
            for (BackupBlock part = in.next(); part != null; part = in.next()) {
                if (part instanceof BackupBlock.Shard next) {
                    counts = begins.get(next.id()) == in.parts();
                } else if (part instanceof BackupBlock.Rows rows && counts) {
                    rows.rows().forEach(taker);
                }
            }
        }
    }
}
