package kvctl.cli.ui.lesson;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BiFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.client.RequestId;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * The variables of a lesson, such as the leader's name. Most are bound when the lesson starts. The header of
 * {@code lessons.txt} lists them all.
 */
final class LessonVariables {
    static final String KEY = "lesson";

    private static final int LEAST = 3;
    private static final Pattern NAME = Pattern.compile("\\{(\\w+)}");
    private static final List<String> NUMBERS = List.of("two", "three", "four", "five", "six", "seven");

    /** The list variables that expand to a single comma-separated argument in a command. */
    private static final Set<String> SIDES = Set.of("half", "rest", "minority");

    private final LessonCluster cluster;
    private final LessonFixture stage;
    private final ShardMap.Group group;
    private final Map<String, List<String>> names = new HashMap<>();

    /**
     * Binds the lesson variables from the current state of the cluster.
     *
     * @throws UserException if the group that stores the lesson key is too small or has no leader
     */
    LessonVariables(LessonCluster cluster, LessonFixture stage) {
        this.cluster = cluster;
        this.stage = stage;
        ShardMap map = cluster.map();
        int shard = Shards.forKey(Bytes.of(KEY), map.shardGroups().length);
        group = map.group(map.shardGroups()[shard]);
        String leader = group == null || group.nodeIds().size() < LEAST ? null : leader();
        if (leader == null) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "Lessons need a group of at least three nodes with a leader.",
                    "kvctl cluster up");
        }
        cluster.requireRelease(group.nodeIds());
        List<String> followers = group.nodeIds().stream()
                .map(map::nodeName)
                .filter(node -> !node.equals(leader))
                .toList();
        cast(leader, followers);
        name("shard", Integer.toString(shard));
        name("group", group.name());
        name("lock", "{" + KEY + "}:lock");
        name(
                "id",
                new RequestId(
                                System.currentTimeMillis(),
                                ThreadLocalRandom.current().nextLong(),
                                1)
                        .toString());
        map.dataGroups().stream()
                .filter(each -> each.groupId() != group.groupId())
                .findFirst()
                .ifPresent(each -> name("other", each.name()));
    }

    private void cast(String leader, List<String> followers) {
        int size = followers.size() + 1;
        int half = size / 2;
        List<String> minority = new ArrayList<>(followers.subList(0, size - group.majority() - 1));
        minority.add(0, leader);
        name("leader", leader);
        name("one", followers.get(0));
        name("two", followers.get(half));
        name("size", word(size));
        name("majority", word(group.majority()));
        names.put("followers", followers);
        names.put("half", followers.subList(0, half));
        names.put("rest", followers.subList(half, followers.size()));
        names.put("spare", followers.subList(1, followers.size()));
        names.put("minority", minority);
    }

    /** Sets the value of a lesson variable. */
    void name(String name, String value) {
        names.put(name, List.of(value));
    }

    private static String word(int number) {
        return number - 2 < NUMBERS.size() ? NUMBERS.get(number - 2) : Integer.toString(number);
    }

    int groupId() {
        return group.groupId();
    }

    /** Expands the variables in text meant for people, formatting lists like "n1, n2 and n3". */
    String inSentence(String text) {
        return replace(
                text,
                (name, values) -> values.size() < 2
                        ? String.join("", values)
                        : String.join(", ", values.subList(0, values.size() - 1)) + " and "
                                + values.get(values.size() - 1));
    }

    /** Expands the variables in a command or assertion, joining lists with spaces or commas. */
    String inCommand(String text) {
        return replace(text, (name, values) -> String.join(SIDES.contains(name) ? "," : " ", values));
    }

    private String replace(String text, BiFunction<String, List<String>, String> joined) {
        StringBuilder named = new StringBuilder();
        int end = 0;
        for (Matcher name = NAME.matcher(text); name.find(); end = name.end()) {
            named.append(text, end, name.start()).append(joined.apply(name.group(1), values(name.group(1))));
        }
        return named.append(text, end, text.length()).toString();
    }

    private List<String> values(String name) {
        return switch (name) {
            case "now" -> List.of(Objects.requireNonNullElse(leader(), "nobody"));
            case "faults" -> stage.faults();
            default -> names.get(name);
        };
    }

    /** Waits until the group has a leader and returns its name, or null if none is elected in time. */
    private String leader() {
        String[] found = new String[1];
        cluster.await(() -> {
            ClusterSnapshot now = cluster.look();
            int leaderId = now.leader(group.groupId());
            found[0] = leaderId == 0 ? null : now.map().nodeName(leaderId);
            return leaderId != 0 || now.quorum(group).rolesUnknown();
        });
        return found[0];
    }
}
