package kvctl.swarm;

import java.util.Collections;
import java.util.List;
import java.util.Set;

/**
 * The parameters of one part of a load. Each phase works on the data that the earlier phases left.
 *
 * @param valueSizes the sizes in bytes from which each write picks one
 * @param ttlMs the TTL that {@link Operation#TTL} sets
 * @param keys the keys that the phase uses
 * @param clients the clients that send the requests
 * @param hasConditions whether half of the puts and transactions are conditional
 * @param isPreload whether the phase ends as soon as it has written each of its keys
 */
record Phase(
        Set<Operation> operations,
        List<Integer> valueSizes,
        long ttlMs,
        KeyRange keys,
        Clients clients,
        boolean hasConditions,
        boolean isPreload) {
    /** A range of key indexes, which the clients visit in ascending or in random order. */
    record KeyRange(int first, int count, boolean isAscending) {
        int end() {
            return first + count;
        }
    }

    /**
     * The clients of a phase.
     *
     * @param pipelineDepth the number of requests that a client sends before it waits for the responses
     * @param slowReaders the number of additional clients that request values and read the responses slowly
     * @param isOversubscribed whether one round of requests is more work than fits into the phase, so that the clients
     *     cancel their requests when the phase ends
     */
    record Clients(Protocol protocol, int count, int pipelineDepth, int slowReaders, boolean isOversubscribed) {}

    int maxValueBytes() {
        return Collections.max(valueSizes);
    }

    boolean storesValues() {
        return operations.stream().anyMatch(Operation::storesValue);
    }

    @Override
    public String toString() {
        return (isPreload ? "preload " : "") + operations
                + (operations.contains(Operation.TTL) ? " with a TTL of " + ttlMs + " ms" : "")
                + (hasConditions ? " with conditions" : "")
                + ", values of " + valueSizes + " bytes, " + (keys.isAscending() ? "ascending" : "random") + " keys "
                + keys.first() + ".." + (keys.end() - 1) + ", " + clients.count() + " " + clients.protocol()
                + " clients, pipeline depth " + clients.pipelineDepth() + ", " + clients.slowReaders()
                + " slow readers" + (clients.isOversubscribed() ? ", oversubscribed" : "");
    }
}
