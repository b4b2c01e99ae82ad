package kvctl.cluster.view;

import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvClient;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.text.Bytes;

/** Faults that were made on purpose, as far as they keep nodes from each other. Stateless. */
public final class Partitions {
    private Partitions() {}

    /** The faults that these nodes enforce; none of a node that does not answer. */
    static CompletableFuture<List<FaultStatus>> ask(KvClient client, List<Integer> nodeIds, long nodeMs) {
        List<CompletableFuture<List<FaultStatus>>> asked = nodeIds.stream()
                .map(id -> client.faultsAsync(id, new Request.ListFaults(), nodeMs)
                        .thenApply(reply -> ((Response.FaultsReply) reply).faults())
                        .exceptionally(silent -> List.of()))
                .toList();
        return CompletableFuture.allOf(asked.toArray(CompletableFuture<?>[]::new))
                .thenApply(done ->
                        asked.stream().flatMap(each -> each.join().stream()).toList());
    }

    /** @param isLate a fault that only slows things down has had its time, too */
    public static List<Fault> rules(Collection<FaultStatus> faults, boolean isLate) {
        return faults.stream()
                .flatMap(fault -> fault.rules().stream())
                .map(FaultStatus.Rule::fault)
                .filter(rule -> isLate || isWall(rule))
                .toList();
    }

    private static boolean isWall(Fault rule) {
        return rule instanceof Fault.Cut
                || rule instanceof Fault.Clog
                || rule instanceof Fault.Drop drop && drop.chance() == Fault.CERTAIN;
    }

    /** Nothing that one node sends reaches the other one. */
    static boolean silence(Collection<Fault> rules, int from, int to) {
        return rules.stream()
                .anyMatch(rule -> rule instanceof Fault.OfLink link && link.from() == from && link.to() == to);
    }

    /** Those without which these nodes would reach each other. */
    public static List<FaultStatus> between(List<FaultStatus> faults, boolean isLate, Collection<Integer> nodeIds) {
        return faults.stream()
                .filter(fault -> rules(List.of(fault), isLate).stream()
                        .anyMatch(rule ->
                                nodeIds.stream().anyMatch(a -> nodeIds.stream().anyMatch(b -> rule.parts(a, b)))))
                .toList();
    }

    /** Which they are, and how to end them; without a full stop at the end. */
    public static String inForce(Collection<FaultStatus> faults) {
        List<String> names = faults.stream()
                .map(fault -> fault.id()
                        + (fault.description().isEmpty()
                                ? ""
                                : " (" + Bytes.shown(Bytes.of(fault.description()), false) + ")"))
                .distinct()
                .toList();
        boolean isOne = names.size() == 1;
        String them = isOne ? "it" : "them";
        return (isOne ? "active fault: " : "active faults: ") + String.join(", ", names) + ". 'kvctl faults' lists "
                + them + ", 'kvctl heal' ends " + them;
    }
}
