package kvctl.node.kv;

import java.util.ArrayList;
import java.util.List;
import kvctl.node.kv.command.ShardChunk;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.ProtocolException;

/**
 * The bytes in a chunk behind its CRC32C: records of a kind (1), a key without its shard and, if there is one, a row, each
 * with its length as a varint before it. Rows travel as they are stored, with their own CRC32C; the receiver puts the
 * shard before the keys, so a chunk can't touch another shard.
 */
final class ChunkRows {
    /** The codes are in logs on disk: never reuse one. */
    private static final int KEY = 1;

    private static final int NO_KEY = 2;
    private static final int SESSION = 3;
    private static final int NO_SESSION = 4;
    private static final int COUNTS = 5;
    private static final int TIME = 6;
    private static final int UPGRADED = 7;

    /** Bytes of the latest events that go along with a shard. */
    private static final int EVENTS_BYTES = 256 << 10;

    /** Takes what is in a chunk; {@code plainKey} is without the shard, a null {@code row} means that there is none. */
    interface Taker {
        void key(byte[] plainKey, byte[] row);

        void session(byte[] plainKey, byte[] row);

        /** Everything else that the source knew of the shard. */
        void counts(BytesReader counts) throws ProtocolException;

        /** The time of a shard that has one, and its latest events; they follow the counts. */
        void time(long timeMs, RecentEvents.Tail events);

        /** Receives the version floor of an upgraded shard; it follows the counts. */
        void upgraded(long versionFloor);
    }

    private ChunkRows() {}

    static void key(BytesWriter out, byte[] key, byte[] row) {
        write(out, row == null ? NO_KEY : KEY, key, row);
    }

    static void session(BytesWriter out, byte[] key, byte[] row) {
        write(out, row == null ? NO_SESSION : SESSION, key, row);
    }

    static void counts(BytesWriter out, Shard shard) {
        out.u8(COUNTS);
        shard.writeCounts(out);
        if (shard.isUpgraded) {
            out.u8(UPGRADED);
            out.varint(shard.versionFloor);
        }
        if (shard.isTimed()) {
            RecentEvents.Tail tail = shard.events.tail(EVENTS_BYTES);
            out.u8(TIME);
            out.varint(shard.timeMs);
            out.varint(tail.completeAfter());
            out.varint(tail.events().size());
            tail.events().forEach(event -> event.write(out));
        }
    }

    private static RecentEvents.Tail readEvents(BytesReader in) throws ProtocolException {
        long completeAfter = in.varint();
        List<KeyEvent> events = new ArrayList<>();
        for (int left = in.count(4); left > 0; left--) {
            events.add(KeyEvent.read(in));
        }
        return new RecentEvents.Tail(events, completeAfter);
    }

    private static void write(BytesWriter out, int kind, byte[] key, byte[] row) {
        out.u8(kind);
        out.varint(key.length - Shard.KEY_BYTES);
        out.raw(key, Shard.KEY_BYTES, key.length - Shard.KEY_BYTES);
        if (row != null) {
            out.bytes(row);
        }
    }

    /** @throws ProtocolException if these are not such records */
    static void read(byte[] rows, Taker taker) throws ProtocolException {
        BytesReader in = new BytesReader(rows, ShardChunk.CRC_BYTES, rows.length);
        while (in.remaining() > 0) {
            int kind = in.u8();
            switch (kind) {
                case KEY -> taker.key(in.bytes(), in.bytes());
                case NO_KEY -> taker.key(in.bytes(), null);
                case SESSION -> taker.session(in.bytes(), in.bytes());
                case NO_SESSION -> taker.session(in.bytes(), null);
                case COUNTS -> taker.counts(in);
                case TIME -> taker.time(in.varint(), readEvents(in));
                case UPGRADED -> taker.upgraded(in.varint());
                default -> throw new ProtocolException("unknown kind of row " + kind);
            }
        }
    }
}
