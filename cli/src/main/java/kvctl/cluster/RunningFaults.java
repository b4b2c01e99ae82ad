package kvctl.cluster;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/** Tells running nodes to break their links, disks and clocks, and proves that cut links let nothing through. */
public final class RunningFaults {
    /** A probe that has not come by then does not come: on this machine it takes a millisecond. */
    private static final long PROBE_MS = 250;

    private static final long PROBE_STEP_MS = 25;

    private final ShardMap map;
    private final Asker asker;
    private final LongConsumer pause;

    /** What a node is to be asked. */
    public record Question(String node, Request.OfFaults request) {}

    /**
     * What came of a question.
     *
     * @param response null if there is none
     * @param problem why not, or why the node did not do it; null if it did
     */
    public record Answer(String node, Response response, KvException problem) {
        /** It is there, but does not speak; its faults end with its process, not before. */
        public boolean mayStillEnforce() {
            return problem != null && problem.code() == KvException.Code.TIMED_OUT;
        }

        public boolean isSilent() {
            return mayStillEnforce() || problem != null && problem.code() == KvException.Code.UNREACHABLE;
        }
    }

    /** Asks nodes, all at the same time; the answers are in the order of the questions. */
    public interface Asker {
        List<Answer> ask(List<Question> questions);
    }

    /**
     * What probes found out.
     *
     * @param cuts links that were probed
     * @param open those that let messages through
     */
    public record Proof(int cuts, int open) {}

    /** @param pause waits for so many milliseconds */
    public RunningFaults(ShardMap map, Asker asker, LongConsumer pause) {
        this.map = map;
        this.asker = asker;
        this.pause = pause;
    }

    /** Sends all questions at once, for an {@link Asker}. It never fails: a failure is that node's answer. */
    public static CompletableFuture<List<Answer>> answers(
            List<Question> questions, Function<Question, CompletableFuture<Response>> send) {
        List<CompletableFuture<Answer>> asked = new ArrayList<>();
        for (Question question : questions) {
            asked.add(send.apply(question)
                    .handle((response, error) ->
                            new Answer(question.node(), response, error == null ? null : KvClient.failure(error))));
        }
        return CompletableFuture.allOf(asked.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> asked.stream().map(CompletableFuture::join).toList());
    }

    /** The number in an id that kvctl has given, such as f3; 0 for ids that others have given. */
    public static int number(String id) {
        return id.matches("f[0-9]{1,8}") ? Integer.parseInt(id.substring(1)) : 0;
    }

    int id(String node) {
        return map.nodeId(node);
    }

    /** The nodes that have a part in a rule. */
    private List<String> ends(Fault rule) {
        return rule instanceof Fault.OfLink link
                ? List.of(map.nodeName(link.from()), map.nodeName(link.to()))
                : List.of(map.nodeName(((Fault.OfNode) rule).node()));
    }

    /** All nodes that have a part in the fault. */
    public Set<String> concerned(FaultSpec fault) {
        Set<String> nodes = new TreeSet<>();
        fault.rules().forEach(rule -> nodes.addAll(ends(rule)));
        return nodes;
    }

    /** Asks all nodes the same. */
    public List<Answer> askAll(Request.OfFaults request) {
        return asker.ask(map.nodes().stream()
                .map(node -> new Question(node.name(), request))
                .toList());
    }

    /** The faults that the nodes enforce; one that several of them have a part in is there once for each. */
    public List<FaultStatus> inForce() {
        return askAll(new Request.ListFaults()).stream()
                .flatMap(answer ->
                        answer.response() instanceof Response.FaultsReply reply ? reply.faults().stream() : Stream.of())
                .toList();
    }

    /**
     * Tells all nodes concerned.
     *
     * @param forMs until it heals by itself; 0: it stays
     * @param seed of its dice
     * @return those that did not answer, so that only the other ends enforce it
     * @throws UserException if a node refuses it, or no end of a link answers; nothing is in force then
     */
    public Set<String> tell(String id, FaultSpec fault, long forMs, long seed) {
        String text = fault.text().substring(0, Math.min(fault.text().length(), Limits.FAULT_TEXT_MAX));
        List<Question> questions = new ArrayList<>();
        for (ShardMap.Node node : map.nodes()) {
            List<Fault> own = fault.rules().stream()
                    .filter(rule -> rule.concerns(node.nodeId()))
                    .toList();
            if (!own.isEmpty()) {
                questions.add(new Question(node.name(), new Request.InjectFault(id, text, own, forMs, seed)));
            }
        }
        Set<String> silent = new TreeSet<>();
        for (Answer answer : asker.ask(questions)) {
            if (answer.isSilent()) {
                silent.add(answer.node());
            } else if (answer.problem() != null) {
                heal(List.of(id));
                throw new UserException(ExitCode.UNSAFE, answer.problem().getMessage(), null, answer.problem());
            }
        }
        if (fault.rules().stream().anyMatch(rule -> silent.containsAll(ends(rule)))) {
            heal(List.of(id));
            throw new UserException(
                    ExitCode.UNREACHABLE,
                    String.join(", ", silent) + " does not respond, so nothing was done.",
                    "kvctl cluster status");
        }
        return silent;
    }

    /**
     * Ends faults wherever they are in force.
     *
     * @param ids {@code ""}: all
     * @return nodes that are there and did not answer, so may still have them
     */
    public List<String> heal(Collection<String> ids) {
        List<Question> questions = new ArrayList<>();
        for (ShardMap.Node node : map.nodes()) {
            ids.forEach(id -> questions.add(new Question(node.name(), new Request.HealFaults(id))));
        }
        return asker.ask(questions).stream()
                .filter(Answer::mayStillEnforce)
                .map(Answer::node)
                .distinct()
                .toList();
    }

    /**
     * Sends a message over each link that is cut.
     *
     * @param silent nodes that can't be asked for it
     * @param nowNs numbers the messages, so that those of other proofs are not taken for them
     */
    public Proof prove(FaultSpec fault, Set<String> silent, long nowNs) {
        List<Fault.Cut> cuts = fault.rules().stream()
                .filter(rule -> rule instanceof Fault.Cut)
                .map(rule -> (Fault.Cut) rule)
                .filter(cut -> ends(cut).stream().noneMatch(silent::contains))
                .toList();
        if (cuts.isEmpty()) {
            return new Proof(0, 0);
        }
        long first = Math.floorMod(nowNs, 1L << 48);
        List<Question> probes = new ArrayList<>();
        for (int i = 0; i < cuts.size(); i++) {
            Fault.Cut cut = cuts.get(i);
            probes.add(new Question(map.nodeName(cut.from()), new Request.SendProbe(cut.to(), first + i)));
        }
        asker.ask(probes);
        List<Question> arrivals = cuts.stream()
                .map(cut -> map.nodeName(cut.to()))
                .distinct()
                .map(node -> new Question(node, new Request.GetProbes()))
                .toList();
        Set<Long> through = new HashSet<>();
        for (long waited = 0; waited < PROBE_MS && through.isEmpty(); waited += PROBE_STEP_MS) {
            pause.accept(PROBE_STEP_MS);
            for (Answer answer : asker.ask(arrivals)) {
                if (answer.response() instanceof Response.ProbesReply reply) {
                    reply.probes().stream()
                            .map(Response.Probe::number)
                            .filter(number -> number >= first && number < first + cuts.size())
                            .forEach(through::add);
                }
            }
        }
        return new Proof(cuts.size(), through.size());
    }
}
