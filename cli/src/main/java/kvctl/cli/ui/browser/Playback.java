package kvctl.cli.ui.browser;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import kvctl.cli.ui.browser.VirtualClient.Pending;
import kvctl.cli.ui.lesson.LessonCluster.Ran;
import kvctl.text.ExitCode;

/**
 * A deterministic, replayable run of a {@link VirtualGroup}. The seed and the recorded commands with their ticks
 * determine everything that happens, so a URL can encode any point of the run and rewinding is exact.
 */
final class Playback {
    private final long seed;
    private final List<Order> orders;
    private final List<Waiting> waiting = new ArrayList<>();
    private VirtualGroup group;
    private VirtualCommands commands;

    /** The number of recorded commands that have been started. */
    private int begun;

    /** A command line together with its timeout and the tick at which it is issued. */
    record Order(int tick, long limitMs, String line) {}

    private record Waiting(Pending pending, Consumer<Ran> told) {}

    /**
     * Creates a simulation that replays the given commands.
     *
     * @param commandLog the commands in tick order; each is issued when its tick is reached
     */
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

    /** Returns all recorded commands, including those that have not been replayed yet. */
    List<Order> orders() {
        return orders;
    }

    /**
     * Records and starts a command at the current tick, discarding any recorded commands that have not been replayed
     * yet.
     */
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

    /** Rewinds to an earlier tick by replaying the run from the start. Pending commands fail as interrupted. */
    void goBackTo(int tick) {
        Ran unfinished = VirtualClient.failed(ExitCode.INTERRUPTED, "Time went back before the command had ended.");
        List.copyOf(waiting).forEach(each -> each.told().accept(unfinished));
        startOver();
        while (group.ticks() < tick) {
            tick();
            // Capture the state on every tick, because a node that is down is shown with its last known state.
            group.look();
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
