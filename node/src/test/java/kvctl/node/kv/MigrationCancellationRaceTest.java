package kvctl.node.kv;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.TreeSet;
import java.util.stream.IntStream;
import kvctl.node.kv.command.MigrationCommand;
import kvctl.node.kv.command.MigrationCommand.Op;
import kvctl.node.kv.command.ShardChunk;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Applies the competing entries of a cancellation in both orders. The shard needs two entries to be deleted. */
class MigrationCancellationRaceTest {
    private static final int SHARD = KvFixture.shardOf("{a}");
    private static final int KEYS = 2_500;
    private static final long NUMBER = 2;

    private final KvFixture source = new KvFixture();
    private final KvFixture target = new KvFixture(2, 100, new TreeSet<>());

    @BeforeEach
    void copyKeys() {
        apply(source, Op.COPY);
        source.apply(source.entriesForCommands(IntStream.range(0, KEYS)
                .mapToObj(i -> KvFixture.encodeWrite(
                        KvFixture.putRequest(KvFixture.requestId(1 + i % 50, 1 + i / 50), "{a}" + i, "v")))
                .toList()));
        while (!KvStateMachine.isMigrationInCatchUpPhase(
                target.machine().shardState(SHARD).cursor())) {
            install(readNextChunk());
        }
    }

    private static void apply(KvFixture group, Op... steps) {
        for (Op op : steps) {
            group.applyOne(new MigrationCommand(op, SHARD, NUMBER, op == Op.COPY ? 2 : 0, null).encode());
        }
    }

    private ShardChunk readNextChunk() {
        return source.machine()
                .readMigrationChunk(
                        SHARD, NUMBER, target.machine().shardState(SHARD).cursor(), 1 << 20);
    }

    private void install(ShardChunk chunk) {
        target.applyOne(MigrationCommand.encodeInstallCommand(chunk, KvFixture.GROUP));
    }

    @Test
    void G16_noChunkExistsOnceCancelHasPrecededFreeze() {
        apply(source, Op.CANCEL);
        source.restart();
        apply(source, Op.COPY, Op.FREEZE);

        assertThat(readNextChunk()).isNull();
        assertThat(source.getString("{a}1")).isEqualTo("v");
    }

    @Test
    void G16_shardStaysWithItsTargetIfTheLastChunkComesFirst() {
        apply(source, Op.FREEZE, Op.CANCEL);
        install(readNextChunk());
        apply(target, Op.DISCARD);

        assertThat(source.machine().servesShard(SHARD)).isFalse();
        assertThat(target.getString("{a}1")).isEqualTo("v");
    }

    @Test
    void G16_lastChunkIsRefusedDuringAndAfterTheDiscard() {
        apply(source, Op.FREEZE);
        ShardChunk last = readNextChunk();
        assertThat(last.isLast()).isTrue();

        for (ShardState.Status expected : List.of(ShardState.Status.RECEIVING, ShardState.Status.GONE)) {
            apply(target, Op.DISCARD);
            target.restart();
            install(last);
            assertThat(target.machine().shardState(SHARD).status()).isEqualTo(expected);
        }
    }
}
