package kvctl.node.kv.command;

import java.util.List;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;

/**
 * A command that takes effect once for its tag, however often it stands in the log (HAZARDS E1). The tag's bytes there:
 * sessionMs (varint), sessionRandom (8), seq (varint), seq - answeredBelow (varint).
 */
public sealed interface DeduplicatedCommand permits WriteCommand, TxnCommand, RestoreCommand {
    int shardId();

    Request.Tag tag();

    /** Those that it may change. */
    List<byte[]> keys();

    /** The shard's time when the leader proposed it; 0 if time does not matter to it. */
    default long stampMs() {
        return 0;
    }

    /** @throws IllegalStateException if the bytes are no such command: the log is damaged or too new */
    static DeduplicatedCommand decode(byte[] bytes) {
        if (TxnCommand.is(bytes)) {
            return TxnCommand.decode(bytes);
        }
        return RestoreCommand.is(bytes) ? RestoreCommand.decode(bytes) : WriteCommand.decode(bytes);
    }

    /** Sessions begin after 1970, so (0, 0) is below all of them; nobody has the answers of writes yet to come. */
    static boolean isSane(Request.Tag tag) {
        long beganMs = tag.isNamed() ? tag.sentMs() : tag.sessionMs();
        return beganMs > 0 && tag.seq() > 0 && tag.answeredBelow() >= 0 && tag.answeredBelow() <= tag.seq();
    }

    static void writeTag(BytesWriter out, Request.Tag tag) {
        out.varint(tag.sessionMs());
        out.u64(tag.sessionRandom());
        out.varint(tag.seq());
        out.varint(tag.seq() - tag.answeredBelow());
    }

    static Request.Tag readTag(BytesReader in) throws ProtocolException {
        long sessionMs = in.varint();
        long sessionRandom = in.u64();
        long seq = in.varint();
        Request.Tag tag = new Request.Tag(sessionMs, sessionRandom, seq, seq - in.varint());
        if (!isSane(tag)) {
            throw new ProtocolException("a tag makes no sense");
        }
        return tag;
    }
}
