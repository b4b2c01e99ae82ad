package kvctl.node.controller;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import kvctl.TestSet;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.HashRing;
import kvctl.protocol.Placement;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the properties of consistent hashing on the real controller, with random names, weights and sizes. */
@Tag("ci")
final class RingPlacementTest {
    private static final Placement RING = new Placement(Placement.DEFAULT_VNODES);

    static LongStream seeds() {
        return LongStream.rangeClosed(1, TestSet.IS_SOAK ? 40 : 8);
    }

    private static ControllerFixture randomController(Random random) {
        int shards = List.of(1, 7, 16, 100, 256).get(random.nextInt(5));
        int vnodes = List.of(1, 3, 16, 128).get(random.nextInt(4));
        return new ControllerFixture(shards, 1 + random.nextInt(3), new Placement(vnodes));
    }

    private static Change.NewGroup randomGroup(Random random) {
        return new Change.NewGroup("x" + random.nextLong(Long.MAX_VALUE), List.of(1), 1 + random.nextInt(3));
    }

    private static Change join(String name, int weight) {
        return new Change.Join(List.of(new Change.NewGroup(name, List.of(1), weight)));
    }

    private static Change leave(String name) {
        return new Change.Leave(List.of(name));
    }

    private static String pickGroup(Configuration configuration, Random random) {
        return configuration
                .groups()
                .get(random.nextInt(configuration.groups().size()))
                .name();
    }

    /** Moves a random shard to a random group, which usually pins it. */
    private static Configuration moveRandomShard(ControllerFixture fixture, Random random) {
        Configuration latest = fixture.controller().latestConfiguration();
        return fixture.applyAndMigrate(
                new Change.Move(random.nextInt(latest.shardGroups().length), pickGroup(latest, random)));
    }

    private static List<String> ownerNames(Configuration configuration) {
        return Arrays.stream(configuration.shardGroups())
                .mapToObj(id -> configuration.group(id).name())
                .toList();
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void joinMovesShardsOnlyToNewGroupAndLeavingAgainRestoresAssignment(long seed) {
        Random random = new Random(seed);
        ControllerFixture fixture = randomController(random);
        for (int round = 0; round < 5; round++) {
            Configuration before = moveRandomShard(fixture, random);
            Change.NewGroup group = randomGroup(random);
            Configuration after = fixture.applyAndMigrate(new Change.Join(List.of(group)));
            assertThat(before.movesTo(after))
                    .allMatch(move ->
                            move.toGroupId() == after.group(group.name()).groupId())
                    .noneMatch(move -> before.pinnedShards().contains(move.shardId()));
            assertThat(after.pinnedShards()).isEqualTo(before.pinnedShards());
            assertThat(fixture.applyAndMigrate(leave(group.name())).shardGroups())
                    .isEqualTo(before.shardGroups());
            fixture.applyAndMigrate(new Change.Join(List.of(group)));
        }
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void leaveMovesShardsOnlyFromLeavingGroup(long seed) {
        Random random = new Random(seed);
        ControllerFixture fixture = randomController(random);
        fixture.applyAndMigrate(new Change.Join(
                IntStream.range(0, 5).mapToObj(i -> randomGroup(random)).toList()));
        for (int round = 0; round < 5; round++) {
            Configuration before = moveRandomShard(fixture, random);
            String name = pickGroup(before, random);
            Configuration after = fixture.applyAndMigrate(leave(name));
            assertThat(before.movesTo(after))
                    .hasSize(Collections.frequency(ownerNames(before), name))
                    .allMatch(move -> move.fromGroupId() == before.group(name).groupId())
                    .noneMatch(move -> after.pinnedShards().contains(move.shardId()));
        }
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void assignmentDoesNotDependOnOrderOfJoins(long seed) {
        Random random = new Random(seed);
        List<Change.NewGroup> groups = new ArrayList<>(
                IntStream.range(0, 5).mapToObj(i -> randomGroup(random)).toList());
        List<String> expected = ownerNames(randomController(new Random(seed)).applyAndMigrate(new Change.Join(groups)));
        Collections.shuffle(groups, random);
        ControllerFixture fixture = randomController(new Random(seed));
        fixture.applyAndMigrate(join("temporary", 2));
        groups.forEach(group -> fixture.applyAndMigrate(new Change.Join(List.of(group))));
        assertThat(ownerNames(fixture.applyAndMigrate(leave("temporary")))).isEqualTo(expected);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void shareOfShardsFollowsWeight(long seed) {
        Change.NewGroup group = randomGroup(new Random(seed));
        Configuration after = new ControllerFixture(1024, 2, RING).applyAndMigrate(new Change.Join(List.of(group)));
        double fairShare = 1024.0 * group.weight() / (2 + group.weight());
        assertThat(Collections.frequency(ownerNames(after), group.name()) / fairShare)
                .isBetween(0.8, 1.2);
    }

    @Test
    void pinSurvivesRestartAndEndsWhenShardReturnsToItsRingOwner() {
        ControllerFixture fixture = new ControllerFixture(16, 2, RING);
        String owner = ownerNames(fixture.controller().latestConfiguration()).get(5);
        fixture.applyAndMigrate(new Change.Move(5, owner.equals("g1") ? "g2" : "g1"));
        fixture.restart();
        assertThat(fixture.controller().latestConfiguration().pinnedShards()).containsExactly(5);
        assertThat(fixture.controller().shardMap().placement()).isEqualTo(RING);
        assertThat(fixture.applyAndMigrate(new Change.Move(5, owner)).pinnedShards())
                .isEmpty();
    }

    @Test
    void groupWithoutShardsCanJoinAndLeave() {
        ControllerFixture fixture = new ControllerFixture(1, 2, new Placement(1));
        assertThat(ownerNames(fixture.applyAndMigrate(join("g3", 1)))).containsExactly("g2");
        assertThat(fixture.controller().shardMap().group("g3")).isNotNull();
        fixture.applyAndMigrate(leave("g3"));
        assertThat(fixture.controller().shardMap().group("g3")).isNull();
    }

    @Test
    void weightThatNeedsTooManyVirtualNodesIsRejected() {
        Response response = new ControllerFixture(16, 2, RING).applyChange(join("g3", Integer.MAX_VALUE));
        assertThat(((Response.Refused) response).message()).endsWith("must add up to at most 512.");
    }

    /** Stored clusters depend on these values. {@code printf 'g1#0' | sha256sum} prints the first position. */
    @Test
    void positionsAndAssignmentNeverChange() {
        HashRing.Member g1 = new HashRing.Member(1, "g1", 1);
        assertThat(new HashRing(1, List.of(g1)).virtualNodes())
                .containsExactly(new HashRing.VirtualNode(0xb6899992L, g1));
        List<String> owners =
                ownerNames(new ControllerFixture(256, 3, RING).controller().latestConfiguration());
        assertThat(List.of("g1", "g2", "g3"))
                .map(name -> Collections.frequency(owners, name))
                .containsExactly(85, 86, 85);
    }

    @Test
    void shardBelongsToFirstVirtualNodeAfterItsLastSlot() {
        HashRing ring = new ControllerFixture(1, 4, new Placement(8))
                .controller()
                .shardMap()
                .ring();
        List<HashRing.VirtualNode> nodes = ring.virtualNodes();
        int[] owners = ring.owners(100);
        for (int shard = 0; shard < owners.length; shard++) {
            int id = shard;
            HashRing.VirtualNode next = nodes.stream()
                    .filter(node -> Shards.forSlot(node.slot(), owners.length) > id)
                    .findFirst()
                    .orElse(nodes.get(0));
            assertThat(owners[shard]).isEqualTo(next.member().groupId());
        }
    }
}
