package kvctl.e2e.backup;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;
import kvctl.e2e.backup.DiskLossPlan.Fate;
import kvctl.e2e.backup.WriteHistory.Append;
import kvctl.e2e.backup.WriteHistory.RepeatedId;
import kvctl.e2e.backup.WriteHistory.Write;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Judges the result of a recovery by the acknowledged writes, and by the bytes that were left on the disks. */
record RecoveryOracle(DiskLossPlan plan, RecordedCluster recorded, DamagedDisks disks) {
    /**
     * What a recovery has produced.
     *
     * @param reported the shards that it calls incomplete or missing
     * @param messages its standard error
     */
    record Outcome(Map<String, String> values, Set<Integer> reported, String messages) {}

    /** Checks the recovered keys, and what the command says about them. */
    void checkKeys(Outcome outcome) {
        List<String> faults = new ArrayList<>();
        outcome.values().forEach((key, value) -> {
            if (value.equals(RepeatedId.REFUSED_VALUE)) {
                if (!mayTakeRepetitionForFirstAttempt(key, outcome)) {
                    faults.add("a refused write was applied to " + key);
                }
            } else if (!recorded.history.writes().contains(new Write(key, value)) && !value.equals(Append.SUFFIX)) {
                faults.add("never written to this cluster: " + key + " is " + abbreviate(value));
            }
        });
        recorded.history.keys().stream()
                .filter(key -> !mayTakeRepetitionForFirstAttempt(key, outcome))
                .forEach(key -> checkKey(key, outcome, faults));
        for (Append append : recorded.history.appends()) {
            if (mustBeComplete(append.key(), outcome) && !outcome.values().containsKey(append.key())) {
                faults.add("should be complete, but " + append.key() + " is absent");
            }
        }
        for (int shard : outcome.reported()) {
            if (plan.workload().findGroups(shard).stream().allMatch(this::keepsEveryCommit)) {
                faults.add("false alarm for shard " + shard);
            }
        }
        requireNone(faults, outcome);
    }

    /** Checks that the command, before it asks for confirmation, names the disks that it cannot use. */
    void checkWarnings(Outcome outcome) {
        List<String> faults = plan.workload().nodes().stream()
                .filter(node -> mustBeNamed(node) && !outcome.messages().contains(node))
                .map(node -> "not a word about the disk of " + node)
                .toList();
        requireNone(faults, outcome);
    }

    private void checkKey(String key, Outcome outcome, List<String> faults) {
        List<Write> writes = recorded.history.writes();
        String value = outcome.values().get(key);
        int recovered = writes.lastIndexOf(new Write(key, value));
        int last = IntStream.range(0, writes.size())
                .filter(write -> writes.get(write).key().equals(key))
                .max()
                .orElseThrow();
        DamagedDisks.Intact intact = disks.findNewestIntact(key);
        if (recovered < intact.write()) {
            faults.add("intact, but not recovered: %s is %s, and write %d is in %s"
                    .formatted(key, abbreviate(value), intact.write(), intact.place()));
        }
        if (mustBeComplete(key, outcome)
                && !Objects.equals(value, writes.get(last).value())) {
            faults.add("should be complete, but %s is %s instead of write %d".formatted(key, abbreviate(value), last));
        }
    }

    private boolean mustBeComplete(String key, Outcome outcome) {
        int shard = WriteHistory.shardOf(key);
        return disks.areGapsFilled(shard)
                || (!outcome.reported().contains(shard)
                        && plan.workload().findGroups(shard).stream().noneMatch(this::hasLeftNoTrace));
    }

    /** Returns whether a key has a write with a repeated request id, of whose first use no log has the entry. */
    private boolean mayTakeRepetitionForFirstAttempt(String key, Outcome outcome) {
        return !mustBeComplete(key, outcome)
                && recorded.history.repeatedIds().stream()
                        .anyMatch(repeated -> repeated.keys().contains(key) && !disks.isLogged(repeated.write()));
    }

    /**
     * Returns whether a stale disk makes a group look like one that stopped earlier and still has every commit. No
     * program can tell the two apart.
     */
    private boolean hasLeftNoTrace(String group) {
        List<String> members = plan.workload().members().get(group);
        List<String> remaining = members.stream()
                .filter(node -> !plan.fates().get(node).losesData())
                .toList();
        List<String> unnoticed =
                remaining.stream().filter(this::isStaleWithoutEvidence).toList();
        boolean hasLaterLog = remaining.stream()
                .anyMatch(node -> plan.fates().get(node) != Fate.STALE
                        && !node.equals(plan.workload().laggard())
                        && !plan.isDamaged(node, FileDamage.JOURNAL));
        return members.size() - remaining.size() <= members.size() / 2 && !unnoticed.isEmpty() && !hasLaterLog;
    }

    /** The lock file of a disk from an earlier process differs from the record next to the data directory. */
    private boolean isStaleWithoutEvidence(String node) {
        return plan.fates().get(node) == Fate.STALE
                && (!plan.workload().isRestarted()
                        || plan.isDamaged(node, "data/lock")
                        || plan.isDamaged(node, "origin.disk"));
    }

    /** Returns whether an unharmed disk must have taken part in each of the group's commits. */
    private boolean keepsEveryCommit(String group) {
        List<String> members = plan.workload().members().get(group);
        return members.stream().filter(node -> !plan.isUnharmed(node)).count() <= members.size() / 2;
    }

    private boolean mustBeNamed(String node) {
        return plan.fates().get(node) == Fate.FOREIGN
                || plan.damage().stream()
                        .anyMatch(each -> each.node().equals(node)
                                && each.type() == FileDamage.Type.UNREADABLE
                                && each.fileKind().equals(FileDamage.TABLES));
    }

    /** Retries writes on the new cluster, and checks that each has taken effect once. */
    void checkRetries(Outcome outcome) {
        List<String> faults = new ArrayList<>();
        for (Append append : recorded.history.appends()) {
            if (!mayBePieces(append.key(), outcome)) {
                append.send(recorded.client());
                String value = recorded.client().get(append.key());
                if (!Append.SUFFIX.equals(value)) {
                    faults.add("retry not applied exactly once: " + append + " gives " + value);
                }
            }
        }
        for (RepeatedId repeated : recorded.history.repeatedIds()) {
            Write first = recorded.history.writes().get(repeated.write());
            if (!mayBePieces(first.key(), outcome) && disks.isLogged(repeated.write())) {
                repeated.send(recorded.client(), first.value());
                if (!Objects.equals(
                        recorded.client().get(first.key()), outcome.values().get(first.key()))) {
                    faults.add("retry applied again: " + repeated);
                }
            }
        }
        requireNone(faults, outcome);
    }

    /** Returns whether a key may come from another copy than the record of its requests. Its shard is then reported. */
    private boolean mayBePieces(String key, Outcome outcome) {
        int shard = WriteHistory.shardOf(key);
        return outcome.reported().contains(shard)
                && (plan.workload().isMoving(shard)
                        || plan.damage().stream()
                                .anyMatch(each -> each.fileKind().equals(FileDamage.TABLES)));
    }

    /** Checks the new cluster's placement. Every node knows the owners of the shards, and the controller the weights. */
    void checkPlacement(JsonNode placement, Outcome outcome) {
        List<String> faults = new ArrayList<>();
        Workload workload = plan.workload();
        if (workload.nodes().stream().anyMatch(plan::isUnharmed)) {
            for (int shard = 0; shard < Workload.SHARDS; shard++) {
                String owner = findOwner(placement, shard);
                if (!workload.findGroups(shard).contains(owner)) {
                    faults.add("placement not kept: shard " + shard + " is in " + owner);
                }
            }
        }
        List<String> controllers = workload.members().get("controller");
        if (controllers.stream().anyMatch(node -> plan.isUnharmed(node) && !node.equals(workload.laggard()))
                && !placement.equals(recorded.placement())) {
            faults.add("placement not kept: " + placement + " instead of " + recorded.placement());
        }
        requireNone(faults, outcome);
    }

    private static String findOwner(JsonNode placement, int shard) {
        return placement
                .valueStream()
                .filter(row -> parseRanges(row.get("shards")).contains(shard))
                .map(row -> row.get("group").asString())
                .findFirst()
                .orElse("no group");
    }

    /** Returns the shards in a list such as {@code ["0-2", "5"]}. */
    static List<Integer> parseRanges(JsonNode ranges) {
        return ranges.valueStream()
                .map(range -> range.asString().split("-", -1))
                .flatMapToInt(ends ->
                        IntStream.rangeClosed(Integer.parseInt(ends[0]), Integer.parseInt(ends[ends.length - 1])))
                .boxed()
                .toList();
    }

    private void requireNone(List<String> faults, Outcome outcome) {
        assertThat(faults)
                .withFailMessage(() -> "%d faults: %s%n%s%n%s"
                        .formatted(faults.size(), faults.stream().limit(4).toList(), this, outcome.messages()))
                .isEmpty();
    }

    private static String abbreviate(@Nullable String value) {
        return value == null ? "absent" : value.substring(0, Math.min(value.length(), 12));
    }

    @Override
    public String toString() {
        return "seed %d: %s %s, backup: %s, %s, %s"
                .formatted(plan.seed(), plan.fates(), disks, plan.hasBackup(), plan.rebuild(), plan.workload());
    }
}
