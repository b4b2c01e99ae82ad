package kvctl.node.kv;

import static kvctl.node.kv.KvFixture.appendRequest;
import static kvctl.node.kv.KvFixture.bytes;
import static kvctl.node.kv.KvFixture.encodeWrite;
import static kvctl.node.kv.KvFixture.putRequest;
import static kvctl.node.kv.KvFixture.requestId;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.function.Function;
import kvctl.node.kv.command.TxnCommand;
import kvctl.protocol.Request;
import kvctl.protocol.Txn;
import org.junit.jupiter.api.Test;

/** Counts how often an append copies a large value, from the memory that applying the append allocates. */
final class AppendCostTest {
    private static final int VALUE_BYTES = 1 << 20;

    @Test
    void appendDoesNotCopyTheValue() {
        assertThat(countCopies(id -> encodeWrite(appendRequest(id, "key", "!"))))
                .isZero();
    }

    @Test
    void appendInTransactionCopiesTheValueAtMostTwice() {
        Txn txn = Txn.of(Txn.Write.append(bytes("key"), bytes("!")));
        assertThat(countCopies(id -> new TxnCommand(KvFixture.shardOf("key"), id, 1, txn).encode()))
                .isLessThanOrEqualTo(2);
    }

    private static long countCopies(Function<Request.WriteId, byte[]> encodeAppend) {
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        KvFixture replica = new KvFixture();
        replica.disableAutomaticMaintenance();
        replica.applyOne(encodeWrite(putRequest(requestId(1, 1), "key", "v".repeat(VALUE_BYTES))));
        replica.applyOne(encodeAppend.apply(requestId(1, 2))); // Loads the classes.

        long bytesBefore = threads.getCurrentThreadAllocatedBytes();
        replica.applyOne(encodeAppend.apply(requestId(1, 3)));
        long allocatedBytes = threads.getCurrentThreadAllocatedBytes() - bytesBefore;

        assertThat(replica.getString("key")).hasSize(VALUE_BYTES + 2).endsWith("v!!");
        return allocatedBytes / VALUE_BYTES;
    }
}
