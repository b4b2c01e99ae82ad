package kvctl.node.kv;

import static kvctl.node.kv.KvBox.bytes;
import static kvctl.node.kv.KvBox.string;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.TreeSet;
import kvctl.node.kv.command.ShardChunk;
import kvctl.node.kv.command.TickCommand;
import kvctl.node.kv.command.TxnCommand;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Applies random transactions, plain writes and clock ticks to a shard that migrates back and forth, with restarts,
 * power failures and snapshots. The reference model is a map from which expired keys are removed immediately.
 */
class TxnModelTest {
    private static final int SHARD = KvBox.shardOf("{a}");
    private static final int KEYS = 8;
    private static final int MOVES = 4;
    private static final long NEVER = Long.MAX_VALUE;

    private record Held(String value, long endMs) {}

    private Random random;
    private Map<String, Held> model = new TreeMap<>();
    private long timeMs = 1;
    private long seq;

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7, 8})
    void T1_T4_theMachineAgreesWithAMapWhereverTheShardIs(int seed) {
        random = new Random(seed);
        MoveGroup from = new MoveGroup(1, 10, new TreeSet<>(List.of(SHARD)));
        MoveGroup to = new MoveGroup(2, 10, new TreeSet<>());
        for (int number = 2; number < 2 + MOVES; number++) {
            steps(from, 40);
            move(from, to, number);
            MoveGroup was = from;
            from = to;
            to = was;
        }
        timeMs += 1000;
        model.values().removeIf(held -> held.endMs <= timeMs);
        from.propose(new TickCommand(SHARD, timeMs, KEYS).encode());
        assertThat(from.shard(SHARD).keys()).isEqualTo(model.size());
        for (MoveGroup group : List.of(from, to)) {
            group.catchUp(group.lagging, Integer.MAX_VALUE, random);
            assertThat(group.lagging.machine().stateHash())
                    .isEqualTo(group.leader.machine().stateHash());
            group.leader.tables().table("ends").scan(new byte[0], (key, row) -> {
                throw new AssertionError("an end is left without its key");
            });
        }
    }

    private void move(MoveGroup from, MoveGroup to, long number) {
        from.propose(KvMachine.copy(SHARD, number, to.id));
        for (int round = 0; !to.leader.machine().serves(SHARD); round++) {
            if (round < 10) {
                steps(from, 3);
            } else {
                from.propose(KvMachine.freeze(SHARD, number));
            }
            from.disturb(random);
            to.disturb(random);
            ShardState state = to.shard(SHARD);
            byte[] cursor = state.number() == number ? state.cursor() : new byte[0];
            ShardChunk chunk = from.any(random).machine().chunk(SHARD, number, cursor, 1 + random.nextInt(120));
            if (chunk != null) {
                to.propose(KvMachine.install(chunk, from.id));
            }
        }
        from.propose(KvMachine.drop(SHARD, number));
    }

    private void steps(MoveGroup group, int count) {
        for (int i = 0; i < count; i++) {
            switch (random.nextInt(6)) {
                case 0 -> group.propose(new TickCommand(SHARD, stamp(), 1).encode());
                case 1 -> plain(group);
                default -> txn(group);
            }
            group.disturb(random);
            Response.Page page =
                    (Response.Page) group.leader.machine().scan(new Request.Scan(SHARD, new byte[0], new byte[0], 100));
            Map<String, Held> found = new TreeMap<>();
            page.rows()
                    .forEach(row -> found.put(
                            string(row.key()),
                            new Held(string(row.value()), row.ttlMs() == 0 ? NEVER : timeMs + row.ttlMs())));
            assertThat(found).isEqualTo(model);
        }
    }

    /**
     * Returns a random timestamp and advances the model's clock to it. Some timestamps are older than the shard clock,
     * as those of a new leader can be.
     */
    private long stamp() {
        long stampMs = Math.max(1, timeMs + random.nextInt(30) - 5);
        timeMs = Math.max(timeMs, stampMs);
        model.values().removeIf(held -> held.endMs <= timeMs);
        return stampMs;
    }

    private void plain(MoveGroup group) {
        String key = key();
        Request.Tag tag = tag();
        Request.Write write = List.of(KvBox.put(tag, key, "7"), KvBox.append(tag, key, "x"), KvBox.delete(tag, key))
                .get(random.nextInt(3));
        group.propose(KvBox.command(write));
        apply(new Txn.Write(Txn.Action.valueOf(write.op().name()), write.key(), write.value(), 0), model);
    }

    private void txn(MoveGroup group) {
        long stampMs = stamp();
        List<Txn.Condition> conditions = new ArrayList<>();
        int unmet = -1;
        for (int i = random.nextInt(3); i > 0; i--) {
            boolean holds = condition(conditions);
            unmet = unmet < 0 && !holds ? conditions.size() - 1 : unmet;
        }
        List<Txn.Write> writes = new ArrayList<>();
        Map<String, Held> after = new TreeMap<>(model);
        boolean isMade = true;
        for (int i = 1 + random.nextInt(4); i > 0; i--) {
            writes.add(write());
            isMade &= apply(writes.get(writes.size() - 1), after);
        }
        byte[] command = new TxnCommand(SHARD, tag(), stampMs, new Txn(conditions, writes)).encode();
        Response reply = group.propose(command);
        assertThat(group.propose(command)).as("a repeat").isEqualTo(reply);
        if (unmet >= 0) {
            assertThat(((Response.Unmet) reply).condition()).isEqualTo(unmet);
        } else {
            assertThat(reply).isInstanceOf(isMade ? Response.Committed.class : Response.Refused.class);
            model = isMade ? after : model;
        }
    }

    /** Adds a random condition to the list and returns whether it holds in the model. */
    private boolean condition(List<Txn.Condition> conditions) {
        String name = key();
        byte[] key = bytes(name);
        Held held = model.get(name);
        boolean isSeven = held != null && held.value.equals("7");
        long ttlMs = held == null ? 0 : held.endMs == NEVER ? NEVER : held.endMs - timeMs;
        List<Map.Entry<Txn.Condition, Boolean>> all = List.of(
                Map.entry(Txn.Condition.absent(key), held == null),
                Map.entry(Txn.Condition.exists(key), held != null),
                Map.entry(Txn.Condition.value(key, bytes("7")), isSeven),
                Map.entry(Txn.Condition.valueIsNot(key, bytes("7")), !isSeven),
                Map.entry(Txn.Condition.ttlBelow(key, 40), held != null && ttlMs < 40),
                Map.entry(Txn.Condition.hasNoTtl(key), ttlMs == NEVER));
        Map.Entry<Txn.Condition, Boolean> one = all.get(random.nextInt(all.size()));
        conditions.add(one.getKey());
        return one.getValue();
    }

    private Txn.Write write() {
        byte[] key = bytes(key());
        long ttlMs = 1L + random.nextInt(100);
        return switch (random.nextInt(9)) {
            case 0 -> Txn.Write.put(key, bytes("7"), Txn.KEEP_TTL);
            case 1 -> Txn.Write.append(key, bytes("x"));
            case 2 -> Txn.Write.delete(key);
            case 3 -> Txn.Write.incr(key, -3);
            case 4 -> Txn.Write.expire(key, ttlMs);
            case 5 -> Txn.Write.persist(key);
            default -> Txn.Write.put(key, bytes("7"), ttlMs);
        };
    }

    /**
     * Applies a write to the given model state.
     *
     * @return false if the write fails
     */
    private boolean apply(Txn.Write write, Map<String, Held> keys) {
        String key = string(write.key());
        Held old = keys.get(key);
        long keptMs = old == null ? NEVER : old.endMs;
        long endMs = write.number() == 0 ? NEVER : timeMs + write.number();
        switch (write.action()) {
            case PUT -> keys.put(key, new Held(string(write.value()), write.number() == Txn.KEEP_TTL ? keptMs : endMs));
            case APPEND -> keys.put(key, new Held((old == null ? "" : old.value) + string(write.value()), keptMs));
            case DELETE -> keys.remove(key);
            case EXPIRE -> keys.computeIfPresent(key, (same, held) -> new Held(held.value, endMs));
            default -> {
                if (old != null && old.value.contains("x")) {
                    return false;
                }
                keys.put(key, new Held("" + ((old == null ? 0 : Long.parseLong(old.value)) + write.number()), keptMs));
            }
        }
        return true;
    }

    private String key() {
        return "{a}" + random.nextInt(KEYS);
    }

    private Request.Tag tag() {
        seq++;
        return KvBox.tag(1, seq, seq);
    }
}
