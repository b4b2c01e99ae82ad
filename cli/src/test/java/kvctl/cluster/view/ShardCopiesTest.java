package kvctl.cluster.view;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the choice among the copies of one shard in a cluster of three groups. */
final class ShardCopiesTest {
    private static final ShardMap MAP = Topology.defaults("lab", 3, 3, 7101).shardMap();

    /**
     * Each replica is written as its group, its last term and index, and the shard's state and configuration number. A
     * star marks a replica that has all writes of its group. The replicas are on the nodes 1, 2 and so on.
     */
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            a later term beats a longer log     | 1 2 9 serving 1, 1 3 5 serving 1                     | 2 | false
            an uncommitted step is ignored      | 1 2 9 copying 2, 1 3 8 serving 1 *                   | 2 | true
            an older replica has not dropped it | 1 2 9 gone 2 *, 1 2 5 copying 2                      | 2 | false
            a serving target beats its source   | 1 2 9 frozen 2 *, 2 2 1 serving 2                    | 2 | false
            a receiving target has no copy      | 1 2 9 frozen 2 *, 2 2 1 receiving 2 *                | 1 | true
            a lagging target may have served    | 1 2 9 frozen 2 *, 2 2 1 receiving 2                  | 1 | false
            a lost group may have served        | 1 2 9 frozen 2 *, 2 2 1 gone 3 *                     | 1 | false
            no group is lost                    | 1 2 9 frozen 2 *, 2 2 1 gone 0 *, 3 1 1 gone 0 *     | 1 | true
            the served copy is corrupt          | 1 2 9 frozen 2 *, 2 2 1 unreadable 2 *, 3 1 1 gone 0 * | 1 | false
            the source of a cancelled move wins | 1 2 9 serving 2 *, 2 2 1 serving 2                   | 1 | true
            the order of groups does not matter | 2 2 9 serving 2 *, 1 2 1 serving 2                   | 1 | true
            a later migration wins              | 1 2 9 serving 1, 2 2 1 frozen 3                      | 2 | false
            """)
    void newestCopyIsChosen(String name, String replicas, int nodeId, boolean hasAllWrites) {
        List<ShardCopies.Replica> parsed = new ArrayList<>();
        for (String replica : replicas.split(", ", -1)) {
            String[] words = replica.split(" ", -1);
            int groupId = Integer.parseInt(words[0]);
            ShardStatus shard =
                    new ShardStatus(0, groupId, words[3], Long.parseLong(words[4]), 0, 0, 0, 0, 0, 0, 0, "");
            parsed.add(new ShardCopies.Replica(
                    parsed.size() + 1,
                    groupId,
                    Long.parseLong(words[1]),
                    Long.parseLong(words[2]),
                    replica.endsWith("*"),
                    List.of(shard)));
        }

        ShardCopies.Copy copy = ShardCopies.findNewest(MAP, parsed).get(0);

        assertThat(copy.replica().nodeId()).isEqualTo(nodeId);
        assertThat(copy.hasAllWrites()).isEqualTo(hasAllWrites);
    }
}
