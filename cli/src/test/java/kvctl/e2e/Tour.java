package kvctl.e2e;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Runs {@code examples/tour.kv} against a cluster whose processes kvctl does not manage. Commands that start, stop or
 * pause nodes are delegated to the test, and kvctl runs all other commands.
 */
final class Tour {
    private static final Path SCRIPT = Path.of("../examples/tour.kv");
    private static final Pattern OTHERS = Pattern.compile("(kill|start|pause|resume|restart) (all|leader-of:(\\S+)).*");

    /** Performs a lifecycle action on a node, with the same effect as the kvctl command of that name. */
    interface Hands {
        void act(String verb, String node) throws IOException, InterruptedException;
    }

    private Tour() {}

    /**
     * Runs the tour script.
     *
     * @param kvctl a runner that is configured to find the cluster without any options
     */
    static void of(Kvctl kvctl, Path temp, List<String> nodes, Hands hands) throws Exception {
        StringBuilder part = new StringBuilder();
        for (String line : Files.readAllLines(SCRIPT)) {
            Matcher others = OTHERS.matcher(line);
            if (others.matches()) {
                run(kvctl, temp, part);
                String key = others.group(3);
                for (String node : key == null ? nodes : List.of(leader(kvctl, key))) {
                    hands.act(others.group(1), node);
                }
            } else {
                part.append(line).append('\n');
            }
        }
        run(kvctl, temp, part);
    }

    private static void run(Kvctl kvctl, Path temp, StringBuilder part) throws Exception {
        Path file = Files.writeString(temp.resolve("part.kv"), part);
        kvctl.run("-f", file.toString(), "--echo").succeeds();
        part.setLength(0);
    }

    static String leader(Kvctl kvctl, String key) throws Exception {
        String leader = "";
        while (leader.isEmpty()) { // Retry, because the leader may be lost between the two commands.
            kvctl.run("wait", "leader-of:" + key).succeeds();
            leader = kvctl.run("locate", key, "--no-header", "--timeout", "30s")
                    .succeeds()
                    .out()
                    .split("\t")[3];
        }
        return leader;
    }
}
