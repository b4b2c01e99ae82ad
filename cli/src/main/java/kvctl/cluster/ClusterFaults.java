package kvctl.cluster;

import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import kvctl.client.KvClient;
import kvctl.cluster.RunningFaults.Answer;
import kvctl.cluster.RunningFaults.Question;
import kvctl.cluster.view.Time;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Injects faults on behalf of a {@link Cluster}, in real or virtual time. Each fault gets an id and can be healed
 * individually, and the links that it cuts are verified with probe messages.
 */
final class ClusterFaults {
    private static final long ASK_MS = 10_000;

    /**
     * The time after which a fault expires, so that it does not stay active if this process is killed before healing
     * it.
     */
    private static final long FAULT_MS = TimeUnit.MINUTES.toMillis(10);

    private final KvClient client;
    private final ShardMap map;
    private final Time time;
    private final RunningFaults nodes;
    private int lastFault;

    ClusterFaults(KvClient client, ShardMap map, Time time) {
        this.client = client;
        this.map = map;
        this.time = time;
        this.nodes = new RunningFaults(map, this::ask, this::pause);
    }

    Cluster.ActiveFault make(FaultSpec fault, long seed) {
        Made made = new Made(nextId());
        Set<String> silent = nodes.tell(made.id(), fault, FAULT_MS, seed);
        int open = nodes.prove(fault, silent, time.nowNs()).open();
        if (open > 0) {
            made.heal();
            throw new UserException(ExitCode.EXPECTATION, open + " cut links still let messages through.", null);
        }
        return made;
    }

    /**
     * Returns a new fault id in the format that {@code kvctl} uses, with a higher number than that of any active fault.
     */
    private String nextId() {
        nodes.inForce().forEach(fault -> lastFault = Math.max(lastFault, RunningFaults.number(fault.id())));
        return "f" + ++lastFault;
    }

    private List<Answer> ask(List<Question> questions) {
        CompletableFuture<List<Answer>> answers = RunningFaults.answers(
                questions, each -> client.faultsAsync(map.nodeId(each.node()), each.request(), ASK_MS));
        time.join(answers);
        return answers.join();
    }

    private void pause(long ms) {
        CompletableFuture<Void> over = new CompletableFuture<>();
        time.later(ms, () -> over.complete(null));
        time.join(over);
    }

    private final class Made implements Cluster.ActiveFault {
        private final String id;

        Made(String id) {
            this.id = id;
        }

        @Override
        public String id() {
            return id;
        }

        /**
         * Removes the fault from all nodes.
         *
         * @throws UserException if the request to a node timed out, so that the node may still enforce the fault
         */
        @Override
        public void heal() {
            List<String> silent = nodes.heal(List.of(id));
            if (!silent.isEmpty()) {
                throw new UserException(
                        ExitCode.UNREACHABLE,
                        String.join(", ", silent) + " did not respond, and may still have the fault " + id + ".",
                        "kvctl heal " + id);
            }
        }
    }
}
