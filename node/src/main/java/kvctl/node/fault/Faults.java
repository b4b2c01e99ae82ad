package kvctl.node.fault;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.storage.DiskFaults;

/**
 * The faults in force in one node (HAZARDS A10). They are changed on the event loop that serves all of the node's
 * connections, so that a change is complete, on every connection, before it is acknowledged; anybody may ask. They end by
 * the node's own monotonic clock, and with its process.
 */
public final class Faults {
    private static final long GOLDEN = 0x9E3779B97F4A7C15L;

    private final int selfId;
    private volatile int nodes;
    private final boolean enabled;
    private final Map<String, Injected> injected = new LinkedHashMap<>(); // event loop only
    private final Set<PartitionFilter> gates = ConcurrentHashMap.newKeySet();
    private final Probes probes = new Probes();
    private final DiskFaultInjector disk = new DiskFaultInjector();
    private final AtomicLong heldBytes = new AtomicLong();
    private volatile InForce inForce;
    private volatile Skew skew = Skew.NONE;
    private volatile Timer timer = new OfEventLoop(null);
    private Links links;
    private boolean hasOnlyLinks;
    private boolean hasStreams;

    /** The node's side that talks to others. Called on the event loop. */
    public interface Links {
        /** What is in force has changed. */
        void obey();

        /** Sends a probe to another node. */
        void probe(int to, long number);
    }

    /** The clock by which faults end, and tasks on the event loop. */
    public interface Timer {
        long nowMs();

        void later(long ms, Runnable task);
    }

    /** @param eventLoop null before the start */
    private record OfEventLoop(ScheduledExecutorService eventLoop) implements Timer {
        @Override
        public long nowMs() {
            return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
        }

        @Override
        public void later(long ms, Runnable task) {
            eventLoop.schedule(task, ms, TimeUnit.MILLISECONDS);
        }
    }

    private record Injected(Request.InjectFault request, long sinceMs, long untilMs, List<ActiveFault> rules) {}

    /** What everybody looks at; arrays are indexed by node id and hold null where a link is sound. */
    private record InForce(
            LinkRules[] messages, LinkRules[] fromClients, LinkRules[] toClients, Map<String, String> texts) {
        static InForce none() {
            return new InForce(new LinkRules[0], new LinkRules[0], new LinkRules[0], Map.of());
        }
    }

    /**
     * @param nodes the highest id; they count from 1
     * @param enabled the node was started for it
     */
    public Faults(int selfId, int nodes, boolean enabled) {
        this.selfId = selfId;
        this.nodes = nodes;
        this.enabled = enabled;
        this.inForce = InForce.none();
    }

    /** Of a node that was not started for faults: there never are any. */
    public static Faults off() {
        return new Faults(0, 0, false);
    }

    /** The faults of a node that runs somebody's own program, whose disk and clock are out of reach. */
    public static Faults ofLinks(int selfId, int nodes) {
        Faults faults = new Faults(selfId, nodes, true);
        faults.hasOnlyLinks = true;
        return faults;
    }

    /** The faults of a program whose links carry streams of bytes, in which no messages can be told apart. */
    public static Faults ofStreams(int selfId, int nodes) {
        Faults faults = ofLinks(selfId, nodes);
        faults.hasStreams = true;
        return faults;
    }

    boolean hasStreams() {
        return hasStreams;
    }

    boolean hasOnlyLinks() {
        return hasOnlyLinks;
    }

    /** Before the first connection. */
    public void start(ScheduledExecutorService eventLoop, Links newLinks) {
        start(new OfEventLoop(eventLoop), newLinks);
    }

    void start(Timer newTimer, Links newLinks) {
        timer = newTimer;
        links = newLinks;
    }

    /** Nodes may have come. @param highestId of all */
    public void know(int highestId) {
        nodes = Math.max(nodes, highestId);
    }

    public boolean enabled() {
        return enabled;
    }

    // --- what is in force, for any thread ---

    /** What becomes of messages to another node; null: nothing. Its dice belong to the node's loop. */
    public LinkRules messagesTo(int nodeId) {
        return at(inForce.messages, nodeId);
    }

    /** What becomes of what comes from another node: bytes of that peer, and requests of clients that were put beside it. Its dice belong to the event loop. */
    public LinkRules fromClientsAt(int nodeId) {
        return at(inForce.fromClients, nodeId);
    }

    /** What becomes of what goes to another node: bytes to that peer, and answers to clients that were put beside it. Its dice belong to the event loop. */
    public LinkRules toClientsAt(int nodeId) {
        return at(inForce.toClients, nodeId);
    }

    /** True if nothing may get to that node. */
    public boolean cutTo(int nodeId) {
        LinkRules rules = toClientsAt(nodeId);
        return rules != null && rules.cut();
    }

    /** True if nothing of that node may be taken. */
    public boolean cutFrom(int nodeId) {
        LinkRules rules = fromClientsAt(nodeId);
        return rules != null && rules.cut();
    }

    private static LinkRules at(LinkRules[] rules, int nodeId) {
        return nodeId < rules.length ? rules[nodeId] : null;
    }

    /** Ids of all faults in force, in the order in which they were made. */
    public List<String> ids() {
        return List.copyOf(inForce.texts.keySet());
    }

    /** The same, with what was asked for behind each id and a blank. */
    public Collection<String> texts() {
        return inForce.texts.values();
    }

    /** The clock that timers run by, when the real one shows {@code realMs}. */
    public long clock(long realMs) {
        return skew.at(realMs);
    }

    public DiskFaults disk() {
        return disk;
    }

    /** A probe has come, all the way to the node's loop. */
    public void probeArrived(int from, long number) {
        probes.arrived(from, number, nowMs());
    }

    DiskFaultInjector brokenDisk() {
        return disk;
    }

    AtomicLong heldBytes() {
        return heldBytes;
    }

    // --- for requests, on the event loop ---

    int selfId() {
        return selfId;
    }

    int nodes() {
        return nodes;
    }

    Probes probes() {
        return probes;
    }

    void probe(int to, long number) {
        links.probe(to, number);
    }

    /** How many rules there are, without those of that fault; -1 if there is no room for one more fault. */
    int rulesBeside(String id) {
        if (injected.size() >= Limits.FAULTS_MAX && !injected.containsKey(id)) {
            return -1;
        }
        int rules = 0;
        for (Injected each : injected.values()) {
            rules += each.request.id().equals(id) ? 0 : each.rules.size();
        }
        return rules;
    }

    void inject(Request.InjectFault request) {
        SplittableRandom dice = new SplittableRandom(request.seed() + selfId * GOLDEN);
        List<ActiveFault> rules = new ArrayList<>();
        for (Fault fault : request.rules()) {
            rules.add(new ActiveFault(fault, dice.split()));
        }
        long nowMs = nowMs();
        long untilMs = request.forMs() == 0 ? Long.MAX_VALUE : nowMs + request.forMs();
        injected.remove(request.id());
        injected.put(request.id(), new Injected(request, nowMs, untilMs, rules));
        change();
        if (request.forMs() > 0) {
            timer.later(request.forMs(), this::expire);
        }
    }

    /**
     * Runs the action when the system, too, has closed what was closed just now. The JDK keeps a closed socket of a
     * selector open until the next selection, and so long the system goes on sending; a task that becomes due later than
     * the running ones is preceded by a selection.
     */
    void afterSettling(Runnable action) {
        timer.later(1, () -> timer.later(1, action));
    }

    /** @param id empty: all */
    void heal(String id) {
        if (injected.keySet().removeIf(each -> id.isEmpty() || each.equals(id))) {
            change();
        }
    }

    /** The timer of one that was replaced may come too early for its successor: this only takes what is over. */
    private void expire() {
        long nowMs = nowMs();
        if (injected.values().removeIf(each -> each.untilMs <= nowMs)) {
            change();
        }
    }

    public List<FaultStatus> list() {
        long nowMs = nowMs();
        List<FaultStatus> list = new ArrayList<>();
        for (Injected each : injected.values()) {
            list.add(new FaultStatus(
                    each.request.id(),
                    each.request.description(),
                    each.request.seed(),
                    nowMs - each.sinceMs,
                    each.untilMs == Long.MAX_VALUE ? 0 : Math.max(1, each.untilMs - nowMs),
                    each.rules.stream()
                            .map(rule -> new FaultStatus.Rule(rule.fault(), rule.hits(), rule.lost()))
                            .toList()));
        }
        return list;
    }

    private void change() {
        List<ActiveFault> rules = new ArrayList<>();
        Map<String, String> texts = new LinkedHashMap<>();
        injected.forEach((id, each) -> {
            rules.addAll(each.rules);
            texts.put(id, (id + " " + each.request.description()).strip());
        });
        inForce = new InForce(
                links(rules, true, ActiveFault.Traffic.MESSAGES),
                links(rules, false, ActiveFault.Traffic.CLIENTS),
                links(rules, true, ActiveFault.Traffic.CLIENTS),
                texts);
        disk.obey(rules);
        turnClock(rules);
        gates.forEach(PartitionFilter::obey);
        links.obey();
    }

    /** The rules of each link from here, or to here, by the node at its other end. */
    private LinkRules[] links(List<ActiveFault> rules, boolean fromHere, ActiveFault.Traffic traffic) {
        LinkRules[] links = new LinkRules[nodes + 1];
        for (int other = 1; other <= nodes; other++) {
            int from = fromHere ? selfId : other;
            int to = fromHere ? other : selfId;
            List<ActiveFault> ofLink = rules.stream()
                    .filter(rule -> rule.fault() instanceof Fault.OfLink link && link.from() == from && link.to() == to)
                    .toList();
            links[other] = ofLink.isEmpty() ? null : new LinkRules(ofLink, traffic);
        }
        return links;
    }

    private void turnClock(List<ActiveFault> rules) {
        long permille = 1000;
        long jumpMs = 0;
        for (ActiveFault rule : rules) {
            if (rule.fault() instanceof Fault.ClockJump jump) {
                jumpMs += jump.offsetMs();
            } else if (rule.fault() instanceof Fault.ClockRate rate) {
                permille = Math.max(1, Math.min(Fault.RATE_MAX, permille * rate.permille() / 1000));
            }
        }
        if (permille != skew.permille() || jumpMs != skew.jumpMs()) {
            skew = skew.change(nowMs(), Math.toIntExact(permille), jumpMs);
        }
    }

    void opened(PartitionFilter gate) {
        gates.add(gate);
    }

    void closed(PartitionFilter gate) {
        gates.remove(gate);
    }

    long nowMs() {
        return timer.nowMs();
    }
}
