package kvctl.cli.command.backup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import kvctl.protocol.Response;
import kvctl.text.UserException;
import kvctl.text.Words;

/**
 * Summarizes a backup file that has been verified completely.
 *
 * @param maxVersion the highest version of any shard
 * @param lastStartByShard for each shard, the block number of its last start block; a shard has several if its backup
 *     was retried
 * @param missingShards the shards that a partial backup has left out
 */
record BackupSummary(long maxVersion, long keys, Map<Integer, Long> lastStartByShard, List<Integer> missingShards) {
    /**
     * Reads the whole backup file, verifies all checksums and returns its summary.
     *
     * @param fileName the name to use in error messages
     * @throws UserException if the file is corrupt or truncated; the message gives the position
     */
    static BackupSummary verifyAndSummarize(Path file, String fileName) throws IOException {
        Map<Integer, Long> lastStartByShard = new HashMap<>();
        Map<Integer, Long> keys = new HashMap<>();
        List<Integer> missingShards = new ArrayList<>();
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
                } else if (block instanceof BackupBlock.MissingShard missing) {
                    missingShards.add(missing.id());
                    lastStartByShard.put(missing.id(), in.blocksRead());
                    keys.remove(missing.id());
                }
            }
        }
        return new BackupSummary(
                maxVersion, keys.values().stream().mapToLong(each -> each).sum(), lastStartByShard, missingShards);
    }

    /** Returns the warning that both {@code backup} and {@code restore} print for a partial backup. */
    static String describeMissingShards(List<Integer> shards) {
        return "The backup is partial: it is missing all keys of " + Words.pluralize(shards.size(), "shard") + " "
                + shards.stream().map(String::valueOf).collect(Collectors.joining(", ")) + ", which could not be read.";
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
