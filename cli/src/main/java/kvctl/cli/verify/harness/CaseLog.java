package kvctl.cli.verify.harness;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Records the timestamped steps and the metrics of the currently running test case. */
public final class CaseLog {
    private final Consumer<String> stepListener;
    private final LongSupplier clockNs;
    private List<String> steps = new ArrayList<>();
    private CaseMetrics metrics = new CaseMetrics();
    private long startNs;

    /** Creates a log that passes each formatted step to {@code stepListener} as soon as it is recorded. */
    public CaseLog(Consumer<String> stepListener, LongSupplier clockNs) {
        this.stepListener = stepListener;
        this.clockNs = clockNs;
    }

    public void startCase() {
        steps = new ArrayList<>();
        metrics = new CaseMetrics();
        startNs = clockNs.getAsLong();
    }

    public void logStep(String message) {
        String step = String.format(Locale.ROOT, "%6.1f s  %s", elapsedMs() / 1000.0, message);
        steps.add(step.strip());
        stepListener.accept(step);
    }

    public CaseMetrics metrics() {
        return metrics;
    }

    public List<String> steps() {
        return List.copyOf(steps);
    }

    public long elapsedMs() {
        return (clockNs.getAsLong() - startNs) / 1_000_000;
    }
}
