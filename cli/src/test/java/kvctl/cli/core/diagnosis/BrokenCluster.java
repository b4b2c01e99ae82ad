package kvctl.cli.core.diagnosis;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import kvctl.cli.SimulatedShell;

/**
 * A simulated cluster that a seed has resharded and broken with a few commands, and that has then had time to settle. It
 * records what was done to it, which is the truth that a diagnosis is compared with.
 */
final class BrokenCluster implements AutoCloseable {
    static final long SETTLE_MS = 8_000;

    final SimulatedShell kvctl;
    final Set<String> down = new TreeSet<>();
    final Set<String> paused = new TreeSet<>();

    /** The commands that have run, with their output. */
    final StringBuilder transcript = new StringBuilder();

    private final SplittableRandom random;
    private final List<String> nodes;

    /** The nodes that enforce a fault alone, so that no other node can report it while they are paused. */
    private final Set<String> withOwnFaults = new TreeSet<>();

    private boolean hasBrokenLinks;

    BrokenCluster(long seed, Path home) {
        random = new SplittableRandom(seed);
        nodes = IntStream.rangeClosed(1, 3 + random.nextInt(3))
                .mapToObj(id -> "n" + id)
                .toList();
        kvctl = SimulatedShell.onTerminal(seed, nodes.size(), home);
        transcript.append("seed ").append(seed).append(", ").append(nodes).append('\n');
        boolean hasTwoGroups = random.nextInt(3) > 0;
        if (hasTwoGroups) {
            run("join g2 " + String.join(" ", pick(nodes.size() == 5 && random.nextBoolean() ? 5 : 3)) + " --wait");
        }
        if (hasTwoGroups && random.nextInt(3) == 0) {
            run("migrate pause --at " + (random.nextBoolean() ? "copy" : "freeze"));
            run("move 0 " + (kvctl.diagnose().map().owner(0).name().equals("g1") ? "g2" : "g1") + " --no-wait");
        }
        for (int count = 1 + random.nextInt(3); count > 0; count--) {
            injectFault();
            kvctl.cluster().runFor(random.nextInt(1_500));
        }
        kvctl.cluster().runFor(SETTLE_MS);
    }

    SimulatedShell.CommandResult run(String line) {
        SimulatedShell.CommandResult result = kvctl.run(line);
        transcript.append("> ").append(line).append('\n').append(result.out()).append(result.err());
        return result;
    }

    SplittableRandom random() {
        return random;
    }

    /** Returns whether the network has failed by itself, which no command can repair. */
    boolean hasBrokenLinks() {
        return hasBrokenLinks;
    }

    void repairLinks() {
        kvctl.cluster().network().healAll();
        hasBrokenLinks = false;
    }

    private void injectFault() {
        List<String> two = pick(2);
        String node = two.get(0);
        boolean isRunning = !down.contains(node) && !paused.contains(node);
        boolean isLast = down.size() + paused.size() == nodes.size() - 1;
        switch (random.nextInt(12)) {
            case 0, 1 -> runIf(isRunning && !isLast, "kill " + node, down, node);
            case 2 -> runIf(isRunning && !isLast && !withOwnFaults.contains(node), "pause " + node, paused, node);
            case 3 -> runIf(isRunning && !isLast, "disk " + node + " error", down, node);
            case 4, 5 -> runIf(isRunning, "disk " + node + " full", withOwnFaults, node);
            case 6 -> runIf(isRunning, "drop '" + node + ">all' 100%", withOwnFaults, node);
            case 7 -> runIf(isRunning, "cut '" + node + ">" + two.get(1) + "'", new TreeSet<>(), node);
            case 8 -> runIf(isRunning, "isolate " + node, new TreeSet<>(), node);
            case 9 -> breakLinks(random.nextBoolean() ? two.subList(0, 1) : two);
            default -> runIf(paused.isEmpty(), "partition '" + randomSides() + "'", new TreeSet<>(), node);
        }
    }

    private void runIf(boolean isApplicable, String line, Set<String> affected, String node) {
        if (isApplicable) {
            run(line);
            affected.add(node);
        }
        if (isApplicable && line.endsWith(" error")) {
            // A failing disk stops its node at the next sync. A node that this put does not reach would stop later.
            kvctl.run("put other 1");
            kvctl.cluster().kill(List.of(node));
        }
    }

    private void breakLinks(List<String> side) {
        transcript.append("(the network fails around ").append(side).append(")\n");
        hasBrokenLinks = true;
        for (String inside : side) {
            for (String outside : nodes) {
                if (!side.contains(outside)) {
                    kvctl.cluster().network().cutLink(id(inside), id(outside));
                    kvctl.cluster().network().cutLink(id(outside), id(inside));
                }
            }
        }
    }

    private int id(String node) {
        return nodes.indexOf(node) + 1;
    }

    private String randomSides() {
        List<String> shuffled = pick(nodes.size());
        int sideCount = 2 + random.nextInt(2);
        return IntStream.range(0, sideCount)
                .mapToObj(side -> IntStream.range(0, shuffled.size())
                        .filter(i -> i % sideCount == side)
                        .mapToObj(shuffled::get)
                        .collect(Collectors.joining(" ")))
                .collect(Collectors.joining(" | "));
    }

    private List<String> pick(int count) {
        List<String> remaining = new ArrayList<>(nodes);
        return IntStream.range(0, count)
                .mapToObj(i -> remaining.remove(random.nextInt(remaining.size())))
                .toList();
    }

    @Override
    public void close() {
        kvctl.close();
    }
}
