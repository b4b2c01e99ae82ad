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

/** The functions that {@code virtual.js} calls. They tell the page the same events as the server of {@code kvctl ui} does. */
public final class BrowserMain {
    /** As at the prompt. */
    private static final long REQUEST_MS = 2_000;

    private static final long LOOK_MS = 40;

    private static Listener page;
    private static Playback playback;
    private static PageLessons lessons;

    /** A function of the page's script. */
    @JSFunctor
    public interface Listener extends JSObject {
        void hear(String kind, String json);
    }

    private BrowserMain() {}

    /**
     * Begins a run.
     *
     * @param orders as {@link #orders} gave them
     * @param lessonsText the file {@code lessons.txt}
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

    /** Lets a tenth of a second pass. */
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

    /** Repeats the run up to that tick, and goes on from there. */
    @JSExport
    public static void goBackTo(int tick) {
        playback.goBackTo(tick);
    }

    /** Runs a command; the listener hears its answer. */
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

    /** See {@link PageLessons#obey}, which may wait. */
    @JSExport
    public static void lesson(String line) {
        new Thread(() -> lessons.obey(line)).start();
    }

    /** All commands of the run, a line for each: tick, time limit in ms, command. */
    @JSExport
    public static String orders() {
        StringBuilder text = new StringBuilder();
        for (Playback.Order order : playback.orders()) {
            text.append(text.length() == 0 ? "" : "\n").append(order.tick()).append(' ');
            text.append(order.limitMs()).append(' ').append(order.line());
        }
        return text.toString();
    }

    /** The hash of the simulator's run of a seed, which is the same in Java if the same code runs here. */
    @JSExport
    public static String hashOfSeed(int seed, int nodes) {
        return Long.toString(SeedRun.run(seed, nodes).traceHash());
    }
}
