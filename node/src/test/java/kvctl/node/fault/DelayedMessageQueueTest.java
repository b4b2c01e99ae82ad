package kvctl.node.fault;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.IntStream;
import kvctl.protocol.Fault;
import kvctl.protocol.Limits;
import org.junit.jupiter.api.Test;

/** Tests how fault rules affect in-flight messages, using a clock that the test controls. */
class DelayedMessageQueueTest {
    private static final int MESSAGE_COUNT = 10_000;

    private final FaultRegistry faults = new FaultRegistry(1, 3, true);
    private final DelayedMessageQueue<Integer> queue = new DelayedMessageQueue<>(faults);
    private final List<Integer> delivered = new ArrayList<>();
    private List<ActiveFault> activeFaults;

    private LinkFaultRules createRules(Fault... kinds) {
        SplittableRandom random = new SplittableRandom(42);
        activeFaults = new ArrayList<>();
        for (Fault kind : kinds) {
            activeFaults.add(new ActiveFault(kind, random.split()));
        }
        return new LinkFaultRules(activeFaults, ActiveFault.TrafficType.MESSAGES);
    }

    private void enqueueMessages(LinkFaultRules rules, int count) {
        for (int i = 0; i < count; i++) {
            queue.enqueue(rules, i, 10, 0);
        }
    }

    private static List<Integer> integerRange(int count) {
        return IntStream.range(0, count).boxed().toList();
    }

    @Test
    void A5_dropRateMatchesProbabilityAndIsCounted() {
        for (int probability : List.of(100, 1000, 5000, 9000)) {
            LinkFaultRules rules = createRules(new Fault.Drop(1, 2, probability));
            delivered.clear();
            enqueueMessages(rules, MESSAGE_COUNT);
            queue.deliverDue(rules, 0, delivered::add);
            int lost = MESSAGE_COUNT - delivered.size();
            assertThat(lost).isBetween(probability - 200, probability + 200);
            assertThat(activeFaults.get(0).hitCount()).isEqualTo(lost);
            assertThat(delivered).isSorted();
        }
        LinkFaultRules dropAll = createRules(new Fault.Drop(1, 2, Fault.CERTAIN));
        enqueueMessages(dropAll, 100);
        assertThat(queue.isEmpty()).isTrue();
    }

    @Test
    void sameSeedDropsSameMessages() {
        List<Integer> first = new ArrayList<>();
        for (List<Integer> each : List.of(first, delivered)) {
            LinkFaultRules rules = createRules(new Fault.Drop(1, 2, 5000));
            enqueueMessages(rules, 100);
            queue.deliverDue(rules, 0, each::add);
        }
        assertThat(delivered).isEqualTo(first).isNotEqualTo(integerRange(100));
    }

    @Test
    void delayIsNeverShorterThanConfiguredAndPreservesOrder() {
        LinkFaultRules rules = createRules(new Fault.Delay(1, 2, 80, 0));
        enqueueMessages(rules, 100);
        queue.deliverDue(rules, 79, delivered::add);
        assertThat(delivered).isEmpty();
        assertThat(queue.nextDueMs(rules)).isEqualTo(80);
        queue.deliverDue(rules, 80, delivered::add);
        assertThat(delivered).isEqualTo(integerRange(100));
        assertThat(queue.nextDueMs(rules)).isEqualTo(Long.MAX_VALUE);
    }

    @Test
    void jitterStaysWithinBoundsAndPreservesOrder() {
        LinkFaultRules rules = createRules(new Fault.Delay(1, 2, 80, 20));
        TreeMap<Long, Integer> countsByDelay = new TreeMap<>();
        for (int i = 0; i < 200; i++) {
            queue.enqueue(rules, i, 10, 1000L * i);
            for (long now = 1000L * i; now < 1000L * (i + 1); now++) {
                int before = delivered.size();
                queue.deliverDue(rules, now, delivered::add);
                if (delivered.size() > before) {
                    countsByDelay.merge(now - 1000L * i, 1, Integer::sum);
                }
            }
        }
        assertThat(countsByDelay.firstKey()).isBetween(60L, 65L);
        assertThat(countsByDelay.lastKey()).isBetween(95L, 100L);
        enqueueMessages(rules, 100);
        delivered.clear();
        for (long now = 0; now <= 100; now++) {
            queue.deliverDue(rules, now, delivered::add);
        }
        assertThat(delivered).isEqualTo(integerRange(100));
    }

    @Test
    void A5_duplicatesFollowTheOriginalAtTheConfiguredRate() {
        LinkFaultRules rules = createRules(new Fault.Duplicate(1, 2, 3000));
        enqueueMessages(rules, MESSAGE_COUNT);
        queue.deliverDue(rules, 0, delivered::add);
        assertThat(delivered.size() - MESSAGE_COUNT).isBetween(2800, 3200);
        assertThat(delivered).isSorted();
        assertThat(activeFaults.get(0).hitCount()).isEqualTo(delivered.size() - MESSAGE_COUNT);
    }

    @Test
    void A5_reorderingDelaysSomeMessagesAndLosesNone() {
        LinkFaultRules rules = createRules(new Fault.Reorder(1, 2, 1000, 50));
        enqueueMessages(rules, MESSAGE_COUNT);
        queue.deliverDue(rules, 0, delivered::add);
        assertThat(MESSAGE_COUNT - delivered.size()).as("held back").isBetween(800, 1200);
        assertThat(delivered).as("the others keep their order").isSorted();
        queue.deliverDue(rules, 50, delivered::add);
        assertThat(delivered)
                .isNotEqualTo(integerRange(MESSAGE_COUNT))
                .containsExactlyInAnyOrderElementsOf(integerRange(MESSAGE_COUNT));
        assertThat(queue.isEmpty()).isTrue();
    }

    @Test
    void cloggedLinkBuffersMessagesAndDeliversInOrderWhenHealed() {
        LinkFaultRules rules = createRules(new Fault.Clog(1, 2));
        enqueueMessages(rules, 100);
        queue.deliverDue(rules, 1_000_000, delivered::add);
        assertThat(delivered).isEmpty();
        assertThat(queue.nextDueMs(rules)).as("only a heal releases it").isEqualTo(Long.MAX_VALUE);
        queue.deliverDue(null, 1_000_000, delivered::add);
        assertThat(delivered).isEqualTo(integerRange(100));
    }

    @Test
    void A10_inFlightMessagesAreLostWhenLinkIsCut() {
        LinkFaultRules delay = createRules(new Fault.Delay(1, 2, 80, 0));
        enqueueMessages(delay, 10);
        LinkFaultRules cut = createRules(new Fault.Delay(1, 2, 80, 0), new Fault.Cut(1, 2));
        queue.deliverDue(cut, 40, delivered::add);
        queue.enqueue(cut, 11, 10, 40);
        queue.deliverDue(null, 200, delivered::add);
        assertThat(delivered).isEmpty();
    }

    @Test
    void A1_queuedBytesAreBoundedPerLinkAndInTotalAndOverflowIsCounted() {
        LinkFaultRules rules = createRules(new Fault.Clog(1, 2));
        int size = 64 << 10;
        List<DelayedMessageQueue<Integer>> links = new ArrayList<>();
        for (int link = 0; link < 10; link++) {
            links.add(new DelayedMessageQueue<>(faults));
            for (int i = 0; i < 1000; i++) {
                links.get(link).enqueue(rules, i, size, 0);
            }
        }
        assertThat(links.get(0).size()).isEqualTo((int) (DelayedMessageQueue.MAX_LINK_BYTES / (size + 64)) + 1);
        assertThat(faults.delayedBytesCounter().get())
                .isBetween(DelayedMessageQueue.MAX_TOTAL_BYTES - 2L * size, DelayedMessageQueue.MAX_TOTAL_BYTES);
        int queued = links.stream().mapToInt(DelayedMessageQueue::size).sum();
        assertThat(activeFaults.get(0).overflowCount()).isEqualTo(10_000 - queued);
        assertThat(activeFaults.get(0).hitCount()).isEqualTo(10_000);
        links.forEach(link -> link.deliverDue(null, 0, delivered::add));
        assertThat(delivered).hasSize(queued);
        assertThat(faults.delayedBytesCounter().get()).isZero();
        links.forEach(link -> link.enqueue(rules, 1, size, 0));
        links.forEach(DelayedMessageQueue::clear);
        assertThat(faults.delayedBytesCounter().get()).isZero();
    }

    @Test
    void messagesWithLargestValuesAreNotDropped() {
        LinkFaultRules rules = createRules(new Fault.Clog(1, 2));
        DelayedMessageQueue<Integer> link = new DelayedMessageQueue<>(faults);
        link.enqueue(rules, 1, Limits.MAX_ENTRY_BYTES, 0);
        link.enqueue(rules, 2, Limits.MAX_ENTRY_BYTES, 0);
        link.deliverDue(null, 0, delivered::add);
        assertThat(delivered).containsExactly(1, 2);
    }

    @Test
    void C8_skewedClockJumpsOnlyWhenItsOffsetChanges() {
        ClockSkew jumped = ClockSkew.NONE.withRateAndJump(1000, 1000, 5000);
        assertThat(jumped.toSkewedMs(1100)).isEqualTo(6100);
        ClockSkew fast = jumped.withRateAndJump(1100, 1500, 5000);
        assertThat(fast.toSkewedMs(1100)).isEqualTo(6100);
        assertThat(fast.toSkewedMs(1200)).isEqualTo(6250);
        ClockSkew healed = fast.withRateAndJump(1200, 1000, 0);
        assertThat(healed.toSkewedMs(1200))
                .as("the jump is undone, but the accumulated drift remains")
                .isEqualTo(1250);
        assertThat(healed.toSkewedMs(1300)).isEqualTo(1350);
    }
}
