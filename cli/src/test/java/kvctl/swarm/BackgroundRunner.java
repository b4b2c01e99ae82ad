package kvctl.swarm;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import kvctl.e2e.KvctlRunner;

/** Runs the scenario's {@link BackgroundOperation} in kvctl processes, concurrently with the load. */
final class BackgroundRunner {
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(90);

    private final RunContext context;
    private final BackgroundOperation operation;
    private final Workers workers;
    private volatile boolean isLoadFinished;

    BackgroundRunner(RunContext context) {
        this.context = context;
        this.operation = context.scenario().background();
        this.workers = new Workers(context.violations());
    }

    void start() {
        SwarmCluster cluster = context.cluster();
        String target = cluster.nodes()
                .get(Math.floorMod(context.scenario().seed(), cluster.nodes().size()));
        List<List<String>> commands = operation.commands(cluster.nodes(), target, cluster.outputFile());
        if (operation.isDisruptive()) {
            context.faults().recordFault();
        }
        workers.start("background", () -> {
            cluster.setRestartingNodes(operation.restartedNodes(cluster.nodes(), target));
            if (operation == BackgroundOperation.RESTART_ALL) {
                context.faults().beginOutage();
            }
            boolean succeeded;
            do {
                succeeded = commands.stream().allMatch(command -> run(context, command, Property.BACKGROUND));
            } while (succeeded && operation.isReadOnly() && !isLoadFinished);
            context.faults().endOutage();
            cluster.setRestartingNodes(List.of());
        });
    }

    /** Runs a command and returns whether it succeeded. A failure violates the given property. */
    static boolean run(RunContext context, List<String> arguments, Property property) {
        try {
            KvctlRunner.RunningCommand command = context.cluster().startCommand(arguments);
            Process process = command.process();
            boolean isInTime = Workers.awaitCondition(COMMAND_TIMEOUT, () -> !process.isAlive() || context.isAborted());
            process.destroyForcibly();
            KvctlRunner.CommandResult result = command.awaitExit();
            if (result.code() != 0 && !context.isAborted()) {
                String problem = isInTime ? " exited with " + result.code() : " did not finish";
                String output = (result.err() + result.out()).strip().replace('\n', ' ');
                context.violations()
                        .add(
                                property,
                                arguments + problem + ": " + output.substring(0, Math.min(output.length(), 400)));
            }
            return result.code() == 0;
        } catch (IOException | InterruptedException e) {
            context.violations().addException(e);
            return false;
        }
    }

    /** Stops repeating the operation, waits for the command that is running, and removes any remaining fault. */
    void finish() {
        isLoadFinished = true;
        Workers.awaitCondition(COMMAND_TIMEOUT.multipliedBy(2), () -> workers.runningCount() == 0);
        if (operation.outlastsCommand() && !context.isAborted()) {
            run(context, List.of("mend"), Property.BACKGROUND);
        }
    }
}
