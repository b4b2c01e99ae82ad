package kvctl.node.kv;

import static kvctl.node.kv.KvFixture.bytes;
import static kvctl.node.kv.KvFixture.decodeUtf8;
import static kvctl.node.kv.KvFixture.requestId;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import kvctl.node.kv.command.MigrationCommand;
import kvctl.node.kv.command.RestoreSessionsCommand;
import kvctl.node.kv.command.ShardChunk;
import kvctl.node.kv.command.ShardFormatUpgradeCommand;
import kvctl.node.kv.command.TxnCommand;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.SavedSessions;
import kvctl.protocol.Txn;
import kvctl.raft.Entry;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Compares the writes that are inferred from a log with what the real state machine did with the same entries. */
final class LoggedWritesTest {
    private static final List<String> KEYS = List.of("{a}1", "{a}2", "{a}3");
    private static final int SHARD = KvFixture.shardOf(KEYS.getFirst());
    private static final int SEEDS = 100;
    private static final int MAX_SESSIONS = 100;

    private static byte[] put(Request.WriteId id, String value) {
        return KvFixture.encodeWrite(KvFixture.putRequest(id, KEYS.getFirst(), value));
    }

    /** Draws puts, deletes and transactions with few request ids, and freezes of the shard that may be delayed. */
    private static List<byte[]> drawCommands(RandomGenerator random) {
        List<byte[]> commands = new ArrayList<>();
        commands.add(ShardFormatUpgradeCommand.wrap(put(requestId(9, 1), "first")));
        long configNumber = 1;
        while (commands.size() < 40) {
            if (random.nextInt(10) == 0) {
                configNumber++;
                commands.add(MigrationCommand.encodeCopyCommand(SHARD, configNumber, KvFixture.GROUP + 1));
                byte[] freeze = MigrationCommand.encodeFreezeCommand(SHARD, configNumber);
                byte[] write = drawWrite(random);
                commands.addAll(List.of(freeze, write));
                commands.add(new MigrationCommand(MigrationCommand.Op.UNFREEZE, SHARD, configNumber, 0, null).encode());
                commands.add(random.nextBoolean() ? freeze : write);
            } else {
                commands.add(drawWrite(random));
            }
        }
        return commands;
    }

    private static byte[] drawWrite(RandomGenerator random) {
        int seq = random.nextInt(1, 8);
        int answeredBelow = random.nextInt(4) == 0 ? seq : 1;
        Request.WriteId id = random.nextBoolean()
                ? requestId(random.nextInt(1, 4), seq, answeredBelow)
                : Request.WriteId.named(seq, random.nextInt(2), random.nextInt(1, 1000));
        String key = KEYS.get(random.nextInt(KEYS.size()));
        String value = "value" + random.nextInt(1000);
        return switch (random.nextInt(4)) {
            case 0 -> KvFixture.encodeWrite(KvFixture.deleteRequest(id, key));
            case 1 -> new TxnCommand(SHARD, id, 1, Txn.of(Txn.Write.put(key, value))).encode();
            default -> KvFixture.encodeWrite(KvFixture.putRequest(id, key, value));
        };
    }

    private static SalvagedSessions readSessions(KvFixture replica) {
        SalvagedSessions sessions = new SalvagedSessions(SHARD);
        try (ShardSnapshot snapshot = replica.machine().reader().openCompleteCopy(SHARD)) {
            sessions.add(snapshot.readSessions(SavedSessions.Id.ZERO, 1 << 20).saved());
        }
        return sessions;
    }

    private static Map<String, @Nullable String> readKeys(KvFixture replica) {
        Map<String, @Nullable String> values = new HashMap<>();
        KEYS.forEach(key -> values.put(key, replica.getString(key)));
        return values;
    }

    /** Returns the values after the writes of a log, given a copy that has applied some of its entries or earlier ones. */
    private static Map<String, @Nullable String> infer(List<Entry> log, KvFixture copy, SalvagedSessions saved) {
        LoggedWrites logged = new LoggedWrites(SHARD, List.of(new LoggedCommands(KvFixture.GROUP, log)));
        logged.checkAgainst(
                readSessions(copy), entry -> entry.index() <= copy.machine().lastApplied());
        Map<String, @Nullable String> values = readKeys(copy);
        logged.resolve(saved, 1)
                .forEach((key, write) ->
                        values.put(decodeUtf8(key), write.value() == null ? null : decodeUtf8(write.value())));
        return values;
    }

    private static Map<String, @Nullable String> infer(List<Entry> log, KvFixture copy) {
        return infer(log, copy, new SalvagedSessions(SHARD));
    }

    @Test
    void writesAfterACopyHaveTheEffectThatTheyHadInTheStateMachine() {
        for (int seed = 1; seed <= SEEDS; seed++) {
            RandomGenerator random = new SplittableRandom(seed);
            KvFixture real = new KvFixture();
            List<Entry> log = real.entriesForCommands(drawCommands(random));
            real.apply(log);
            assertThat(infer(log, new KvFixture())).as("seed %d", seed).isEqualTo(readKeys(real));

            KvFixture copy = new KvFixture();
            int applied = random.nextInt(1, log.size());
            copy.apply(log.subList(0, applied));
            // The entries after a copy do not show a freeze before it, or that a freeze is delayed.
            List<Entry> rest = log.subList(applied, log.size());
            if (copy.machine().servesShard(SHARD)
                    && !MigrationCommand.matchesOpcode(log.get(applied - 1).command())) {
                SalvagedSessions saved = readSessions(copy);
                assertThat(infer(rest, copy, saved)).as("seed %d", seed).isEqualTo(readKeys(real));
                checkRetries(saved, log, real);
            }
        }
    }

    /** Sends all writes again. A shard with the saved sessions must execute and refuse the same ones as the original. */
    private static void checkRetries(SalvagedSessions saved, List<Entry> log, KvFixture original) {
        KvFixture recovered = new KvFixture();
        saved.toPages().forEach(page -> recovered.applyOne(new RestoreSessionsCommand(SHARD, page).encode()));
        for (Entry entry : log) {
            if (!MigrationCommand.matchesOpcode(entry.command())) {
                long executed =
                        original.machine().writeCount() - recovered.machine().writeCount();
                Response expected = original.applyOne(entry.command());
                Response actual = recovered.applyOne(entry.command());
                assertThat(actual instanceof Response.Refused).isEqualTo(expected instanceof Response.Refused);
                assertThat(original.machine().writeCount() - recovered.machine().writeCount())
                        .isEqualTo(executed);
            }
        }
    }

    @Test
    void retryInTheLogOfACopyDoesNotReplaceAnUnreadableRow() {
        KvFixture copy = new KvFixture();
        byte[] retried = put(requestId(1, 1), "old");
        List<Entry> log = copy.entriesForCommands(List.of(retried, put(requestId(2, 1), "new"), retried));
        copy.apply(log);

        assertThat(infer(log.subList(1, 3), copy)).containsEntry(KEYS.getFirst(), "new");
    }

    @Test
    void writeOfAnEvictedSessionIsNotApplied() {
        KvFixture copy = new KvFixture(1);
        copy.applyOne(put(requestId(1, 1), "old"));
        copy.applyOne(put(requestId(2, 1), "new"));

        assertThat(infer(List.of(Entry.ofCommand(9, 1, put(requestId(1, 1), "old"))), copy))
                .containsEntry(KEYS.getFirst(), "new");
    }

    @Test
    void conditionalWriteUsesItsRequestIdButMayBeRetriedAfterTheRecovery() {
        KvFixture empty = new KvFixture();
        byte[] append = KvFixture.encodeWrite(KvFixture.appendRequest(requestId(1, 1), KEYS.getFirst(), "x"));
        SalvagedSessions saved = new SalvagedSessions(SHARD);

        assertThat(infer(empty.entriesForCommands(List.of(append, put(requestId(1, 1), "refused"))), empty, saved))
                .containsEntry(KEYS.getFirst(), null);
        assertThat(saved.isUsed(requestId(1, 1))).isFalse();
    }

    @Test
    void gapMayHaveEndedAFreeze() {
        List<Entry> log = List.of(
                Entry.ofCommand(1, 1, MigrationCommand.encodeFreezeCommand(SHARD, 2)),
                Entry.ofCommand(3, 1, put(requestId(1, 1), "served")));

        assertThat(infer(log, new KvFixture())).containsEntry(KEYS.getFirst(), "served");
    }

    @Test
    void sessionsThatARestoreOrAMigrationHasLoggedAreRespected() {
        KvFixture source = new KvFixture(KvFixture.GROUP + 1, MAX_SESSIONS, new TreeSet<>(List.of(SHARD)));
        byte[] retried = put(Request.WriteId.named(7, 0, 1), "old");
        source.applyOne(retried);
        byte[] restore =
                new RestoreSessionsCommand(SHARD, readSessions(source).toPages().getFirst()).encode();
        source.applyOne(MigrationCommand.encodeCopyCommand(SHARD, 2, KvFixture.GROUP));
        source.applyOne(MigrationCommand.encodeFreezeCommand(SHARD, 2));
        List<byte[]> installs = new ArrayList<>();
        ShardChunk chunk = null;
        do {
            chunk = source.machine().readMigrationChunk(SHARD, 2, chunk == null ? bytes("") : chunk.endCursor(), 1);
            installs.add(MigrationCommand.encodeInstallCommand(chunk, KvFixture.GROUP + 1));
        } while (!chunk.isLast());

        for (List<byte[]> arrival : List.of(List.of(restore), installs)) {
            List<byte[]> commands = new ArrayList<>(arrival);
            commands.addAll(List.of(put(requestId(2, 1), "new"), retried));
            KvFixture empty = new KvFixture();
            assertThat(infer(empty.entriesForCommands(commands), empty)).containsEntry(KEYS.getFirst(), "new");
        }
    }
}
