package kvctl.cli.ui.browser;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import kvctl.cli.ui.browser.VirtualClient.Pending;
import kvctl.cli.ui.lesson.LessonCluster.Ran;
import kvctl.text.ExitCode;

/**
 * A run of a {@link VirtualGroup} that can be repeated: its seed and the commands with their ticks decide all that happens. So a
 * link can hold a moment, and the past is exact.
 */
final class Playback {
    private final long seed;
    private final List<Order> orders;
    private final List<Waiting> waiting = new ArrayList<>();
    private VirtualGroup group;
    private VirtualCommands commands;

    /** So many of the orders were begun. */
    private int begun;

    /** A command, and when it is given. */
    record Order(int tick, long limitMs, String line) {}

    private record Waiting(Pending pending, Consumer<Ran> told) {}

    /** @param orders in the order of their ticks; each is given when its time comes */
    Playback(long seed, List<Order> orders) {
        this.seed = seed;
        this.orders = new ArrayList<>(orders);
        startOver();
    }

    VirtualGroup group() {
        return group;
    }

    VirtualCommands commands() {
        return commands;
    }

    /** Those that were given, and those that are still to come. */
    List<Order> orders() {
        return orders;
    }

    /** Gives a command now. The future that was recorded from here on does not happen any more. */
    void order(String line, long limitMs, Consumer<Ran> told) {
        while (orders.size() > begun) {
            orders.remove(orders.size() - 1);
        }
        orders.add(new Order(group.ticks(), limitMs, line));
        begin(told);
    }

    void tick() {
        while (begun < orders.size() && orders.get(begun).tick() <= group.ticks()) {
            begin(ran -> {});
        }
        group.tick();
        for (Waiting each : List.copyOf(waiting)) {
            poll(each);
        }
    }

    /** Repeats the run up to an earlier tick. */
    void goBackTo(int tick) {
        Ran unfinished = VirtualClient.failed(ExitCode.INTERRUPTED, "Time went back before the command had ended.");
        List.copyOf(waiting).forEach(each -> each.told().accept(unfinished));
        startOver();
        while (group.ticks() < tick) {
            tick();
            group.look(); // A node that is down is shown as it was last seen.
        }
        group.takeNews();
    }

    private void startOver() {
        group = new VirtualGroup(seed);
        commands = new VirtualCommands(group);
        waiting.clear();
        begun = 0;
    }

    private void begin(Consumer<Ran> told) {
        Order order = orders.get(begun++);
        Waiting next = new Waiting(commands.begin(order.line(), order.limitMs()), told);
        waiting.add(next);
        poll(next);
    }

    private void poll(Waiting each) {
        Ran ran = each.pending().poll();
        if (ran != null) {
            waiting.remove(each);
            each.told().accept(ran);
        }
    }
}
