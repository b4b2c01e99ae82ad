package kvctl.cluster;

import java.util.Collection;
import kvctl.client.KvClient;
import kvctl.cluster.view.Survey;
import kvctl.cluster.view.Time;
import kvctl.protocol.ShardMap;
import kvctl.text.UserException;

/**
 * A cluster and all that can be done to it, whoever runs its nodes. Who uses it neither sleeps nor reads another clock:
 * time passes in {@link #await} only, so it may be virtual. Nodes go by their names.
 *
 * <p>Used by one thread; what {@link #later} runs, and what waits for an answer of a client, may run on another.
 * Methods that do something throw a {@link UserException} if it was not done.
 */
public interface Cluster extends Time {
    /** A cluster for a program's own tests: so many nodes, and one group that has a leader. */
    static LocalCluster start(int nodes) {
        return LocalCluster.start(nodes);
    }

    /** Its nodes and groups as they were when this was opened. */
    ShardMap map();

    /** What these nodes say now. Those that don't answer within {@code ms} are missing. */
    Survey look(Collection<String> nodes, long ms);

    /**
     * A connection of its own, which the caller closes.
     *
     * @param place node beside which the client counts as being, so that faults of its links are the client's, too; null:
     *     none
     * @param timeoutMs most time for a request
     */
    KvClient client(String place, long timeoutMs);

    // --- faults and processes ---

    /** Puts a fault in force in all nodes that have a part in it. @param seed of its dice */
    ActiveFault make(FaultSpec fault, long seed);

    /** Ends these nodes at once, without a warning. */
    void kill(Collection<String> nodes);

    /** Starts nodes that don't run, and does not wait until they answer. */
    void start(Collection<String> nodes);

    /** A fault that was made. */
    interface ActiveFault {
        /** As {@code kvctl faults} lists it. */
        String id();

        /** Ends it, wherever it is in force; may be repeated. */
        void heal();
    }
}
