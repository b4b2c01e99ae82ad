package kvctl.cli.ui.browser;

import java.util.ArrayList;
import java.util.List;
import kvctl.cli.core.monitor.SnapshotJson;
import kvctl.cli.core.output.Json;
import kvctl.cli.ui.lesson.Lesson;
import kvctl.cli.ui.lesson.LessonCluster.Ran;
import kvctl.cli.ui.lesson.PageLessons;
import kvctl.cluster.view.Poll;
import kvctl.sim.SeedRun;
import org.teavm.jso.JSExport;
import org.teavm.jso.JSFunctor;
import org.teavm.jso.JSObject;

/**
 * The JavaScript entry points of the in-browser simulation, called by the simulation's {@code server.js}. They emit the
 * same events to the web UI as the server of {@code kvctl ui} does.
 */
public final class BrowserMain {
    /** The timeout of a command, the same as in the REPL. */
    private static final long REQUEST_MS = 2_000;

    private static final long LOOK_MS = 40;

    private static Listener page;
    private static Playback playback;
    private static PageLessons lessons;

    /** A JavaScript callback that receives an event name and its JSON payload. */
    @JSFunctor
    public interface Listener extends JSObject {
        void hear(String kind, String json);
    }

    private BrowserMain() {}

    /**
     * Starts a simulation with the given seed.
     *
     * @param orders recorded commands to replay, in the format returned by {@link #orders}
     * @param lessonsText the contents of {@code lessons.txt}
     */
    @JSExport
    public static void begin(int seed, String orders, String lessonsText, Listener listener) {
        List<Playback.Order> recorded = new ArrayList<>();
        for (String order : orders.isEmpty() ? new String[0] : orders.split("\n")) {
            String[] words = order.split(" ", 3);
            recorded.add(new Playback.Order(Integer.parseInt(words[0]), Integer.parseInt(words[1]), words[2]));
        }
        page = listener;
        playback = new Playback(seed, recorded);
        lessons = new PageLessons(
                VirtualLessons.among(Lesson.of(lessonsText)),
                () -> new VirtualLessons(playback, () -> Poll.sleep(LOOK_MS)),
                (kind, json) -> page.hear(kind, json));
        page.hear("map", SnapshotJson.map("simulated", playback.group().map()));
        show();
    }

    /** Advances the simulation by one tick (100 ms) and publishes the new state. */
    @JSExport
    public static void tick() {
        playback.tick();
        show();
    }

    private static void show() {
        VirtualGroup group = playback.group();
        String news = SnapshotJson.news(group.takeNews());
        if (!news.equals("[]")) {
            page.hear("news", news);
        }
        page.hear("moment", SnapshotJson.moment(group.look(), group.nowMs(), text -> true));
    }

    /** Rewinds the simulation by replaying it up to the given tick. It then continues from that tick. */
    @JSExport
    public static void goBackTo(int tick) {
        playback.goBackTo(tick);
    }

    /** Starts a command, and passes its result to the listener when it completes. */
    @JSExport
    public static void run(String line, Listener answered) {
        playback.order(line, REQUEST_MS, ran -> answered.hear("answer", json(ran)));
    }

    private static String json(Ran ran) {
        Json json = new Json().open('{').name("code").number(ran.code());
        json.name("out").text(ran.printed().isEmpty() ? null : ran.printed());
        return json.name("err")
                .text(ran.error() == null ? "" : ran.error().getMessage())
                .close('}')
                .toString();
    }

    /** Passes a lesson request to {@link PageLessons#obey} on a new thread, because that call may block. */
    @JSExport
    public static void lesson(String line) {
        new Thread(() -> lessons.obey(line)).start();
    }

    /** Returns all recorded commands, one per line, in the format {@code TICK TIMEOUT_MS COMMAND}. */
    @JSExport
    public static String orders() {
        StringBuilder text = new StringBuilder();
        for (Playback.Order order : playback.orders()) {
            text.append(text.length() == 0 ? "" : "\n").append(order.tick()).append(' ');
            text.append(order.limitMs()).append(' ').append(order.line());
        }
        return text.toString();
    }

    /**
     * Runs the simulator with a seed and returns the trace hash. Tests compare it with the hash on the JVM to verify
     * that the JavaScript build behaves identically.
     */
    @JSExport
    public static String hashOfSeed(int seed, int nodes) {
        return Long.toString(SeedRun.run(seed, nodes).traceHash());
    }
}
