package kvctl.e2e.deploy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.e2e.KvctlRunner;

/**
 * Runs {@code examples/tour.kv} against a cluster whose processes kvctl does not manage. Commands that start, stop or
 * pause nodes are delegated to the test, and kvctl runs all other commands.
 */
final class TourScriptRunner {
    private static final Path SCRIPT = Path.of("../examples/tour.kv");
    private static final Pattern LIFECYCLE_COMMAND =
            Pattern.compile("(kill|start|pause|resume|restart) (all|leader-of:(\\S+)).*");

    /**
     * Performs a lifecycle action, such as starting or pausing a node, with the same effect as the kvctl command of
     * that name.
     */
    interface NodeController {
        void performLifecycleAction(String action, String node) throws IOException, InterruptedException;
    }

    private TourScriptRunner() {}

    /**
     * Runs the example script {@code examples/tour.kv}.
     *
     * @param kvctl a command runner that is configured to find the cluster without any options
     */
    static void run(KvctlRunner kvctl, Path temp, List<String> nodes, NodeController controller) throws Exception {
        StringBuilder pending = new StringBuilder();
        for (String line : Files.readAllLines(SCRIPT)) {
            Matcher lifecycle = LIFECYCLE_COMMAND.matcher(line);
            if (lifecycle.matches()) {
                runPendingCommands(kvctl, temp, pending);
                String key = lifecycle.group(3);
                for (String node : key == null ? nodes : List.of(awaitLeaderOfKey(kvctl, key))) {
                    controller.performLifecycleAction(lifecycle.group(1), node);
                }
            } else {
                pending.append(line).append('\n');
            }
        }
        runPendingCommands(kvctl, temp, pending);
    }

    private static void runPendingCommands(KvctlRunner kvctl, Path temp, StringBuilder pending) throws Exception {
        Path file = Files.writeString(temp.resolve("part.kv"), pending);
        kvctl.run("-f", file.toString(), "--echo").assertSuccess();
        pending.setLength(0);
    }

    static String awaitLeaderOfKey(KvctlRunner kvctl, String key) throws Exception {
        String leader = "";
        while (leader.isEmpty()) { // Retry, because the leader may be lost between the two commands.
            kvctl.run("wait", "leader-of:" + key).assertSuccess();
            leader = kvctl.run("locate", key, "--no-header", "--timeout", "30s")
                    .assertSuccess()
                    .out()
                    .split("\t")[3];
        }
        return leader;
    }
}
