package kvctl.cli.ui.lesson;

import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import kvctl.cli.core.output.Json;
import kvctl.text.UserException;

/** Starts and stops lessons for the web UI. At most one lesson runs at a time, on a dedicated thread. */
public final class PageLessons {
    private final List<Lesson> lessons;
    private final Supplier<LessonCluster> clusters;
    private final BiConsumer<String, String> page;
    private volatile Running running;

    private record Running(WebLessonView audience, LessonCluster cluster, Thread thread) {}

    /**
     * Creates the controller and publishes the list of lessons to the web UI.
     *
     * @param clusterFactory opens the cluster for one run of a lesson
     * @param eventSink receives the name and the JSON payload of each event for the web UI
     */
    public PageLessons(List<Lesson> lessons, Supplier<LessonCluster> clusters, BiConsumer<String, String> page) {
        this.lessons = lessons;
        this.clusters = clusters;
        this.page = page;
        Json all = new Json().open('[');
        for (Lesson lesson : lessons) {
            all.open('{').name("name").text(lesson.name());
            all.name("title").text(lesson.title()).close('}');
        }
        page.accept("lessons", all.close(']').toString());
    }

    /**
     * Handles a lesson request from the web UI and returns a JSON status. The request is {@code begin NAME},
     * {@code end}, or a prompt number followed by the input for {@link WebLessonView#reply}. May be called from any
     * thread.
     */
    public String obey(String line) {
        String[] words = line.split(" ", 2);
        Running now = running;
        try {
            if (words[0].equals("end")) {
                end();
            } else if (words[0].equals("begin") && words.length == 2) {
                begin(Lesson.named(lessons, words[1]));
            } else if (words[0].matches("[0-9]{1,6}") && words.length == 2 && now != null) {
                now.audience().reply(Integer.parseInt(words[0]), words[1]);
            }
            return "{\"code\":0}";
        } catch (UserException e) {
            Json json = new Json().open('{').name("code").number(e.code().code());
            return json.name("err").text(e.getMessage()).close('}').toString();
        }
    }

    private synchronized void begin(Lesson lesson) {
        stop();
        WebLessonView audience = new WebLessonView(lesson, slide -> page.accept("lesson", slide));
        LessonCluster cluster = clusters.get();
        Thread thread = new Thread(() -> give(lesson, audience, cluster), "kvctl-lesson");
        thread.setDaemon(true);
        running = new Running(audience, cluster, thread);
        thread.start();
    }

    private static void give(Lesson lesson, WebLessonView audience, LessonCluster cluster) {
        try (cluster) {
            String score = new LessonRunner(cluster, lesson, audience, audience::isStopped).give();
            if (!audience.isStopped()) {
                audience.end("done", "The lesson is over" + (score == null ? "." : ": " + score));
            }
        } catch (RuntimeException e) {
            if (!audience.isStopped()) {
                audience.end("failed", e.getMessage() == null ? e.toString() : e.getMessage());
            }
        }
    }

    /** Ends the running lesson, if any, and blocks until the cluster has been repaired. */
    public synchronized void end() {
        stop();
        page.accept("lesson", "null");
    }

    private void stop() {
        if (running == null) {
            return;
        }
        running.audience().stop();
        running.cluster().cancel();
        try {
            if (running.thread().isAlive()) {
                running.thread().join(); // The wait is bounded, because every command of a lesson has a timeout.
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        running = null;
    }
}
