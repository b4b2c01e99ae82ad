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
record BackupSummary(long maxVersion, long keys, Map<Integer, Long> lastStartByShard) {
    /**
     * Reads the whole backup file, verifies all checksums and returns its summary.
     *
     * @param fileName the name to use in error messages
     * @throws UserException if the file is corrupt or truncated; the message gives the position
     */
    static BackupSummary verifyAndSummarize(Path file, String fileName) throws IOException {
        Map<Integer, Long> lastStartByShard = new HashMap<>();
        Map<Integer, Long> keys = new HashMap<>();
        long maxVersion = 0;
        int shard = -1;
        try (BackupReader in = new BackupReader(Files.newInputStream(file), fileName)) {
            for (BackupBlock block = in.next(); block != null; block = in.next()) {
                if (block instanceof BackupBlock.ShardStart next) {
                    shard = next.id();
                    maxVersion = Math.max(maxVersion, next.version());
                    lastStartByShard.put(shard, in.blocksRead());
                    keys.put(shard, 0L);
                } else if (block instanceof BackupBlock.Rows rows) {
                    keys.merge(shard, (long) rows.rows().size(), Long::sum);
                }
            }
        }
        return new BackupSummary(
                maxVersion, keys.values().stream().mapToLong(each -> each).sum(), lastStartByShard);
    }

    /**
     * Reads the backup file again and passes its rows to the consumer, skipping those from failed attempts to back up a
     * shard.
     */
    void forEachRow(Path file, String fileName, Consumer<Response.Row> consumer) throws IOException {
        boolean isLastAttempt = false;
        try (BackupReader in = new BackupReader(Files.newInputStream(file), fileName)) {
            for (BackupBlock block = in.next(); block != null; block = in.next()) {
                if (block instanceof BackupBlock.ShardStart next) {
                    isLastAttempt = lastStartByShard.get(next.id()) == in.blocksRead();
                } else if (block instanceof BackupBlock.Rows rows && isLastAttempt) {
                    rows.rows().forEach(consumer);
                }
            }
        }
    }
}
