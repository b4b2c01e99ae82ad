package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Tests the ordering and the virtual time limit of {@link EventQueue}. */
class EventQueueTest {
    private record Event(long timeUs, int number) {}

    /**
     * Compares the queue with a sorted list. Many events share the same time, the heap grows beyond its initial
     * capacity, and removals are interleaved with insertions.
     */
    @Test
    void ordersEventsByTimeThenByInsertionOrder() {
        SplittableRandom random = new SplittableRandom(1);
        EventQueue queue = new EventQueue();
        List<Event> expected = new ArrayList<>();
        List<Event> executed = new ArrayList<>();
        List<Event> inOrder = new ArrayList<>();
        for (int number = 0; number < 20_000; number++) {
            Event event = new Event(random.nextInt(1 + number / 50), number);
            expected.add(event);
            queue.add(event.timeUs(), () -> executed.add(event));
            if (number % 5_000 == 4_999) {
                expected.sort(Comparator.comparingLong(Event::timeUs).thenComparingInt(Event::number));
                int removeCount = number == 19_999 ? expected.size() : expected.size() / 2;
                for (int i = 0; i < removeCount; i++) {
                    assertThat(queue.nextTimeUs()).isEqualTo(expected.get(i).timeUs());
                    queue.removeEarliest().run();
                }
                inOrder.addAll(expected.subList(0, removeCount));
                expected.subList(0, removeCount).clear();
            }
        }
        assertThat(queue.isEmpty()).isTrue();
        assertThat(executed).isEqualTo(inOrder);
    }

    @Test
    void rejectsEventBeyondVirtualTimeLimit() {
        EventQueue queue = new EventQueue();
        queue.add((1L << 33) - 1, () -> {});
        assertThat(queue.nextTimeUs()).isEqualTo((1L << 33) - 1);
        assertThatThrownBy(() -> queue.add(1L << 33, () -> {})).hasMessageContaining("too long");
    }
}
