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
 * Summarizes a backup file that has been verified completely.
 *
 * @param maxVersion the highest version of any shard
 * @param lastStartByShard for each shard, the block number of its last start block; a shard has several if its backup
 *     was retried
 */
record BackupSummary(long version, long keys, Map<Integer, Long> begins) {
    /**
     * Reads the whole backup file, verifies all checksums and returns its summary.
     *
     * @param fileName the name to use in error messages
     * @throws UserException if the file is corrupt or truncated; the message gives the position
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

    /**
     * Reads the backup file again and passes its rows to the consumer, skipping those from failed attempts to back up a
     * shard.
     */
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
