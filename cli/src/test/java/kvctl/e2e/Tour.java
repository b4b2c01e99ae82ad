package kvctl.e2e;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * examples/tour.kv on a cluster that is not of this machine: who runs its nodes starts and stops them, and kvctl does the rest.
 */
final class Tour {
    private static final Path SCRIPT = Path.of("../examples/tour.kv");
    private static final Pattern OTHERS = Pattern.compile("(kill|start|pause|resume|restart) (all|leader-of:(\\S+)).*");

    /** Does to a node what kvctl's command of that name does. */
    interface Hands {
        void act(String verb, String node) throws IOException, InterruptedException;
    }

    private Tour() {}

    /** @param kvctl finds the cluster without a word */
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
        while (leader.isEmpty()) { // It may be gone again.
            kvctl.run("wait", "leader-of:" + key).succeeds();
            leader = kvctl.run("locate", key, "--no-header", "--timeout", "30s")
                    .succeeds()
                    .out()
                    .split("\t")[3];
        }
        return leader;
    }
}
