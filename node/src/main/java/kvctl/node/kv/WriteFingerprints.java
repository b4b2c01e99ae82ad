package kvctl.node.kv;

import com.dynatrace.hash4j.hashing.HashStream64;
import com.dynatrace.hash4j.hashing.Hashing;
import kvctl.node.kv.command.DeduplicatedCommand;
import kvctl.node.kv.command.TxnCommand;
import kvctl.node.kv.command.WriteCommand;
import kvctl.protocol.Request;
import kvctl.protocol.Txn;

/**
 * Computes write fingerprints, which distinguish a retry from a different write that reuses the same request id. A
 * fingerprint is a 32-bit hash of everything in a command that a retry repeats, so it excludes the request id and the
 * leader's timestamp. Fingerprints are stored in session rows, so the hash function and its input must never change.
 */
final class WriteFingerprints {
    /**
     * The placeholder fingerprint of a write result that was stored before its shard was upgraded to record
     * fingerprints.
     */
    static final int NONE = 0;

    /** The stream is reused, because creating one costs more than hashing a small write. */
    private final HashStream64 hash = Hashing.xxh3_64().hashStream();

    /** Returns the fingerprint of a command, which is never {@link #NONE}. */
    int of(DeduplicatedCommand command) {
        hash.reset();
        if (command instanceof WriteCommand wrapped) {
            Request.Write write = wrapped.write();
            hash.putInt(write.op().logCode()).putByteArray(write.key());
            hash.putLong(write.expectedVersion()).putByteArray(write.value());
        } else if (command instanceof TxnCommand wrapped) {
            hash.putInt(-1).putInt(wrapped.txn().conditions().size());
            for (Txn.Condition each : wrapped.txn().conditions()) {
                hash.putInt(each.test().ordinal()).putByteArray(each.key());
                hash.putLong(each.number()).putByteArray(each.value());
            }
            for (Txn.Write each : wrapped.txn().writes()) {
                hash.putInt(each.action().ordinal()).putByteArray(each.key());
                hash.putLong(each.number()).putByteArray(each.value());
            }
        } else {
            hash.putInt(-2);
            command.keys().forEach(hash::putByteArray);
        }
        int fingerprint = hash.getAsInt();
        return fingerprint == NONE ? 1 : fingerprint;
    }

    /** Returns whether the command can be a retry of the one that produced the stored result. */
    boolean matchesCachedWrite(DeduplicatedCommand command, CachedWriteResult cached) {
        return cached.fingerprint() == NONE
                ? couldHaveProducedResult(command, cached)
                : cached.fingerprint() == of(command);
    }

    /**
     * Returns whether the command could have produced a result that has no fingerprint. Only the kind of command and,
     * for a put, the value size can be compared.
     */
    private static boolean couldHaveProducedResult(DeduplicatedCommand command, CachedWriteResult result) {
        Request.Write write = command instanceof WriteCommand wrapped ? wrapped.write() : null;
        boolean isTxn = command instanceof TxnCommand;
        return switch (result.kind()) {
            case CachedWriteResult.WRITTEN ->
                write == null ? !isTxn : write.op().extendsValue() || write.value().length == result.detail();
            case CachedWriteResult.UNCHANGED ->
                write == null ? !isTxn : write.op().hasVersion();
            case CachedWriteResult.VALUE_TOO_LARGE -> true;
            default -> isTxn;
        };
    }
}
