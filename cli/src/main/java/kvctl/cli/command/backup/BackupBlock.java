package kvctl.cli.command.backup;

import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Response;

/** A part of a backup; the package's page has the bytes. */
sealed interface BackupBlock {
    /** First line of every backup. */
    byte[] MAGIC = {'k', 'v', 'c', 't', 'l', ' ', 'b', 'a', 'c', 'k', 'u', 'p', '\n'};

    int FORMAT = 1;

    /** Of length and checksum. */
    int HEADER_BYTES = 8;

    /**
     * The first one.
     *
     * @param release that wrote it
     * @param createdMs since 1970
     */
    record Head(String cluster, String release, long createdMs, int shards) implements BackupBlock {}

    /** Rows of this shard follow, and nothing that came of it before counts. */
    record Shard(int id, long version) implements BackupBlock {}

    record Rows(List<Response.Row> rows) implements BackupBlock {}

    /** The last one. */
    record End() implements BackupBlock {}

    /** Header and body of the part with this number. */
    default byte[] toBytes(long number) {
        BytesWriter out = new BytesWriter();
        out.u64(0);
        if (this instanceof Head head) {
            out.u8(1);
            out.varint(FORMAT);
            out.string(head.cluster());
            out.string(head.release());
            out.varint(head.createdMs());
            out.varint(head.shards());
        } else if (this instanceof Shard shard) {
            out.u8(2);
            out.varint(shard.id());
            out.varint(shard.version());
        } else if (this instanceof Rows rows) {
            boolean hasEnds = Response.Row.anyEnds(rows.rows()); // Without any, earlier releases can read the file.
            out.u8(hasEnds ? 5 : 3);
            for (Response.Row row : rows.rows()) {
                out.bytes(row.key());
                out.bytes(row.value());
                out.varint(row.version());
                if (hasEnds) {
                    out.varint(row.ttlMs());
                }
            }
        } else {
            out.u8(4);
        }
        out.setU32(0, out.size() - HEADER_BYTES);
        out.setU32(4, crc(number, out.array(), HEADER_BYTES, out.size() - HEADER_BYTES));
        return out.toBytes();
    }

    static int crc(long number, byte[] bytes, int from, int length) {
        BytesWriter place = new BytesWriter(8);
        place.u64(number);
        CRC32C crc = new CRC32C();
        crc.update(place.array(), 0, place.size());
        crc.update(bytes, from, length);
        return (int) crc.getValue();
    }

    /** @throws ProtocolException if a later release wrote it */
    static BackupBlock read(byte[] body) throws ProtocolException {
        BytesReader in = new BytesReader(body);
        int kind = in.u8();
        BackupBlock part = switch (kind) {
            case 1 -> readHead(in);
            case 2 -> new Shard(in.varint(Limits.SHARDS_MAX - 1), in.varint());
            case 3, 5 -> readRows(in, kind == 5);
            case 4 -> new End();
            default -> throw new ProtocolException("it has parts of the kind " + kind);
        };
        in.end();
        return part;
    }

    private static Head readHead(BytesReader in) throws ProtocolException {
        long format = in.varint();
        if (format != FORMAT) {
            throw new ProtocolException("its format is " + format);
        }
        return new Head(in.string(), in.string(), in.varint(), in.varint(Limits.SHARDS_MAX));
    }

    private static Rows readRows(BytesReader in, boolean hasEnds) throws ProtocolException {
        List<Response.Row> rows = new ArrayList<>();
        while (in.remaining() > 0) {
            rows.add(new Response.Row(in.bytes(), in.bytes(), in.varint(), hasEnds ? in.varint() : 0));
        }
        return new Rows(rows);
    }
}
