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
    enum TrafficType {
        MESSAGES,
        CLIENTS
    }

    private final Fault fault;
    private final SplittableRandom messageRandom;
    private final SplittableRandom clientRandom;
    private final AtomicLong hitCount = new AtomicLong();
    private final AtomicLong overflowCount = new AtomicLong();

    ActiveFault(Fault fault, SplittableRandom random) {
        this.fault = fault;
        this.messageRandom = random.split();
        this.clientRandom = random.split();
    }

    Fault fault() {
        return fault;
    }

    long hitCount() {
        return hitCount.get();
    }

    void recordHit() {
        hitCount.incrementAndGet();
    }

    long overflowCount() {
        return overflowCount.get();
    }

    /** Records that this fault dropped an item because the queue of delayed items was full. */
    void recordOverflow() {
        recordHit();
        overflowCount.incrementAndGet();
    }

    SplittableRandom randomSourceFor(TrafficType traffic) {
        return traffic == TrafficType.MESSAGES ? messageRandom : clientRandom;
    }
}
