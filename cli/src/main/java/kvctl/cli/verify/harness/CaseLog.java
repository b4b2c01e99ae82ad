package kvctl.cli.verify.harness;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Records the timestamped steps and the metrics of the currently running test case. */
public final class CaseLog {
    private final Consumer<String> told;
    private final LongSupplier clockNs;
    private List<String> steps = new ArrayList<>();
    private CaseMetrics figures = new CaseMetrics();
    private long startNs;

    /** Creates a log that passes each formatted step to {@code stepListener} as soon as it is recorded. */
    public CaseLog(Consumer<String> told, LongSupplier clockNs) {
        this.told = told;
        this.clockNs = clockNs;
    }

    void begin() {
        steps = new ArrayList<>();
        figures = new CaseMetrics();
        startNs = clockNs.getAsLong();
    }

    void say(String what) {
        String step = String.format(Locale.ROOT, "%6.1f s  %s", elapsedMs() / 1000.0, what);
        steps.add(step.strip());
        told.accept(step);
    }

    public CaseMetrics figures() {
        return figures;
    }

    public List<String> steps() {
        return List.copyOf(steps);
    }

    public long elapsedMs() {
        return (clockNs.getAsLong() - startNs) / 1_000_000;
    }
}
