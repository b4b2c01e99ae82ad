package kvctl.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Checks one key by using the Raft log order as the candidate linearization, which is the cheapest check. If the
 * register model accepts that order and it respects real-time order, the key is linearizable. A mismatch proves
 * nothing: the response to a retried write carries the log index of the first attempt, which after a shard migration
 * refers to another group's log.
 */
final class LogOrderChecker {
    /**
     * Orders operations by log index, then writes before reads, then by version, then by invocation time. An index belongs
     * to one write (possibly a CAS or delete that changed nothing) or to a batch of puts, and to all reads that saw it as
     * the last applied entry.
     */
    private static final Comparator<Operation> LOG_ORDER = Comparator.comparingLong(Operation::index)
            .thenComparing(Operation::isWrite, Comparator.reverseOrder())
            .thenComparingLong(Operation::version)
            .thenComparingLong(Operation::startNs);

    private LogOrderChecker() {}

    /**
     * Returns true if the Raft log order is a valid linearization of the key's operations, and false if it is not or if
     * the log order is unknown.
     */
    static boolean isValidLinearization(List<Operation> operations) {
        List<Operation> order = new ArrayList<>(operations.size());
        for (Operation op : operations) {
            if (!op.hasCompletedWithResult()) {
                continue; // An operation without a response need not have taken effect.
            }
            boolean hasLogPosition = op.index() != Operation.NO_INDEX
                    && op.groupId() != Operation.NO_GROUP
                    && (order.isEmpty() || op.groupId() == order.get(0).groupId());
            if (!hasLogPosition) {
                return false;
            }
            order.add(op);
        }
        order.sort(LOG_ORDER);
        RegisterModel state = RegisterModel.INITIAL;
        long latestStartNs = Long.MIN_VALUE;
        for (Operation op : order) {
            latestStartNs = Math.max(latestStartNs, op.startNs());
            List<RegisterModel> after = state.nextStates(op);
            if (op.endNs() < latestStartNs || after.isEmpty()) {
                return false;
            }
            state = after.get(0);
        }
        return true;
    }
}
