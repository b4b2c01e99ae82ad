package kvctl.node.fault;

import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.protocol.Fault;

/** An active fault rule with its random sources and hit counters. This state is preserved when other rules change. */
final class ActiveFault {
    /**
     * The kind of traffic that a rule is applied to. Each kind has its own random source, because peer messages and
     * client traffic are handled on different threads and must not affect each other's random sequence.
     */
    enum Traffic {
        MESSAGES,
        CLIENTS
    }

    private final Fault fault;
    private final SplittableRandom ofMessages;
    private final SplittableRandom ofClients;
    private final AtomicLong hits = new AtomicLong();
    private final AtomicLong lost = new AtomicLong();

    ActiveFault(Fault fault, SplittableRandom dice) {
        this.fault = fault;
        this.ofMessages = dice.split();
        this.ofClients = dice.split();
    }

    Fault fault() {
        return fault;
    }

    long hits() {
        return hits.get();
    }

    void hit() {
        hits.incrementAndGet();
    }

    long lost() {
        return lost.get();
    }

    /** Records a hit in which an item was dropped because the queue of delayed items was full. */
    void hitAndLose() {
        hit();
        lost.incrementAndGet();
    }

    SplittableRandom dice(Traffic traffic) {
        return traffic == Traffic.MESSAGES ? ofMessages : ofClients;
    }
}
