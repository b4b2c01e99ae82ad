package kvctl.protocol;

/** Encodes and decodes the bodies of the requests and responses of watches. */
final class WatchCodec {
    private static final KeyEvent.Scope[] SCOPES = KeyEvent.Scope.values();

    /** Limits the targets decoded from one list, because small ones take far more heap than wire bytes. */
    private static final int MAX_TARGETS = 1024;

    private WatchCodec() {}

    static void write(BytesWriter out, Request.Watch watch) {
        out.varint(watch.shardId());
        out.u8(watch.scope().ordinal());
        out.bytes(watch.watched());
        out.varint(watch.afterVersion() + 1);
        out.varint(watch.waitMs());
    }

    static Request.Watch readWatch(BytesReader in) throws ProtocolException {
        return new Request.Watch(readShardId(in), readScope(in), in.bytes(), in.varint() - 1, in.varint());
    }

    static void write(BytesWriter out, Request.PollStream poll) {
        out.varint(poll.groupId());
        out.u64(poll.streamId());
        out.varint(poll.token());
        out.writeList(poll.addedShards(), (writer, shard) -> {
            writer.varint(shard.shardId());
            writer.varint(shard.afterVersion() + 1);
        });
        out.writeList(poll.addedTargets(), WatchCodec::writeTarget);
        out.writeList(poll.removedTargets(), WatchCodec::writeTarget);
        out.varint(poll.waitMs());
    }

    static Request.PollStream readPoll(BytesReader in) throws ProtocolException {
        return new Request.PollStream(
                in.varintAsInt(),
                in.u64(),
                in.varint(),
                in.readList(2, Limits.MAX_SHARDS, WatchCodec::readShardPosition),
                in.readList(2, MAX_TARGETS, WatchCodec::readTarget),
                in.readList(2, MAX_TARGETS, WatchCodec::readTarget),
                in.varint());
    }

    static void write(BytesWriter out, Request.InterruptPoll interrupt) {
        out.varint(interrupt.groupId());
        out.u64(interrupt.streamId());
        out.varint(interrupt.token());
    }

    static Request.InterruptPoll readInterrupt(BytesReader in) throws ProtocolException {
        return new Request.InterruptPoll(in.varintAsInt(), in.u64(), in.varint());
    }

    static void write(BytesWriter out, Response.StreamUpdate update) {
        out.varint(update.token());
        out.writeList(update.ranges(), WatchCodec::writeRange);
        out.writeList(update.movedShards(), (writer, shardId) -> writer.varint(shardId));
        out.varint(update.nextWaitMs());
        out.string(update.refusal());
    }

    static Response.StreamUpdate readUpdate(BytesReader in) throws ProtocolException {
        return new Response.StreamUpdate(
                in.varint(),
                in.readList(5, Limits.MAX_SHARDS, WatchCodec::readRange),
                in.readList(1, Limits.MAX_SHARDS, WatchCodec::readShardId),
                in.varint(),
                in.string());
    }

    private static Request.PollStream.ShardPosition readShardPosition(BytesReader in) throws ProtocolException {
        return new Request.PollStream.ShardPosition(readShardId(in), in.varint() - 1);
    }

    private static void writeTarget(BytesWriter out, WatchTarget target) {
        out.u8(target.scope().ordinal());
        out.bytes(target.bytes());
    }

    private static WatchTarget readTarget(BytesReader in) throws ProtocolException {
        return new WatchTarget(readScope(in), in.bytes());
    }

    private static void writeRange(BytesWriter out, Response.StreamUpdate.Range range) {
        out.varint(range.shardId());
        out.varint(range.afterVersion());
        out.varint(range.upToVersion());
        out.varint(range.currentVersion() + 1);
        out.writeList(range.events(), (writer, event) -> event.write(writer));
    }

    private static Response.StreamUpdate.Range readRange(BytesReader in) throws ProtocolException {
        return new Response.StreamUpdate.Range(
                readShardId(in),
                in.varint(),
                in.varint(),
                in.varint() - 1,
                in.readList(4, ResponseCodec.MAX_DECODED_ROWS, KeyEvent::read));
    }

    private static int readShardId(BytesReader in) throws ProtocolException {
        return in.varint(Limits.MAX_SHARDS - 1);
    }

    private static KeyEvent.Scope readScope(BytesReader in) throws ProtocolException {
        return SCOPES[in.varint(SCOPES.length - 1)];
    }
}
