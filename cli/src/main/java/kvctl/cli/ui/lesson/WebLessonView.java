package kvctl.cli.ui.lesson;

import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.function.Consumer;
import kvctl.cli.core.output.Json;

/**
 * Presents one lesson in the web UI. Every change is published as a complete slide, so a browser that connects later
 * shows the same state.
 */
final class WebLessonView implements LessonView {
    private final Lesson lesson;
    private final Consumer<String> slides;
    private final BlockingQueue<String> replies = new ArrayBlockingQueue<>(2);

    private String view = "";
    private int step;
    private String text = "One moment …";
    private List<String> choices = List.of();
    private int guess;
    private int answer;
    private String verdict = "";
    private String command = "";
    private String result = "";
    private String awaited;
    private boolean holds;

    /**
     * The state sent to the web UI: {@code agree}, {@code guess} or {@code next} while waiting for user input,
     * {@code done} or {@code failed} once the lesson has ended, and empty otherwise.
     */
    private String waits = "";

    /**
     * The sequence number of the current prompt. Replies must carry it, so that a double click does not also answer the
     * next prompt.
     */
    private int turn;

    private volatile boolean isStopped;

    /**
     * Creates the view and publishes its first slide.
     *
     * @param slides receives each slide as JSON
     */
    WebLessonView(Lesson lesson, Consumer<String> slides) {
        this.lesson = lesson;
        this.slides = slides;
        show();
    }

    /**
     * Accepts the user's reply from the web UI, unless it belongs to an earlier prompt. May be called from any thread.
     *
     * @param input the number of the selected choice, or {@code next}
     */
    synchronized void reply(int toTurn, String word) {
        if (toTurn == turn && !waits.isEmpty()) {
            waits = "";
            replies.offer(word);
        }
    }

    /** Asks the lesson to stop at its next step. May be called from any thread. */
    synchronized void stop() {
        isStopped = true;
        replies.offer("");
        if (!waits.equals("done") && !waits.equals("failed")) {
            end("", "The lesson ends, and the cluster is set right …");
        }
    }

    boolean isStopped() {
        return isStopped;
    }

    /**
     * Publishes the last slide of the lesson.
     *
     * @param outcome {@code done} or {@code failed}, or empty if the lesson was stopped
     */
    synchronized void end(String how, String sentence) {
        step(0, 0);
        text = sentence;
        command = "";
        result = "";
        awaited = null;
        holds = false;
        waits = how;
        show();
    }

    private String await(String what) {
        synchronized (this) {
            waits = what;
            turn++;
            show();
        }
        try {
            return isStopped ? "" : replies.take();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            isStopped = true;
            return "";
        }
    }

    @Override
    public boolean agreesToMend(String problem) {
        text = problem;
        await("agree");
        say("The cluster is set right …");
        return !isStopped;
    }

    @Override
    public void begin(String title, int groupId) {
        view = Integer.toString(groupId);
    }

    @Override
    public void step(int number, int steps) {
        step = number;
        choices = List.of();
        guess = 0;
        answer = 0;
        verdict = "";
    }

    @Override
    public void say(String said) {
        text = said;
        show();
    }

    @Override
    public Reply ask(String question, List<String> offered) {
        text = question;
        choices = offered;
        String word = await("guess");
        guess = word.matches("[1-9]") ? Integer.parseInt(word) : 0;
        holds = false;
        show();
        return new Reply(isStopped ? Wish.END : Wish.GO_ON, guess == 0 ? null : guess);
    }

    @Override
    public void runs(String line) {
        command = line;
        result = "…";
        show();
    }

    /**
     * Shows the error, the value that a {@code get} returned, or just "done". Tables are omitted, because the
     * visualization already shows the same information.
     */
    @Override
    public void ran(String printed, String error) {
        boolean isValue = command.startsWith("get ");
        result = error != null ? error : isValue ? printed : "done";
        show();
    }

    @Override
    public void answer(int number, String choice, String ofGuess) {
        answer = number;
        verdict = ofGuess;
    }

    @Override
    public Wish next() {
        await("next");
        if (step == lesson.steps().size()) {
            holds = false;
            say("The cluster is set right again …");
        }
        return isStopped ? Wish.END : Wish.GO_ON;
    }

    @Override
    public boolean seesPicture() {
        return true;
    }

    @Override
    public void awaits(String claim) {
        awaited = claim;
        show();
    }

    @Override
    public void holdPicture() {
        holds = true;
    }

    @Override
    public void showShards() {
        view = "shards";
    }

    private synchronized void show() {
        Json json = new Json().open('{');
        json.name("name").text(lesson.name()).name("title").text(lesson.title());
        json.name("step").number(step).name("steps").number(lesson.steps().size());
        json.name("view").text(view).name("holds").bool(holds);
        json.name("text").text(text).name("choices").open('[');
        choices.forEach(json::text);
        json.close(']').name("guess").number(guess).name("answer").number(answer);
        json.name("verdict")
                .text(verdict)
                .name("command")
                .text(command)
                .name("result")
                .text(awaited == null ? result : "waiting until " + awaited + " …");
        json.name("waits").text(waits).name("turn").number(turn);
        slides.accept(json.close('}').toString());
    }
}
