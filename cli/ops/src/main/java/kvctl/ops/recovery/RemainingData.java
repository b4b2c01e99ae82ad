package kvctl.ops.recovery;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import kvctl.cluster.view.ClusterState;
import kvctl.ops.OperationContext;
import kvctl.ops.backup.BackupSaver;
import kvctl.ops.backup.BackupSummary;
import kvctl.ops.backup.BackupWriter;
import kvctl.ops.output.ShardRanges;
import kvctl.protocol.ShardMap;
import kvctl.text.Words;
import org.jspecify.annotations.Nullable;

/** Writes the newest copy of each shard to a backup, from the disks or the running nodes, and from an earlier backup. */
public record RemainingData(
        OperationContext context, @Nullable FallbackBackup fallback, long leaderWaitMs) {
    /**
     * A backup that has been written.
     *
     * @param map the newest shard map of the old cluster
     * @param warnings the sentences that say what may be lost
     * @param partialShards the incomplete shards of which some keys are unreadable in every copy
     */
    public record Saved(BackupSummary summary, ShardMap map, List<String> warnings, List<Integer> partialShards) {}

    Saved saveFromDisks(SurvivingDisks disks, Path file) throws IOException {
        try (BackupWriter out = BackupWriter.forFile(file)) {
            disks.saveHeader(out);
            boolean isOwnBackup =
                    fallback != null && fallback.isFrom(out.summary().header());
            List<Integer> partialShards = disks.saveShards(out, isOwnBackup ? fallback : null);
            if (fallback != null && !isOwnBackup) {
                fallback.supplyShards(context, out);
            } else if (isOwnBackup && out.summary().isComplete()) {
                fallback.reportUnused(context);
            }
            return finish(out, disks.shardMap(), disks.warnings(), partialShards);
        }
    }

    Saved saveFromNodes(ClusterState view, Path file) throws IOException {
        List<Integer> responding = view.nodes().stream()
                .filter(ClusterState.Node::isUp)
                .map(node -> node.info().nodeId())
                .toList();
        try (BackupWriter out = BackupWriter.forFile(file)) {
            new BackupSaver(context, view, responding, true, leaderWaitMs).save(out);
            if (fallback != null) {
                fallback.supplyShards(context, out);
            }
            return finish(out, view.map(), List.of(), List.of());
        }
    }

    private Saved finish(BackupWriter out, ShardMap map, List<String> earlierWarnings, List<Integer> partialShards)
            throws IOException {
        out.finish();
        List<String> warnings = new ArrayList<>(earlierWarnings);
        warnings.addAll(out.summary().warnings());
        if (!partialShards.isEmpty()) {
            warnings.add("Some keys of " + ShardRanges.describe(partialShards) + " may be missing: no copy is whole.");
        }
        return new Saved(out.summary(), map, warnings, partialShards);
    }

    /** Returns the text that says how much was found, and how to get more. */
    String describeTotal(BackupSummary summary) {
        String total = "Found " + Words.formatLargeCount(summary.keys(), "key");
        if (summary.isComplete()) {
            return total + ", with every acknowledged write.";
        }
        return total + (fallback == null ? ". With --backup FILE, a backup supplies missing or older shards." : ".");
    }
}
