package kvctl.node.kv;

import java.util.ArrayList;
import java.util.List;
import kvctl.node.kv.command.ShardChunk;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.ProtocolException;

/**
 * Encodes and decodes the payload of a {@link ShardChunk}, which follows its CRC32C. The payload is a sequence of
 * records. A key or session record consists of the record type (1 byte), the key without its shard prefix and, unless
 * it was deleted, the row; key and row are each preceded by their length as a varint.
 *
 * <p>Rows are sent exactly as they are stored, including their own CRC32C. The receiver adds the shard prefix to the
 * keys, so a chunk cannot modify another shard.
 */
final class ChunkRows {
    /** The record type codes are stored in logs on disk, so a code must never be reused. */
    private static final int KEY = 1;

    private static final int NO_KEY = 2;
    private static final int SESSION = 3;
    private static final int NO_SESSION = 4;
    private static final int COUNTS = 5;
    private static final int TIME = 6;
    private static final int UPGRADED = 7;

    /** The maximum size of the recent watch events that migrate with a shard. */
    private static final int EVENTS_BYTES = 256 << 10;

    /**
     * Receives the decoded records of a chunk. A {@code plainKey} has no shard prefix, and a null {@code row} means
     * that the row was deleted.
     */
    interface Taker {
        void key(byte[] plainKey, byte[] row);

        void session(byte[] plainKey, byte[] row);

        /** Receives the shard's counters: its version, key count, size, session count and session floor. */
        void counts(BytesReader counts) throws ProtocolException;

        /**
         * Receives the shard clock and the recent watch events of a shard that uses its clock. This record follows the
         * counters.
         */
        void time(long timeMs, RecentEvents.Tail events);

        /** Receives the version floor of an upgraded shard. This record follows the counters. */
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

    /**
     * Decodes the payload of a chunk and passes each record to the visitor.
     *
     * @throws ProtocolException if the payload is malformed
     */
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
