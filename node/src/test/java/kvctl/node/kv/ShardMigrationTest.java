package kvctl.node.kv;

import static kvctl.node.kv.KvFixture.appendRequest;
import static kvctl.node.kv.KvFixture.bytes;
import static kvctl.node.kv.KvFixture.casRequest;
import static kvctl.node.kv.KvFixture.deleteRequest;
import static kvctl.node.kv.KvFixture.putRequest;
import static kvctl.node.kv.KvFixture.requestId;
import static kvctl.node.kv.KvFixture.shardOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.LongStream;
import kvctl.node.kv.command.MigrationCommand;
import kvctl.node.kv.command.ShardChunk;
import kvctl.node.memory.CoreLimits;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.raft.Entry;
import org.junit.jupiter.api.Test;

/**
 * Tests the state machine commands that migrate a shard from one group to another. Each phase also has a transcript,
 * which {@link GoldenFileKvTest} runs.
 */
class ShardMigrationTest {
    private static final int SHARD = shardOf("{a}");
    private static final int CHUNK_BYTES = 64 << 10;
    private static final int NARROW_CHUNK_BYTES = 4 << 10;
    private static final int EVENT_COUNT = 100;
    private static final byte[] START = new byte[0];
    private static final Response OK = new Response.Ok();

    private final KvFixture source = new KvFixture();
    private final KvFixture target = new KvFixture(2, CoreLimits.MAX_SESSIONS_PER_SHARD, new TreeSet<>());

    @Test
    void onlyWritesCertainToSucceedAreAcknowledgedBeforeReplication() {
        KvFixture fixture = new KvFixture(2);
        Request.Write put = putRequest(requestId(1, 2), "{a}", "1");
        assertThat(fixture.isWriteCertainToSucceed(put, SHARD)).isTrue();
        assertThat(fixture.isWriteCertainToSucceed(deleteRequest(requestId(1, 2), "{a}"), SHARD))
                .isTrue();
        assertThat(fixture.isWriteCertainToSucceed(new Request.Delete(requestId(1, 2), bytes("{a}"), 5), SHARD))
                .isFalse();
        assertThat(fixture.isWriteCertainToSucceed(casRequest(requestId(1, 2), "{a}", 0, "1"), SHARD))
                .isFalse();
        fixture.apply(putRequest(requestId(1, 1), "{a}", "x".repeat(3 << 20)));
        assertThat(fixture.isWriteCertainToSucceed(appendRequest(requestId(1, 2), "{a}", "y"), SHARD))
                .as("concurrent appends could make the value too large")
                .isFalse();
        fixture.apply(putRequest(requestId(2, 1), "{a}", "1"), putRequest(requestId(3, 1), "{a}", "1"));
        assertThat(fixture.isWriteCertainToSucceed(put, SHARD))
                .as("its session has been evicted")
                .isFalse();
        Request.Write other = putRequest(requestId(4, 1), "{a}", "1");
        assertThat(fixture.isWriteCertainToSucceed(other, SHARD)).isTrue();
        fixture.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        assertThat(fixture.isWriteCertainToSucceed(other, SHARD))
                .as("the shard may be frozen first")
                .isFalse();
    }

    @Test
    void newGroupServesOnlyItsInitialShards() {
        KvFixture fixture = new KvFixture(3, 10, new TreeSet<>(List.of(1, 4)));
        for (int round = 0; round < 3; round++) {
            assertThat(fixture.machine().shardStates())
                    .extracting(ShardState::shardId)
                    .containsExactly(1, 4);
            assertThat(fixture.machine().shardStates()).allSatisfy(state -> {
                assertThat(state.status()).isEqualTo(ShardState.Status.SERVING);
                assertThat(state.configNumber()).isEqualTo(1);
            });
            assertThat(fixture.machine().servesShard(1)).isTrue();
            assertThat(fixture.machine().servesShard(2)).isFalse();
            assertThat(fixture.machine().shardState(2).status()).isEqualTo(ShardState.Status.GONE);
            assertThat(fixture.machine().shardState(2).configNumber()).isZero();
            if (round == 0) {
                fixture.apply(
                        List.of(Entry.noop(1, 1))); // The first applied entry writes the rows of the initial shards.
            }
            fixture.restart();
        }
        KvFixture replica = new KvFixture(3, 10, new TreeSet<>());
        replica.installSnapshotFrom(fixture, 100);
        assertThat(replica.machine().stateHash()).isEqualTo(fixture.machine().stateHash());
        assertThat(replica.machine().servesShard(4)).isTrue();
    }

    @Test
    void shardStatesReportSizesAndProgress() {
        source.apply(putRequest(requestId(1, 1), "{a}1", "12345"));
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        source.apply(appendRequest(requestId(1, 2), "{a}1", "6"));
        assertThat(source.machine().shardState(SHARD).totalBytes()).isEqualTo(10);

        target.applyOne(MigrationCommand.encodeInstallCommand(readChunk(START), KvFixture.GROUP));
        target.restart();
        assertThat(target.machine().shardState(SHARD).copiedBytes()).isEqualTo(10);
        assertThat(target.machine().shardState(SHARD).estimatedKeys()).isZero();

        source.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));
        finishMigration();
        target.restart();
        assertThat(targetCursor()).isEmpty();
        assertThat(target.machine().shardState(SHARD).estimatedKeys()).isEqualTo(1);
        assertThat(target.machine().shardState(SHARD).estimatedBytes()).isEqualTo(10);

        source.applyOne(MigrationCommand.encodeDropCommand(SHARD, 2));
        assertThat(source.machine().shardState(SHARD).estimatedKeys()).isZero();
        assertThat(source.machine().shardStates())
                .extracting(ShardState::shardId)
                .doesNotContain(SHARD);
    }

    @Test
    void rowsThatAreWrittenAheadOfTheCursorAreCopiedOnce() {
        int rows = 20;
        String value = "x".repeat(CHUNK_BYTES / 2);
        source.apply(putRequest(requestId(1, 1), "{a}1", value), putRequest(requestId(1, 2), "{a}2", value));
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        target.applyOne(MigrationCommand.encodeInstallCommand(readChunk(START), KvFixture.GROUP));
        for (int row = 0; row < rows; row++) {
            source.apply(putRequest(requestId(2, row + 1), "{a}3" + row, value));
        }
        source.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));

        long sentBytes = 0;
        while (!target.machine().servesShard(SHARD)) {
            ShardChunk chunk = readChunk(targetCursor());
            sentBytes += chunk.rows().length;
            target.applyOne(MigrationCommand.encodeInstallCommand(chunk, KvFixture.GROUP));
        }
        assertThat(sentBytes / value.length()).isEqualTo(rows + 1);
    }

    @Test
    void shardWithoutPreviousOwnerStartsEmpty() {
        byte[] install = MigrationCommand.encodeInstallCommand(KvStateMachine.createEmptyShardChunk(SHARD, 5), 0);
        assertThat(target.applyOne(install)).isEqualTo(OK);
        assertShardState(target, ShardState.Status.SERVING, 5, 0);
        assertThat(target.applyOne(putRequest(requestId(1, 1), "{a}", "x")))
                .isEqualTo(new Response.Written(1, 1, 2, 2));
        assertThat(target.applyOne(install)).isEqualTo(OK);
        assertThat(target.getString("{a}")).isEqualTo("x");
    }

    @Test
    void writeCountStatisticIsNotReplicated() {
        source.apply(
                putRequest(requestId(1, 1), "{a}1", "x"),
                putRequest(requestId(1, 1), "{a}1", "x"),
                putRequest(requestId(1, 2), "{a}2", "x"));
        assertThat(source.machine().shardState(SHARD).writes()).isEqualTo(2);
        KvFixture replica = new KvFixture();
        replica.apply(putRequest(requestId(1, 1), "{a}1", "x"));
        replica.installSnapshotFrom(source, 100);
        assertThat(replica.machine().shardState(SHARD).writes()).isEqualTo(1);
        source.restart();
        assertThat(source.machine().shardState(SHARD).writes()).isZero();
    }

    @Test
    void G4_E2_writeAfterFreezeIsNeitherAppliedNorCached() {
        source.apply(appendRequest(requestId(1, 1), "{a}", "x"));
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        // Apply the shard's freeze command and the write in one batch, as happens when a write is proposed before the
        // freeze has been applied.
        List<Object> replies = source.apply(source.entriesForCommands(List.of(
                MigrationCommand.encodeFreezeCommand(SHARD, 2),
                KvFixture.encodeWrite(appendRequest(requestId(1, 2), "{a}", "y")))));
        assertWrongGroup(replies.get(1));
        assertWrongGroup(source.applyOne(appendRequest(requestId(1, 1), "{a}", "x")));
        assertWrongGroup(target.applyOne(appendRequest(requestId(1, 2), "{a}", "y")));
        finishMigration();
        assertWrongGroup(source.applyOne(appendRequest(requestId(1, 2), "{a}", "y")));
        // A rejection by the source group means that the write was not applied, so the target group may apply it.
        assertThat(target.applyOne(appendRequest(requestId(1, 2), "{a}", "y"))).isInstanceOf(Response.Written.class);
        assertThat(target.getString("{a}")).isEqualTo("xy");
    }

    @Test
    void G4_writeToShardBeingReceivedHasNoEffect() {
        source.apply(appendRequest(requestId(1, 1), "{a}", "x"));
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        target.applyOne(MigrationCommand.encodeInstallCommand(readChunk(START), KvFixture.GROUP));
        assertWrongGroup(target.applyOne(appendRequest(requestId(1, 2), "{a}", "y")));
        assertWrongGroup(target.get("{a}"));
        source.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));
        finishMigration();
        assertThat(target.getString("{a}")).isEqualTo("x");
        assertThat(target.machine().cachedSessionCount()).isZero();
    }

    @Test
    void G5_C5_frozenShardRejectsReads() {
        source.apply(putRequest(requestId(1, 1), "{a}", "x"), putRequest(requestId(1, 2), "{b}", "y"));
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        Request.Scan scan = new Request.Scan(SHARD, bytes(""), bytes(""), 10);
        assertThat(source.get("{a}")).isInstanceOf(Response.Value.class);
        assertThat(source.machine().reader().scan(scan)).isInstanceOf(Response.Page.class);
        source.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));
        for (int round = 0; round < 2; round++) {
            assertWrongGroup(source.get("{a}"));
            assertWrongGroup(source.get("{a}missing"));
            assertWrongGroup(source.machine().reader().scan(scan));
            assertWrongGroup(source.machine().reader().countKeys(scan));
            assertThat(source.getString("{b}")).isEqualTo("y");
            source.restart();
        }
        assertWrongGroup(target.get("{a}"));
        assertWrongGroup(target.machine().reader().scan(scan));
    }

    @Test
    void E7_targetGroupDeduplicatesRetriesAfterMigration() {
        Request.Write lost = appendRequest(requestId(1, 1), "{a}", "x");
        Request.Write failed = casRequest(requestId(2, 1), "{a}", 77, "no");
        source.apply(lost, failed, deleteRequest(requestId(2, 2), "{a}missing"));
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        Request.Write late = appendRequest(requestId(1, 2), "{a}", "y");
        source.applyOne(late);
        source.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));
        finishMigration();
        target.restart();
        assertThat(((Response.Written) target.applyOne(lost)).version()).isEqualTo(1);
        assertThat(((Response.Written) target.applyOne(late)).version()).isEqualTo(2);
        assertThat(((Response.Unchanged) target.applyOne(failed)).version()).isEqualTo(1);
        assertThat(target.getString("{a}")).isEqualTo("xy");
        assertThat(((Response.Written) target.applyOne(putRequest(requestId(1, 3), "{a}", "z"))).version())
                .isEqualTo(3);
    }

    /** The first group has cached the session as it was before the shard left. */
    @Test
    void E7_returnedShardDeduplicatesTheWritesOfItsAbsence() {
        source.apply(appendRequest(requestId(1, 1), "{a}", "x"));
        moveShard(source, KvFixture.GROUP, target, 2, 2);
        Request.Write whileAway = appendRequest(requestId(1, 2), "{a}", "y");
        target.applyOne(whileAway);
        moveShard(target, 2, source, KvFixture.GROUP, 3);

        assertThat(((Response.Written) source.applyOne(whileAway)).version()).isEqualTo(2);
        assertThat(source.getString("{a}")).isEqualTo("xy");
    }

    /** Only a shard whose clock has started takes its events along, because older releases cannot decode them. */
    @Test
    void T5_watchResumesAtTheTargetFromAVersionBeforeTheMigration() {
        source.applyOne(source.machine().shardClocks().encodeClockTick(SHARD, 1));
        source.apply(
                putRequest(requestId(1, 1), "{a}1", "x"),
                putRequest(requestId(1, 2), "{a}2", "y"),
                deleteRequest(requestId(1, 3), "{a}1"));
        moveShard(source, KvFixture.GROUP, target, 2, 2);
        target.apply(putRequest(requestId(1, 4), "{a}3", "z"));

        assertThat(((Response.Events) readEventsAtTarget(1)).events())
                .extracting(event -> event.version() + " " + KvFixture.decodeUtf8(event.key()))
                .containsExactly("2 {a}2", "3 {a}1", "4 {a}3");
    }

    @Test
    void A14_watchEventsMigrateInChunksThatSuitANarrowLink() {
        freezeSourceWithWatchEvents();

        while (!target.machine().servesShard(SHARD)) {
            assertThat(installNarrowChunk().rows()).hasSizeLessThan(6 * NARROW_CHUNK_BYTES);
        }

        assertThat(readEventVersionsAtTarget(0))
                .isEqualTo(LongStream.rangeClosed(1, EVENT_COUNT).boxed().toList());
    }

    @Test
    void T5_watchNoticesEventsThatTheSourceLostBetweenTwoChunks() {
        freezeSourceWithWatchEvents();
        while (!target.machine().reader().eventHistory(SHARD).hasEventsAfter(0)) {
            installNarrowChunk();
        }
        source.restart();

        assertThat(installNarrowChunk().isLast()).isTrue();
        target.apply(putRequest(requestId(2, 1), "{a}", "later"));

        assertConflict(readEventsAtTarget(1));
        assertThat(readEventVersionsAtTarget(EVENT_COUNT)).containsExactly(EVENT_COUNT + 1L);
    }

    private void freezeSourceWithWatchEvents() {
        source.applyOne(source.machine().shardClocks().encodeClockTick(SHARD, 1));
        for (int seq = 1; seq <= EVENT_COUNT; seq++) {
            source.apply(putRequest(requestId(1, seq, seq), "{a}", "x".repeat(1_000)));
        }
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        source.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));
    }

    private ShardChunk installNarrowChunk() {
        ShardChunk chunk = readChunk(target.machine().shardState(SHARD).cursor(), NARROW_CHUNK_BYTES);
        assertThat(chunk.isLast() || !Arrays.equals(chunk.startCursor(), chunk.endCursor()))
                .as("the chunk makes progress")
                .isTrue();
        assertThat(target.applyOne(MigrationCommand.encodeInstallCommand(chunk, KvFixture.GROUP)))
                .isEqualTo(OK);
        return chunk;
    }

    private Response readEventsAtTarget(long afterVersion) {
        Request.Watch watch = new Request.Watch(SHARD, KeyEvent.Scope.PREFIX, START, 0, 0);
        return target.machine().reader().readWatchEvents(watch, afterVersion);
    }

    private List<Long> readEventVersionsAtTarget(long afterVersion) {
        Response.Events page = (Response.Events) readEventsAtTarget(afterVersion);
        return page.events().stream().map(KeyEvent::version).toList();
    }

    @Test
    void stateOfADroppedShardDoesNotDependOnItsWrites() {
        KvFixture other = new KvFixture();
        source.apply(putRequest(requestId(1, 1), "{a}", "x"), putRequest(requestId(2, 1), "{a}", "y"));
        other.apply(deleteRequest(requestId(3, 1), "{a}"), deleteRequest(requestId(3, 2), "{a}"));
        for (KvFixture group : List.of(source, other)) {
            moveShard(group, KvFixture.GROUP, new KvFixture(2, 100, new TreeSet<>()), 2, 2);
        }

        assertThat(source.machine().stateHash()).isEqualTo(other.machine().stateHash());
    }

    private static void moveShard(KvFixture from, int fromId, KvFixture to, int toId, long number) {
        from.applyOne(MigrationCommand.encodeCopyCommand(SHARD, number, toId));
        from.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, number));
        finishMigration(from, fromId, to, number);
        assertThat(from.applyOne(MigrationCommand.encodeDropCommand(SHARD, number)))
                .isEqualTo(OK);
    }

    @Test
    void E7_E4_sessionEvictedDuringMigrationStaysExpiredAtTarget() {
        KvFixture from = new KvFixture(2);
        KvFixture to = new KvFixture(2, 2, new TreeSet<>());
        from.apply(appendRequest(requestId(10, 1), "{a}", "1"), appendRequest(requestId(20, 1), "{a}", "2"));
        from.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        // The first chunk includes session 10, which the next write then evicts at the source.
        to.applyOne(MigrationCommand.encodeInstallCommand(
                from.machine().readMigrationChunk(SHARD, 2, START, CHUNK_BYTES), KvFixture.GROUP));
        from.apply(appendRequest(requestId(30, 1), "{a}", "3"));
        from.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));
        byte[] cursor = to.machine().shardState(SHARD).cursor();
        to.applyOne(MigrationCommand.encodeInstallCommand(
                from.machine().readMigrationChunk(SHARD, 2, cursor, CHUNK_BYTES), KvFixture.GROUP));
        assertThat(to.applyOne(appendRequest(requestId(10, 1), "{a}", "1")))
                .isInstanceOfSatisfying(
                        Response.Refused.class,
                        refused -> assertThat(refused.code()).isEqualTo(Response.Code.SESSION_EXPIRED));
        assertThat(((Response.Written) to.applyOne(appendRequest(requestId(20, 1), "{a}", "2"))).version())
                .isEqualTo(2);
        assertThat(to.getString("{a}")).isEqualTo("123");
    }

    @Test
    void E8_migrationDoesNotAffectSessionsOfOtherShards() {
        source.apply(appendRequest(requestId(1, 1), "{a}", "x"), appendRequest(requestId(1, 2), "{b}", "y"));
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        source.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));
        KvFixture other = new KvFixture(2, 100, new TreeSet<>(List.of(shardOf("{b}"))));
        other.apply(appendRequest(requestId(1, 9, 9), "{b}", "z"));
        other.applyOne(MigrationCommand.encodeInstallCommand(readChunk(START), KvFixture.GROUP));
        assertThat(((Response.Written) other.applyOne(appendRequest(requestId(1, 1), "{a}", "x"))).version())
                .isEqualTo(1);
        assertThat(other.getString("{b}")).isEqualTo("z");
        source.applyOne(MigrationCommand.encodeDropCommand(SHARD, 2));
        assertThat(((Response.Written) source.applyOne(appendRequest(requestId(1, 2), "{b}", "y"))).version())
                .isEqualTo(1);
        assertThat(source.getString("{b}")).isEqualTo("y");
    }

    @Test
    void G6_writesDuringCopyReachTargetThroughChangeLog() {
        for (int i = 0; i < 50; i++) {
            source.apply(putRequest(requestId(1, 1 + i), "{a}" + i, "v" + i));
        }
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        int seq = 100;
        boolean frozen = false;
        while (!target.machine().servesShard(SHARD)) {
            ShardChunk chunk = readChunk(targetCursor(), 150);
            target.applyOne(MigrationCommand.encodeInstallCommand(chunk, KvFixture.GROUP));
            if (chunk.changesLeft() == 0 && !frozen) {
                frozen = true;
                source.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));
            } else if (!frozen && seq < 130) {
                int i = seq++ % 50;
                source.apply(
                        deleteRequest(requestId(2, seq), "{a}" + i), putRequest(requestId(3, seq), "{a}new" + i, "w"));
            }
        }
        assertThat(seq).isEqualTo(130);
        source.applyOne(MigrationCommand.encodeDropCommand(SHARD, 2));
        assertThat(target.machine().keyCount(SHARD)).isEqualTo(50);
        assertThat(target.getString("{a}0")).isNull();
        assertThat(target.getString("{a}49")).isEqualTo("v49");
        assertThat(target.getString("{a}new0")).isEqualTo("w");
    }

    /**
     * The change log must stay bounded, because a migration may be paused for days while the same few keys are written
     * continuously.
     */
    @Test
    void A1_changeLogHasOneRowPerModifiedKeyOrSession() {
        source.apply(putRequest(requestId(1, 1), "{a}1", "x"));
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        for (int seq = 2; seq < 500; seq++) {
            source.applyOne(putRequest(requestId(1 + seq % 3, seq), "{a}" + seq % 5, "v" + seq));
        }
        for (String table : List.of("changes", "touched")) {
            List<byte[]> rows = new ArrayList<>();
            source.tables().table(table).scan(new byte[0], (key, row) -> rows.add(key));
            assertThat(rows).as(table).hasSize(5 + 3);
        }
        source.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));
        finishMigration();
        assertThat(target.getString("{a}4")).isEqualTo("v499");
    }

    /**
     * Migration chunks may come from replicas of releases with or without idempotency keys, so both must assign the
     * same numbers in the migration change log. Each write here records three changes: the key, the new session and the
     * evicted session.
     */
    @Test
    void G6_migrationChangeNumbersStayCompatibleWithOlderReleases() {
        KvFixture fixture = new KvFixture(1);
        fixture.apply(putRequest(requestId(1, 1), "{a}", "x"));
        fixture.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        for (int session = 2; session <= 5; session++) {
            fixture.apply(putRequest(requestId(session, 1), "{a}", "x"));
        }
        long[] last = {0};
        fixture.tables().table("changes").scan(new byte[0], (key, row) -> {
            last[0] = ByteBuffer.wrap(key).getLong(ShardMetadata.PREFIX_BYTES);
            return true;
        });
        assertThat(last[0]).isEqualTo(4 * 3);
    }

    @Test
    void G6_G7_laggingReplicaDoesNotProduceLastChunk() {
        KvFixture lagging = new KvFixture();
        List<Entry> copy = source.entriesForCommands(List.of(MigrationCommand.encodeCopyCommand(SHARD, 2, 2)));
        source.apply(copy);
        assertThat(lagging.machine().readMigrationChunk(SHARD, 2, START, CHUNK_BYTES))
                .isNull();
        lagging.apply(copy);
        source.apply(putRequest(requestId(1, 1), "{a}", "x"));
        target.applyOne(MigrationCommand.encodeInstallCommand(readChunk(START), KvFixture.GROUP));
        source.apply(putRequest(requestId(1, 2), "{a}", "y"));
        target.applyOne(MigrationCommand.encodeInstallCommand(readChunk(targetCursor()), KvFixture.GROUP));
        ShardChunk old = lagging.machine().readMigrationChunk(SHARD, 2, targetCursor(), CHUNK_BYTES);
        assertThat(old.isLast()).isFalse();
        assertThat(old.endCursor()).isEqualTo(old.startCursor());
        target.applyOne(MigrationCommand.encodeInstallCommand(old, KvFixture.GROUP));
        source.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));
        target.applyOne(MigrationCommand.encodeInstallCommand(readChunk(targetCursor()), KvFixture.GROUP));
        assertThat(target.getString("{a}")).isEqualTo("y");
    }

    @Test
    void G8_chunksAreInstalledOnceAndInOrder() {
        for (int i = 0; i < 20; i++) {
            source.apply(putRequest(requestId(1, 1 + i), "{a}" + i, "v" + i));
        }
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        source.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));
        List<ShardChunk> chunks = new ArrayList<>();
        for (byte[] position = START;
                chunks.isEmpty() || !chunks.get(chunks.size() - 1).isLast(); ) {
            ShardChunk chunk = readChunk(position, 100);
            chunks.add(chunk);
            position = chunk.endCursor();
        }
        assertThat(chunks).hasSizeGreaterThan(5);
        for (int i = 0; i < chunks.size(); i++) {
            for (int other = chunks.size() - 1; other >= 0; other--) {
                if (other != i) {
                    long hash = targetStateHash();
                    target.applyOne(MigrationCommand.encodeInstallCommand(chunks.get(other), KvFixture.GROUP));
                    assertThat(targetStateHash()).isEqualTo(hash);
                }
            }
            assertThat(target.machine().servesShard(SHARD)).isFalse();
            target.restart();
            assertThat(target.applyOne(MigrationCommand.encodeInstallCommand(chunks.get(i), KvFixture.GROUP)))
                    .isEqualTo(OK);
        }
        assertThat(target.machine().keyCount(SHARD)).isEqualTo(20);
        target.apply(putRequest(requestId(1, 21), "{a}0", "newer"));
        chunks.forEach(chunk -> target.applyOne(MigrationCommand.encodeInstallCommand(chunk, KvFixture.GROUP)));
        assertThat(target.getString("{a}0")).isEqualTo("newer");
    }

    @Test
    void G8_commandsWithWrongConfigNumberAreRejected() {
        ShardChunk old = KvStateMachine.createEmptyShardChunk(SHARD, 2);
        target.applyOne(MigrationCommand.encodeInstallCommand(KvStateMachine.createEmptyShardChunk(SHARD, 3), 0));
        assertConflict(target.applyOne(MigrationCommand.encodeInstallCommand(old, 0)));
        assertConflict(target.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 3, 1)));
        assertThat(target.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 4, 1)))
                .isEqualTo(OK);
        assertConflict(target.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 5, 1)));
        assertConflict(target.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 4, 5)));
        assertConflict(target.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 3)));
        assertConflict(target.applyOne(MigrationCommand.encodeDropCommand(SHARD, 4)));
        assertShardState(target, ShardState.Status.COPYING, 4, 1);
        target.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 4));
        assertConflict(target.applyOne(MigrationCommand.encodeDropCommand(SHARD, 3)));
        assertThat(target.applyOne(MigrationCommand.encodeDropCommand(SHARD, 4)))
                .isEqualTo(OK);
        assertConflict(target.applyOne(
                MigrationCommand.encodeInstallCommand(KvStateMachine.createEmptyShardChunk(SHARD, 4), 0)));
        assertShardState(target, ShardState.Status.GONE, 4, 0);
        assertThat(target.applyOne(MigrationCommand.encodeDropCommand(SHARD, 4)))
                .isEqualTo(OK);
    }

    @Test
    void G9_migrationDoesNotAffectKeysOfOtherShards() {
        for (int shard = 0; shard < KvFixture.SHARDS; shard++) {
            KvFixture from = new KvFixture();
            KvFixture to = new KvFixture(2, 100, new TreeSet<>());
            List<Request.Write> writes = new ArrayList<>();
            for (int i = 0; i < 40; i++) {
                writes.add(appendRequest(requestId(1, 1 + i), "k" + i, "v" + i));
            }
            List<Object> replies = from.apply(from.entriesForWrites(writes));
            from.applyOne(MigrationCommand.encodeCopyCommand(shard, 2, 2));
            from.applyOne(MigrationCommand.encodeFreezeCommand(shard, 2));
            to.applyOne(MigrationCommand.encodeInstallCommand(
                    from.machine().readMigrationChunk(shard, 2, START, CHUNK_BYTES), KvFixture.GROUP));
            from.applyOne(MigrationCommand.encodeDropCommand(shard, 2));
            assertThat(from.machine().keyCount() + to.machine().keyCount()).isEqualTo(40);
            for (int i = 0; i < 40; i++) {
                boolean moved = shardOf("k" + i) == shard;
                assertThat((moved ? to : from).getString("k" + i)).isEqualTo("v" + i);
                if (!moved) {
                    assertThat(from.applyOne(writes.get(i))).isEqualTo(replies.get(i));
                    assertWrongGroup(to.get("k" + i));
                }
            }
            int[] rows = new int[1];
            to.tables().table("kv").scan(START, (key, row) -> ++rows[0] > 0);
            assertThat(rows[0]).isEqualTo((int) to.machine().keyCount(shard));
        }
    }

    @Test
    void G9_R15_largeShardIsDroppedIncrementallyRegardlessOfBatching() {
        List<byte[]> commands = new ArrayList<>();
        for (int i = 0; i < 2500; i++) {
            commands.add(KvFixture.encodeWrite(putRequest(requestId(1 + i % 300, 1 + i / 300), "{a}" + i, "v")));
        }
        commands.add(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        commands.add(KvFixture.encodeWrite(putRequest(requestId(1, 100), "{a}", "v")));
        commands.add(MigrationCommand.encodeFreezeCommand(SHARD, 2));
        commands.add(MigrationCommand.encodeDropCommand(SHARD, 2));
        List<Entry> entries = source.entriesForCommands(commands);
        List<Object> replies = source.apply(entries);
        assertThat(replies.get(replies.size() - 1))
                .isInstanceOfSatisfying(
                        Response.Refused.class,
                        refused -> assertThat(refused.code()).isEqualTo(Response.Code.BUSY));
        KvFixture other = new KvFixture();
        entries.forEach(entry -> other.apply(List.of(entry)));
        assertThat(other.machine().stateHash()).isEqualTo(source.machine().stateHash());

        assertShardState(source, ShardState.Status.FROZEN, 2, 2);
        assertThat(source.machine().reader().openCompleteCopy(SHARD))
                .as("a backup must not read a partly deleted copy")
                .isNull();
        assertThat(source.machine().readMigrationChunk(SHARD, 2, START, CHUNK_BYTES))
                .isNull();
        source.restart();
        assertThat(source.machine().readMigrationChunk(SHARD, 2, START, CHUNK_BYTES))
                .isNull();
        assertThat(source.applyOne(MigrationCommand.encodeDropCommand(SHARD, 2)))
                .isEqualTo(OK);
        assertShardState(source, ShardState.Status.GONE, 2, 0);
        for (String table : List.of("kv", "sessions", "changes", "touched")) {
            List<byte[]> remaining = new ArrayList<>();
            source.tables().table(table).scan(new byte[0], (key, row) -> remaining.add(key));
            assertThat(remaining).as(table).isEmpty();
        }
    }

    @Test
    void G14_chunkSizeIsBoundedAndOversizedRowGetsOwnChunk() {
        source.apply(
                putRequest(requestId(1, 1), "{a}1", "s"),
                new Request.Put(requestId(1, 2), bytes("{a}2"), new byte[3 << 20]),
                putRequest(requestId(1, 3), "{a}3", "s"));
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        for (int seq = 1; seq <= 100; seq++) {
            source.apply(
                    putRequest(requestId(2, seq), "{a}4", "v".repeat(500)),
                    putRequest(requestId(3, seq), "{a}" + 1000 + seq, "v"));
        }
        source.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));
        List<Integer> sizes = new ArrayList<>();
        byte[] position = START;
        for (boolean last = false; !last; ) {
            ShardChunk chunk = readChunk(position, 1000);
            assertThat(chunk.copiedBytes()).isLessThanOrEqualTo(chunk.totalBytes());
            assertThat(chunk.changesLeft() == 0).isEqualTo(chunk.isLast());
            sizes.add(chunk.rows().length);
            position = chunk.endCursor();
            last = chunk.isLast();
        }
        assertThat(sizes).filteredOn(size -> size > 3 << 20).hasSize(1);
        // Like a large value, a session row cannot be split, so its chunk may also exceed the chunk size limit.
        assertThat(sizes).filteredOn(size -> size > 4000).hasSize(1);
    }

    @Test
    void A6_D5_corruptChunkIsRejectedInMessageAndFatalInLog() throws Exception {
        source.apply(putRequest(requestId(1, 1), "{a}1", "v"), putRequest(requestId(1, 2), "{a}2", "v"));
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        ShardChunk chunk = readChunk(START);
        BytesWriter out = new BytesWriter();
        chunk.write(out);
        byte[] good = out.toBytes();
        assertThat(ShardChunk.read(new BytesReader(good)))
                .usingRecursiveComparison()
                .isEqualTo(chunk);
        for (int i = 0; i < good.length; i++) {
            byte[] bad = good.clone();
            bad[i] ^= 4;
            assertThatThrownBy(() -> ShardChunk.read(new BytesReader(bad))).isInstanceOf(ProtocolException.class);
            byte[] truncated = Arrays.copyOf(good, i);
            assertThatThrownBy(() -> ShardChunk.read(new BytesReader(truncated)))
                    .isInstanceOf(ProtocolException.class);
        }
        byte[] entry = MigrationCommand.encodeInstallCommand(chunk, KvFixture.GROUP);
        entry[entry.length - 1] ^= 1;
        assertThatThrownBy(() -> target.applyOne(entry)).hasStackTraceContaining("is corrupt");
    }

    @Test
    void invalidCursorOrConfigNumberYieldsNoChunk() {
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, 2));
        assertThat(readChunk(new byte[] {9, 1, 1})).isNull();
        assertThat(readChunk(new byte[] {0})).isNull();
        assertThat(source.machine().readMigrationChunk(SHARD, 3, START, CHUNK_BYTES))
                .isNull();
        assertThat(source.machine().readMigrationChunk(shardOf("{b}"), 1, START, CHUNK_BYTES))
                .isNull();
    }

    /** Installs the remaining chunks of the frozen shard in the target group. */
    private void finishMigration() {
        finishMigration(source, KvFixture.GROUP, target, 2);
    }

    private static void finishMigration(KvFixture from, int fromId, KvFixture to, long number) {
        while (!to.machine().servesShard(SHARD)) {
            byte[] cursor = to.machine().shardState(SHARD).cursor();
            ShardChunk chunk = from.machine().readMigrationChunk(SHARD, number, cursor, CHUNK_BYTES);
            assertThat(to.applyOne(MigrationCommand.encodeInstallCommand(chunk, fromId)))
                    .isEqualTo(OK);
        }
    }

    private byte[] targetCursor() {
        return target.machine().shardState(SHARD).cursor();
    }

    private ShardChunk readChunk(byte[] cursor) {
        return readChunk(cursor, CHUNK_BYTES);
    }

    private ShardChunk readChunk(byte[] cursor, int maxBytes) {
        return source.machine().readMigrationChunk(SHARD, 2, cursor, maxBytes);
    }

    /**
     * Returns a hash of the target group's keys, sessions and shard metadata (including the status), but not of its
     * last applied index.
     */
    private long targetStateHash() {
        long[] hash = {1};
        for (String table : List.of("kv", "sessions", "shards")) {
            target.tables().table(table).scan(new byte[0], (key, row) -> {
                hash[0] = 31 * (31 * hash[0] + Arrays.hashCode(key)) + Arrays.hashCode(row);
                return true;
            });
        }
        return hash[0];
    }

    private static void assertShardState(
            KvFixture fixture, ShardState.Status status, long configNumber, int peerGroupId) {
        for (int round = 0; round < 2; round++) {
            ShardState state = fixture.machine().shardState(SHARD);
            assertThat(state.status()).isEqualTo(status);
            assertThat(state.configNumber()).isEqualTo(configNumber);
            assertThat(state.peerGroupId()).isEqualTo(peerGroupId);
            fixture.restart();
        }
    }

    private static void assertWrongGroup(Object reply) {
        assertThat(reply).isInstanceOfSatisfying(Response.Refused.class, refused -> {
            assertThat(refused.code()).isEqualTo(Response.Code.WRONG_GROUP);
            assertThat(refused.message()).hasLineCount(1);
        });
    }

    private static void assertConflict(Response reply) {
        assertThat(reply)
                .isInstanceOfSatisfying(
                        Response.Refused.class,
                        refused -> assertThat(refused.code()).isEqualTo(Response.Code.CONFLICT));
    }
}
