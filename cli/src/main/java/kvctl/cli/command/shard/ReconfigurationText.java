package kvctl.cli.command.shard;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import kvctl.cli.core.diagnosis.DiagnosisText;
import kvctl.cli.core.output.ShardRanges;
import kvctl.protocol.Configuration;
import kvctl.protocol.Configuration.Group;
import kvctl.protocol.Configuration.Move;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.text.Words;

/** Describes a join, a leave or a move for people: its effect, the resulting distribution, and how to undo it. */
public final class ReconfigurationText {
    private final Configuration before;
    private final Configuration after;
    private final ShardMap map;
    private final List<Move> moves;
    private final List<Group> joining;
    private final List<Group> leaving;

    /**
     * Creates the text of a change.
     *
     * @param map supplies the names of the nodes
     */
    public ReconfigurationText(Response.Reconfigured change, ShardMap map) {
        this.before = change.before();
        this.after = change.after();
        this.map = map;
        this.moves = before.movesTo(after);
        this.joining = groupsOnlyIn(after, before);
        this.leaving = groupsOnlyIn(before, after);
    }

    private static List<Group> groupsOnlyIn(Configuration configuration, Configuration other) {
        return configuration.groups().stream()
                .filter(group -> other.group(group.groupId()) == null)
                .toList();
    }

    /** Says what the change does, in one sentence for each group or shard that the user named. */
    public String effect() {
        List<String> sentences = new ArrayList<>();
        joining.forEach(group -> sentences.add(describeJoin(group)));
        leaving.forEach(group -> sentences.add(describeLeave(group)));
        if (sentences.isEmpty()) {
            moves.forEach(move -> sentences.add(describeMove(move)));
        }
        return sentences.isEmpty() ? "The shard is already there; nothing changed." : String.join(" ", sentences);
    }

    private String describeJoin(Group group) {
        long shards = ShardRanges.countOwnedBy(after.shardGroups(), group.groupId());
        return group.name() + " joins on " + DiagnosisText.list(nodeNames(group), "and") + ", and takes "
                + (shards == 0 ? "none" : "" + shards) + " of the "
                + Words.formatCount(after.shardGroups().length, "shard") + ".";
    }

    private String describeLeave(Group group) {
        List<Integer> targets = moves.stream()
                .filter(move -> move.fromGroupId() == group.groupId())
                .map(Move::toGroupId)
                .toList();
        List<String> names = after.groups().stream()
                .filter(target -> targets.contains(target.groupId()))
                .map(Group::name)
                .toList();
        return names.isEmpty()
                ? group.name() + " leaves, and has no shards to hand over."
                : group.name() + " leaves, and hands its " + Words.formatCount(targets.size(), "shard") + " to "
                        + DiagnosisText.list(names, "and") + ".";
    }

    private String describeMove(Move move) {
        Group source = before.group(move.fromGroupId());
        return "Shard " + move.shardId() + " moves" + (source == null ? "" : " from " + source.name()) + " to "
                + after.group(move.toGroupId()).name() + ".";
    }

    /** Says how many shards each group has after the change. */
    String distribution() {
        return after.groups().stream()
                .map(group -> group.name() + " " + ShardRanges.countOwnedBy(after.shardGroups(), group.groupId()))
                .collect(Collectors.joining(", ", "Shards now: ", "."));
    }

    /**
     * Returns the commands, without {@code kvctl}, that undo the change. There is one, except that groups of different
     * weights need a {@code join} each, and that the first group cannot leave again.
     */
    List<String> undoCommands() {
        if (before.groups().isEmpty()) {
            return List.of();
        } else if (!joining.isEmpty()) {
            return List.of("leave " + joining.stream().map(Group::name).collect(Collectors.joining(" ")));
        } else if (!leaving.isEmpty()) {
            return DiagnosisText.groupBy(leaving, Group::weight).values().stream()
                    .map(this::joinCommand)
                    .toList();
        }
        return moves.stream()
                .filter(move -> move.fromGroupId() != ShardMap.NO_GROUP)
                .map(move -> "move " + move.shardId() + " "
                        + before.group(move.fromGroupId()).name())
                .toList();
    }

    private String joinCommand(List<Group> groups) {
        int weight = groups.get(0).weight();
        return groups.stream()
                .map(group -> group.name() + " " + String.join(" ", nodeNames(group)))
                .collect(Collectors.joining(" ", "join ", weight == 1 ? "" : " --weight " + weight));
    }

    private List<String> nodeNames(Group group) {
        return group.nodeIds().stream().map(map::nodeName).toList();
    }
}
