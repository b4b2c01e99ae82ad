package kvctl.node.kv;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import kvctl.node.kv.ShardState.Status;
import kvctl.node.kv.command.MigrationCommand;
import kvctl.node.kv.command.MigrationCommand.Op;
import kvctl.node.kv.command.ShardChunk;
import kvctl.protocol.Response;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Applies every migration command to a shard in every state, because a log can contain late and repeated commands. */
final class MigrationTransitionTest {
    private static final int SHARD = KvFixture.shardOf("{a}");
    private static final long NUMBER = 3;
    private static final Response OK = new Response.Ok();

    /** The commands that are accepted, and the resulting status. The others must be refused, and change nothing. */
    private static final Map<String, Status> ACCEPTED = Map.ofEntries(
            Map.entry("SERVING newer COPY", Status.COPYING),
            Map.entry("SERVING newer CANCEL", Status.SERVING),
            Map.entry("SERVING newer UNFREEZE", Status.SERVING),
            Map.entry("SERVING same CANCEL", Status.SERVING),
            Map.entry("SERVING same UNFREEZE", Status.SERVING),
            Map.entry("SERVING same INSTALL", Status.SERVING),
            Map.entry("COPYING same COPY", Status.COPYING),
            Map.entry("COPYING same FREEZE", Status.FROZEN),
            Map.entry("COPYING same CANCEL", Status.SERVING),
            Map.entry("COPYING same UNFREEZE", Status.SERVING),
            Map.entry("FROZEN same FREEZE", Status.FROZEN),
            Map.entry("FROZEN same UNFREEZE", Status.SERVING),
            Map.entry("FROZEN same DROP", Status.GONE),
            Map.entry("RECEIVING same DISCARD", Status.GONE),
            Map.entry("GONE same DROP", Status.GONE),
            Map.entry("GONE same DISCARD", Status.GONE),
            Map.entry("GONE newer INSTALL", Status.SERVING));

    private static final List<String> AGES = List.of("older", "same", "newer");

    private KvFixture group = new KvFixture();

    static List<Arguments> transitions() {
        List<Arguments> all = new ArrayList<>();
        for (Status status : Status.values()) {
            for (Op op : Op.values()) {
                AGES.forEach(age -> all.add(Arguments.of(status, age, op)));
            }
        }
        return all;
    }

    @ParameterizedTest
    @MethodSource("transitions")
    void commandAppliesOnlyToItsOwnStateAndConfiguration(Status status, String age, Op op) {
        enter(status);
        long number = NUMBER - 1 + AGES.indexOf(age);
        Status expected = ACCEPTED.get(status + " " + age + " " + op);

        Object response = apply(op, number);
        group.restart();

        assertThat(response.equals(OK)).isEqualTo(expected != null);
        assertThat(MigrationApplier.isUnfinishedDrop(response)).isFalse();
        assertThat(group.machine().shardState(SHARD).status()).isEqualTo(expected == null ? status : expected);
        assertThat(group.machine().shardState(SHARD).configNumber()).isEqualTo(expected == null ? NUMBER : number);
    }

    @ParameterizedTest
    @CsvSource({"UNFREEZE, 1500, 1", "DROP, 900, 1", "DROP, 4, 3000000"})
    void oneEntryDeletesALimitedAmount(Op op, int keys, int valueBytes) {
        apply(Op.COPY, NUMBER);
        for (int i = 0; i < keys; i++) {
            group.apply(KvFixture.putRequest(
                    KvFixture.requestId(1 + i % 50, 1 + i / 50), "{a}" + i, "v".repeat(valueBytes)));
        }
        apply(Op.FREEZE, NUMBER);

        assertThat(MigrationApplier.isUnfinishedDrop(apply(op, NUMBER))).isTrue();
        assertThat(group.machine().shardState(SHARD).status())
                .isEqualTo(op == Op.DROP ? Status.FROZEN : Status.SERVING);
        assertThat(apply(op, NUMBER)).isEqualTo(OK);
    }

    private void enter(Status status) {
        group.apply(KvFixture.putRequest(KvFixture.requestId(1, 1), "{a}", "v"));
        apply(Op.COPY, NUMBER);
        switch (status) {
            case COPYING -> {}
            case SERVING -> apply(Op.CANCEL, NUMBER);
            case FROZEN -> apply(Op.FREEZE, NUMBER);
            case GONE -> {
                apply(Op.FREEZE, NUMBER);
                apply(Op.DROP, NUMBER);
            }
            case RECEIVING -> {
                ShardChunk first = group.machine().readMigrationChunk(SHARD, NUMBER, new byte[0], 1 << 10);
                group = new KvFixture(2, 100, new TreeSet<>());
                group.applyOne(MigrationCommand.encodeInstallCommand(first, KvFixture.GROUP));
            }
        }
        assertThat(group.machine().shardState(SHARD).status()).isEqualTo(status);
    }

    private Object apply(Op op, long number) {
        ShardChunk chunk = op == Op.INSTALL ? MigrationChunkReader.createEmptyShardChunk(SHARD, number) : null;
        return group.applyOne(new MigrationCommand(op, SHARD, number, op == Op.COPY ? 2 : 0, chunk).encode());
    }
}
