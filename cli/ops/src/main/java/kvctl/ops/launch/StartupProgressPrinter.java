package kvctl.ops.launch;

import java.util.HashMap;
import java.util.Map;
import kvctl.cluster.process.NodeStartupCoordinator;
import kvctl.ops.OperationContext;
import kvctl.ops.Progress;
import kvctl.text.Durations;

/** Reports the progress of node startup, with one line for each node and each group. A repeated step is reported once. */
public final class StartupProgressPrinter implements NodeStartupCoordinator.ProgressListener {
    private final OperationContext context;
    private final Progress progress;
    private final long startNs = System.nanoTime();
    private final Map<String, String> lastSteps = new HashMap<>();

    public StartupProgressPrinter(OperationContext context) {
        this.context = context;
        this.progress = context.listener().openProgress();
    }

    @Override
    public long elapsedMs() {
        return (System.nanoTime() - startNs) / 1_000_000;
    }

    @Override
    public void onStartupStep(String subject, String step) {
        if (!step.equals(lastSteps.put(subject, step))) {
            progress.update(subject, String.format("%-10s %-40s %s", subject, step, Durations.format(elapsedMs())));
        }
    }

    @Override
    public void onMessage(String text) {
        progress.print(text);
    }

    @Override
    public long maxWaitMs(long limitMs) {
        return context.maxWaitMs(limitMs);
    }
}
