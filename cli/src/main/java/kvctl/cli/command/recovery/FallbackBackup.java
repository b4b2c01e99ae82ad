package kvctl.cli.command.recovery;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import kvctl.cli.command.backup.BackupBlock;
import kvctl.cli.command.backup.BackupSummary;
import kvctl.cli.command.backup.BackupWriter;
import kvctl.cli.core.shell.Shell;
import kvctl.text.UserException;

/** An earlier backup that supplies the shards of which it has a newer copy than the nodes. */
record FallbackBackup(Path file, BackupSummary summary) {
    /** Reads and verifies the whole file. Fails for a partial backup, unless the user has accepted one. */
    static FallbackBackup read(Shell shell, Path file, boolean allowsPartial) throws IOException {
        if (Files.exists(file) && !Files.isRegularFile(file)) {
            throw UserException.usage(file + " is not a regular file, but --backup reads it twice.", null);
        }
        BackupSummary summary =
                shell.cancellation().callCancellably(() -> BackupSummary.verifyAndSummarize(file, file.toString()));
        if (!allowsPartial) {
            summary.requireComplete(file.toString(), "nothing was changed; give a complete backup, or add --partial");
        }
        return new FallbackBackup(file, summary);
    }

    /**
     * Appends the shards that are missing from {@code out}, and those that may be incomplete there and have a higher
     * version here. The versions of another cluster, even of one with the same name, are not comparable, so
     * its backup supplies only missing shards.
     */
    void supplyShards(Shell shell, BackupWriter out) throws IOException {
        BackupSummary saved = out.summary();
        if (summary.header().shards() != saved.header().shards()) {
            throw UserException.usage(
                    file + " has " + summary.header().shards() + " shards, but the cluster has "
                            + saved.header().shards() + ".",
                    "leave out --backup, and add its keys afterwards with 'restore --missing'");
        }
        long lifetimeId = saved.header().lifetimeId();
        boolean isSameCluster =
                lifetimeId != 0 && lifetimeId == summary.header().lifetimeId();
        Set<Integer> shards = new TreeSet<>(saved.missingShards());
        if (isSameCluster) {
            shards.addAll(saved.incompleteShards());
        }
        shards.removeIf(shard -> summary.version(shard) <= saved.version(shard));
        String source = file + ", a backup of '" + summary.header().cluster() + "' taken at " + summary.formatTime();
        summary.forEachBlock(file, file.toString(), shards::contains, block -> {
            shell.cancellation().throwIfCancelled();
            out.write(block);
            if (block instanceof BackupBlock.ShardStart start) {
                out.write(new BackupBlock.IncompleteShard(start.id(), source));
            }
        });
        if (!isSameCluster && !saved.isComplete()) {
            shell.output()
                    .printWarning(
                            file + " may be from an earlier cluster, so it supplies only shards that no node has.");
        } else if (shards.isEmpty()) {
            shell.output().printInfo(file + " is not used, because the nodes' copies are at least as new.");
        }
    }
}
