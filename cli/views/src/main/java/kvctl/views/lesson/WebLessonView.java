package kvctl.views.lesson;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import kvctl.ops.output.JsonWriter;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Presents one lesson in the web UI. Every change is published as a complete slide, so a browser that connects later
 * shows the same state.
 */
final class WebLessonView implements LessonView {
    private static final int MAX_REQUESTS = 3;
    private static final long IDLE_INTERVAL_MS = 1_000;
    private static final AtomicInteger LAST_QUESTION_ID = new AtomicInteger();

    private final Lesson lesson;
    private final Consumer<String> slides;
    private final BlockingQueue<String> replies = new ArrayBlockingQueue<>(2);

    private Runnable idleTask = () -> {};
    private String visualizationId = "";
    private int step;
    private String text = "One moment …";
    private String question = "";
    private String takeaway = "";
    private List<String> comingFaults = List.of();
    private List<String> choices = List.of();

    /** The correct choice of each question whose answer has been revealed, by question id. */
    private final Map<Integer, Integer> revealedAnswers = new LinkedHashMap<>();

    private int guess;
    private int answer;
    private String verdict = "";
    private String command = "";
    private boolean isValueShown;
    private String plan = "";
    private String result = "";
    private @Nullable String awaitedCondition;
    private boolean isFrozen;

    /** True for a command that only prints what the visualization shows anyway. */
    private boolean isCommandHidden;

    private boolean isRestoring;

    /** The group that answered the other client last before this step, which is the one in that client's shard map. */
    private int cachedGroupId;

    private @Nullable String figure;
    private List<String> tokens = List.of();
    private final List<ClientRequest> requests = new ArrayList<>();

    /** The requests of the previous step, to which a question may refer. */
    private List<ClientRequest> earlierRequests = List.of();

    private final AtomicBoolean hasUserExperiment = new AtomicBoolean();

    /**
     * The lesson's prompt state as sent to the web UI: {@code agree}, {@code guess} or {@code next} while waiting for
     * user input, {@code done} or {@code failed} once the lesson has ended, and empty otherwise.
     */
    private String promptState = "";

    /**
     * The sequence number of the current prompt. Replies must carry it, so that a double click does not also answer the
     * next prompt.
     */
    private int promptNumber;

    /**
     * The id that the votes on the step's question must carry, or 0 if no question has been asked. It is unique across
     * lessons and their runs, and stays the same when the question is asked again after a restore.
     */
    private int questionId;

    private volatile boolean isStopped;

    /**
     * Creates the web view of a lesson and publishes its first slide.
     *
     * @param slides receives each slide as JSON
     */
    WebLessonView(Lesson lesson, Consumer<String> slides) {
        this.lesson = lesson;
        this.slides = slides;
        publishSlide();
    }

    /**
     * Accepts the user's reply from the web UI, unless it belongs to an earlier prompt. May be called from any thread.
     *
     * @param input the number of the selected choice, {@code next} or {@code restore}
     */
    synchronized void submitReply(int replyPromptNumber, String input) {
        if (replyPromptNumber == promptNumber && !promptState.isEmpty()) {
            promptState = "";
            replies.offer(input);
        }
    }

    /** Records that the user has run a command that may have changed the cluster. May be called from any thread. */
    void onUserExperiment() {
        if (!hasUserExperiment.getAndSet(true)) {
            publishSlide(); // Spectators must leave a paused picture, and a reloaded page must offer to return.
        }
    }

    @Override
    public void setIdleTask(Runnable task) {
        idleTask = task;
    }

    @Override
    public boolean takeUserExperiment() {
        return hasUserExperiment.getAndSet(false);
    }

    @Override
    public synchronized void showRestoring(boolean restoring) {
        // A restore repeats the steps with a new request id, so the old one must not stay in the picture.
        Predicate<ClientRequest> hasRequestId = request -> request.command().hasOption("--request-id");
        requests.removeIf(hasRequestId);
        earlierRequests = earlierRequests.stream().filter(hasRequestId.negate()).toList();
        isRestoring = restoring;
        awaitedCondition = null;
        publishSlide();
    }

    @Override
    public void showTokens(List<String> versions) {
        tokens = versions;
    }

    @Override
    public synchronized void showRequest(ClientRequest request) {
        requests.removeIf(each -> each.id() == request.id() || each.id() <= request.id() - MAX_REQUESTS);
        requests.add(request);
        publishSlide();
    }

    /** Asks the lesson to stop at its next step. May be called from any thread. */
    synchronized void stop() {
        isStopped = true;
        replies.offer("");
        if (!promptState.equals("done") && !promptState.equals("failed")) {
            showFinalSlide("", "Ending the lesson and repairing the cluster …");
        }
    }

    boolean isStopRequested() {
        return isStopped;
    }

    /**
     * Publishes the last slide of the lesson.
     *
     * @param outcome {@code done} or {@code failed}, or empty if the lesson was stopped
     */
    synchronized void showFinalSlide(String outcome, String sentence) {
        onStepStarted(0, 0);
        text = sentence;
        command = "";
        plan = "";
        result = "";
        awaitedCondition = null;
        isFrozen = false;
        isRestoring = false;
        promptState = outcome;
        publishSlide();
    }

    private String awaitReply(String promptKind) {
        synchronized (this) {
            promptState = promptKind;
            promptNumber++;
            publishSlide();
        }
        try {
            while (!isStopped) {
                String reply = replies.poll(IDLE_INTERVAL_MS, TimeUnit.MILLISECONDS);
                if (reply != null) {
                    return reply;
                } else if (!isFrozen && !hasUserExperiment.get()) {
                    idleTask.run();
                }
            }
            return "";
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            isStopped = true;
            return "";
        }
    }

    @Override
    public boolean confirmRepair(String problem) {
        text = problem;
        awaitReply("agree");
        showText("Repairing the cluster …");
        return !isStopped;
    }

    @Override
    public void onLessonStarted(String title, int groupId) {
        visualizationId = Integer.toString(groupId);
    }

    @Override
    public synchronized void onStepStarted(int number, int stepCount) {
        for (ClientRequest request : requests) {
            if (request.isOtherClient()
                    && request.result() != null
                    && request.result().responder() != null) {
                cachedGroupId = request.result().responder().groupId();
            }
        }
        earlierRequests = number == step ? earlierRequests : number == 0 ? List.of() : List.copyOf(requests);
        requests.clear();
        step = number;
        // A question is asked over the previous step's picture, but any other step acts at once.
        isFrozen = isFrozen
                && number > 0
                && !lesson.steps().get(number - 1).question().isEmpty();
        question = "";
        questionId = 0;
        comingFaults = List.of();
        choices = List.of();
        guess = 0;
        answer = 0;
        verdict = "";
    }

    @Override
    public void showText(String newText) {
        text = newText;
        publishSlide();
    }

    @Override
    public void previewFaults(List<String> commands) {
        comingFaults = commands;
    }

    @Override
    public QuestionReply askQuestion(String newQuestion, List<String> offered) {
        question = newQuestion;
        text = newQuestion;
        choices = offered;
        questionId = questionId == 0 ? LAST_QUESTION_ID.incrementAndGet() : questionId;
        String input = awaitReply("guess");
        if (toNavigation(input) == NavigationChoice.RESTORE) {
            return new QuestionReply(NavigationChoice.RESTORE, null);
        }
        guess = input.matches("[1-9]") ? Integer.parseInt(input) : 0;
        isFrozen = false;
        publishSlide();
        return new QuestionReply(toNavigation(input), guess == 0 ? null : guess);
    }

    @Override
    public void previewCommand(String name, String planCommandLine) {
        plan = planCommandLine;
        isCommandHidden = List.of("log", "status", "timeline").contains(name);
        isValueShown = name.equals("get");
    }

    @Override
    public void showCommand(String line) {
        if (isCommandHidden) {
            return;
        }
        comingFaults = List.of();
        command = line;
        result = "…";
        publishSlide();
    }

    /**
     * Shows the error, the value that a {@code get} returned, or just "done". Tables are omitted, because
     * the visualization already shows the same information.
     */
    @Override
    public void showCommandResult(String output, @Nullable String error) {
        if (isCommandHidden) {
            return;
        }
        String success = isValueShown ? output : "done";
        result = error == null ? success : "error: " + error;
        publishSlide();
    }

    @Override
    public void showResultFields(String fields) {
        result = fields;
        publishSlide();
    }

    @Override
    public synchronized void revealAnswer(int number, String choice, String newVerdict) {
        revealedAnswers.put(questionId, number);
        answer = number;
        verdict = newVerdict;
    }

    @Override
    public NavigationChoice awaitNextStep() {
        return toNavigation(awaitReply("next"));
    }

    private NavigationChoice toNavigation(String input) {
        return isStopped
                ? NavigationChoice.QUIT
                : input.equals("restore") ? NavigationChoice.RESTORE : NavigationChoice.CONTINUE;
    }

    @Override
    public void showTakeaway(String newTakeaway) {
        takeaway = newTakeaway;
        showFinalSlide("", "Cleaning up …");
    }

    @Override
    public boolean hasVisualization() {
        return true;
    }

    @Override
    public void showWaitingFor(@Nullable String condition) {
        awaitedCondition = condition;
        publishSlide();
    }

    @Override
    public void freezeVisualization() {
        isFrozen = true;
    }

    @Override
    public void showShards(@Nullable String newFigure) {
        figure = newFigure;
        visualizationId = "shards";
    }

    @Override
    public void showController() {
        visualizationId = Integer.toString(ShardMap.CONTROLLER);
    }

    private synchronized void publishSlide() {
        JsonWriter json = new JsonWriter().beginContainer('{');
        json.writeField("name", lesson.name()).writeField("title", lesson.title());
        json.writeField("step", step).writeField("steps", lesson.steps().size());
        json.writeField("view", visualizationId).writeField("holds", isFrozen);
        json.writeField("question", question);
        json.writeField("questionId", questionId);
        json.beginContainer("revealedAnswers", '{');
        revealedAnswers.forEach((id, choice) -> json.writeField(id.toString(), (long) choice));
        json.endContainer('}').writeField("takeaway", takeaway);
        json.writeField("plan", plan);
        json.writeField("restoring", isRestoring);
        json.writeField("experimenting", hasUserExperiment.get());
        json.writeField("figure", figure);
        json.writeField("cachedGroup", cachedGroupId);
        json.writeStringsField("tokens", tokens);
        json.beginContainer("requests", '[');
        requests.forEach(request -> request.writeTo(json));
        json.endContainer(']');
        json.beginContainer("earlierRequests", '[');
        earlierRequests.forEach(request -> request.writeTo(json));
        json.endContainer(']');
        json.writeStringsField("faults", comingFaults);
        json.writeField("text", text)
                .writeStringsField("choices", choices)
                .writeField("guess", guess)
                .writeField("answer", answer);
        json.writeField("verdict", verdict)
                .writeField("command", command)
                .writeField("result", awaitedCondition == null ? result : "waiting until " + awaitedCondition + " …");
        json.writeField("waits", promptState).writeField("turn", promptNumber);
        slides.accept(json.endContainer('}').toString());
    }
}
