package kvctl.node.kv;

import static kvctl.node.kv.KvFixture.bytes;
import static kvctl.node.kv.KvFixture.decodeUtf8;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.Stream;
import kvctl.node.kv.command.ShardChunk;
import kvctl.protocol.BytesReader;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/** Parses the transactions of a {@link KvScript}, and formats its output. */
final class KvScriptSyntax {
    private KvScriptSyntax() {}

    static Txn parseTxn(String text) {
        String[] parts = text.replaceFirst("^if ", "").split(" then ");
        List<Txn.Condition> conditions = parts.length == 1
                ? List.of()
                : splitSteps(parts[0]).map(KvScriptSyntax::parseCondition).toList();
        return new Txn(
                conditions,
                splitSteps(parts[parts.length - 1])
                        .map(KvScriptSyntax::parseWrite)
                        .toList());
    }

    private static Stream<String[]> splitSteps(String text) {
        return Stream.of(text.split(", ")).map(step -> step.split(" "));
    }

    private static Txn.Condition parseCondition(String[] args) {
        return switch (args[1]) {
            case "exists" -> Txn.Condition.exists(args[0]);
            case "absent" -> Txn.Condition.absent(args[0]);
            case "is" -> Txn.Condition.value(args[0], args[2]);
            case "is-not" -> Txn.Condition.valueIsNot(args[0], args[2]);
            case "version" -> Txn.Condition.version(args[0], Long.parseLong(args[2]));

            default -> throw new IllegalArgumentException("no such condition: " + args[1]);
        };
    }

    private static Txn.Write parseWrite(String[] args) {
        return switch (args[0]) {
            case "put" -> Txn.Write.put(bytes(args[1]), bytes(args[2]), args.length > 3 ? parseTtlMs(args[3]) : 0);
            case "append" -> Txn.Write.append(args[1], args[2]);
            case "delete" -> Txn.Write.delete(args[1]);
            case "incr" -> Txn.Write.incr(args[1], Long.parseLong(args[2]));
            case "expire" -> Txn.Write.expire(bytes(args[1]), Long.parseLong(args[2]));
            case "persist" -> Txn.Write.persist(args[1]);
            default -> throw new IllegalArgumentException("no such write: " + args[0]);
        };
    }

    private static long parseTtlMs(String token) {
        return token.equals("keep-ttl") ? Txn.KEEP_TTL : Long.parseLong(token);
    }

    static String format(Response response) {
        String result = describe(response);
        return response.index() == 0
                ? result
                : "%-48s [g%d index %d]".formatted(result, response.groupId(), response.index());
    }

    private static String describe(Response response) {
        if (response instanceof Response.Value r) {
            return "\"" + decodeUtf8(r.value()) + "\", version " + r.version()
                    + (r.ttlMs() == 0 ? "" : ", TTL " + r.ttlMs() + " ms");
        } else if (response instanceof Response.NotFound r) {
            return "not found, shard version " + r.shardVersion();
        } else if (response instanceof Response.Written r) {
            return "written, version " + r.version() + ", length " + r.valueBytes();
        } else if (response instanceof Response.Unchanged r) {
            return "unchanged, key version " + r.version() + ", shard version " + r.shardVersion();
        } else if (response instanceof Response.Committed r) {
            return "committed, version " + r.version() + (r.sum() == 0 ? "" : ", sum " + r.sum());
        } else if (response instanceof Response.Unmet r) {
            return "condition " + (r.condition() + 1) + " failed, key version " + r.version();
        } else if (response instanceof Response.Refused r) {
            return r.code() + (r.code().definite() ? "" : " (outcome unknown)") + ": " + r.message();
        }
        return response instanceof Response.Ok ? "ok" : response.toString();
    }

    static String format(ShardState shard) {
        return shard.status() + " in configuration " + shard.configNumber()
                + (shard.peerGroupId() == 0 ? "" : ", peer g" + shard.peerGroupId());
    }

    static String format(ShardChunk chunk) {
        String progress =
                chunk.changesLeft() == Integer.MAX_VALUE ? "more rows follow" : "changes left: " + chunk.changesLeft();
        ChunkPrinter printer = new ChunkPrinter();
        try {
            MigrationChunkCodec.read(chunk.rows(), printer);
        } catch (ProtocolException e) {
            throw new AssertionError(e);
        }
        return (chunk.isLast() ? "last chunk" : "chunk, " + progress) + printer.lines;
    }

    private static final class ChunkPrinter implements MigrationChunkCodec.ChunkRecordVisitor {
        final StringBuilder lines = new StringBuilder();

        private void print(String line) {
            lines.append("\n    ").append(line);
        }

        @Override
        public void visitKey(byte[] plainKey, byte @Nullable [] row) {
            print("key " + decodeUtf8(plainKey)
                    + (row == null ? " deleted" : " = " + decodeUtf8(KvRowCodec.value(row))));
        }

        @Override
        public void visitSession(byte[] plainKey, byte @Nullable [] row) {
            print("session " + ByteBuffer.wrap(plainKey).getLong() + (row == null ? " deleted" : ""));
        }

        @Override
        public void visitShardCounters(BytesReader counters) throws ProtocolException {
            ShardMetadata shard = new ShardMetadata(0);
            ShardCounts.Totals totals = shard.decodeCounters(counters);
            print("shard version " + shard.version + ", key count " + totals.keys() + ", " + totals.bytes() + " bytes");
        }

        @Override
        public void visitClockAndWatchEvents(long timeMs, WatchEventBuffer.RecentEventBatch events) {
            print("shard clock " + timeMs + " ms");
        }

        @Override
        public void visitWallClock(long wallClockMs) {}

        @Override
        public void visitMinKeyVersion(long versionFloor) {
            if (versionFloor > 0) {
                print("minimum key version " + versionFloor);
            }
        }
    }
}
