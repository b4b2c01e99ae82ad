package kvctl.node.kv.command;

import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;

/**
 * Rows of a backup as they stand in the log. Bytes: op (1), shard (varint), tag as {@link DeduplicatedCommand} has it, version and stamp (varints),
 * then up to the end key, value (each with its length as a varint), version and time to live (varints) of each row. There is room for
 * more codes of {@link MoveCommand} before these.
 *
 * @param keepsVersions true for the two codes of older releases, which are only decoded. Their rows keep the versions of the backup
 *     and produce no events. The first code has neither a stamp nor times to live.
 */
public record RestoreCommand(
        int shardId, Request.Tag tag, long version, long stampMs, List<Response.Row> rows, boolean keepsVersions)
        implements DeduplicatedCommand {
    private static final int LEGACY_CODE = 32;
    private static final int LEGACY_CODE_WITH_TTLS = 34;
    private static final int CODE = 36;

    /** Most that lengths and version take. */
    private static final int ROW_BYTES = 16;

    public static boolean is(byte[] bytes) {
        return bytes.length > 0 && (bytes[0] == CODE || bytes[0] == LEGACY_CODE || bytes[0] == LEGACY_CODE_WITH_TTLS);
    }

    /**
     * @param stampMs the shard's time if a row has an end, else 0
     * @throws IllegalArgumentException with a line for the user if a row can't be in that shard; nothing was written
     */
    public static byte[] encode(Request.Restore restore, int shards, long stampMs) {
        String problem = DeduplicatedCommand.isSane(restore.tag())
                        && restore.version() >= 0
                        && restore.version() <= Limits.RESTORED_VERSION_MAX
                ? null
                : "its tag or version makes no sense";
        long bytes = 0;
        for (Response.Row row : restore.rows()) {
            problem = problem == null ? problem(restore, row, shards) : problem;
            bytes += row.key().length + row.value().length + ROW_BYTES;
        }
        if (problem == null && bytes > Limits.ENTRY_MAX_BYTES) {
            problem = "it has " + bytes + " bytes; the limit is " + Limits.ENTRY_MAX_BYTES;
        }
        if (problem != null) {
            throw new IllegalArgumentException("Shard " + restore.shardId() + " can't be restored: " + problem + ".");
        }
        BytesWriter out = new BytesWriter((int) bytes + 60);
        out.u8(CODE);
        out.varint(restore.shardId());
        DeduplicatedCommand.writeTag(out, restore.tag());
        out.varint(restore.version());
        out.varint(stampMs);
        for (Response.Row row : restore.rows()) {
            out.bytes(row.key());
            out.bytes(row.value());
            out.varint(row.version());
            out.varint(row.ttlMs());
        }
        return out.toBytes();
    }

    private static String problem(Request.Restore restore, Response.Row row, int shards) {
        if (Limits.problem(row.key(), row.value()) != null || Limits.ttlProblem(row.ttlMs()) != null) {
            return "a key, value or time to live is over its limit";
        }
        if (Shards.of(row.key(), shards) != restore.shardId()) {
            return "a key belongs to shard " + Shards.of(row.key(), shards);
        }
        return row.version() >= 1 && row.version() <= restore.version() ? null : "a key's version is above the shard's";
    }

    /** @throws IllegalStateException if the bytes are not what {@link #encode} writes: the log is damaged or too new */
    public static RestoreCommand decode(byte[] bytes) {
        try {
            BytesReader in = new BytesReader(bytes, 1, bytes.length);
            int shardId = in.varint(Limits.SHARDS_MAX - 1);
            Request.Tag tag = DeduplicatedCommand.readTag(in);
            long version = in.varint();
            boolean withTtls = bytes[0] != LEGACY_CODE;
            long stampMs = withTtls ? in.varint() : 0;
            List<Response.Row> rows = new ArrayList<>();
            while (in.remaining() > 0) {
                rows.add(new Response.Row(in.bytes(), in.bytes(), in.varint(), withTtls ? in.varint() : 0));
            }
            return new RestoreCommand(shardId, tag, version, stampMs, rows, bytes[0] != CODE);
        } catch (ProtocolException e) {
            throw new IllegalStateException("an entry holds no rows of a backup: " + e.getMessage(), e);
        }
    }

    @Override
    public List<byte[]> keys() {
        return rows.stream().map(Response.Row::key).toList();
    }
}
