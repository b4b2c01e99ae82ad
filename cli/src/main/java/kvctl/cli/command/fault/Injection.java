package kvctl.cli.command.fault;

import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import kvctl.cli.core.options.NodeResolver;
import kvctl.cli.core.options.NodeSelector;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.FaultSpec;
import kvctl.cluster.RunningFaults;
import kvctl.cluster.RunningFaults.Question;
import kvctl.protocol.Request;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Injects one fault: sends its rules to every affected node, probes the cut links to verify that they block messages,
 * and prints the result. The fault has the same id on all nodes.
 */
final class Injection {
    private static final long LOOK_MS = 200;

    private final Shell shell;
    private final NodeResolver places;
    private final RunningFaults faults;
    private final FaultOptions options;

    Injection(Shell shell, NodeResolver places, FaultOptions options) {
        this.shell = shell;
        this.places = places;
        this.faults = places.faults();
        this.options = options;
    }

    /**
     * Injects the fault that {@code faultFactory} creates, whose command text must not include the shared options. With
     * {@code --follow}, the factory is called repeatedly to track role changes.
     */
    int run(Function<Links, FaultSpec> bind) {
        long forMs = options.forMs();
        FaultSpec bound = bind(bind);
        String id = FaultIds.next(shell, FaultList.of(places));
        long madeNs = shell.time().nowNs();
        Set<String> silent = tell(id, bound, forMs);
        RunningFaults.Proof proof = faults.prove(bound, silent, madeNs);
        boolean isOver = forMs > 0 && shell.time().nowNs() - madeNs >= forMs * 1_000_000;
        if (proof.open() > 0 && isOver) {
            proof = new RunningFaults.Proof(0, 0); // The fault may have expired before the probes were sent.
        }
        show(id, bound, forMs, silent, proof);
        if (proof.open() > 0) {
            throw new UserException(
                    ExitCode.EXPECTATION,
                    id + " does not work: " + proof.open() + " of " + proof.cuts()
                            + " cut links still let messages through.",
                    "kvctl faults; kvctl heal " + id);
        }
        if (options.follow()) {
            follow(id, bound, bind, forMs);
        }
        return 0;
    }

    /**
     * Creates the fault with its node selectors resolved to concrete nodes. The random source is reseeded on each call,
     * so the same seed always selects the same nodes.
     */
    private FaultSpec bind(Function<Links, FaultSpec> bind) {
        RandomGenerator random = new SplittableRandom(options.seed());
        return bind.apply(new Links(places.nodes(), new NodeSelector(places, random)));
    }

    private Set<String> tell(String id, FaultSpec bound, long forMs) {
        return faults.tell(id, new FaultSpec(bound.text() + options.text(), bound.rules()), forMs, options.seed());
    }

    private void show(String id, FaultSpec bound, long forMs, Set<String> silent, RunningFaults.Proof proof) {
        try (Rows rows = shell.row(
                "fault",
                Column.text("id"),
                Column.text("fault"),
                Column.number("rules"),
                Column.number("seed"),
                Column.ms("for_ms", "FOR"),
                Column.text("verified"))) {
            String probed = proof.cuts() == 0
                    ? null
                    : proof.open() == 0 ? "verified" : proof.cuts() - proof.open() + " of " + proof.cuts();
            rows.row(id, bound.text(), bound.rules().size(), options.seed(), forMs == 0 ? null : forMs, probed);
        }
        for (String node : silent) {
            shell.note(node + " does not respond; the fault works only at the other ends of its links.");
        }
        if (!options.follow()) {
            shell.note("undo: kvctl heal " + id);
        }
    }

    // --- moving the fault when roles change (--follow) ---

    private void follow(String id, FaultSpec first, Function<Links, FaultSpec> bind, long forMs) {
        FaultSpec now = first;
        long endNs = shell.time().nowNs() + forMs * 1_000_000;
        try {
            while (forMs == 0 || shell.time().nowNs() < endNs) {
                shell.pause(LOOK_MS);
                places.refresh();
                FaultSpec next = rebound(bind, now);
                if (!next.rules().equals(now.rules())) {
                    Set<String> before = faults.concerned(now);
                    before.removeAll(faults.concerned(next));
                    places.ask(before.stream()
                            .map(node -> new Question(node, new Request.HealFaults(id)))
                            .toList());
                    tell(id, next, forMs);
                    shell.note(id + " is now " + next.text());
                    now = next;
                }
            }
        } finally {
            faults.heal(List.of(id));
        }
    }

    /**
     * Resolves the fault again for the current roles. Returns {@code current} if that is not possible, for example
     * while the group has no leader.
     */
    private FaultSpec rebound(Function<Links, FaultSpec> bind, FaultSpec now) {
        try {
            return bind(bind);
        } catch (UserException e) {
            return now;
        }
    }
}
