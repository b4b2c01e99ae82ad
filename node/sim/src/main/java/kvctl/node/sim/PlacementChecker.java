package kvctl.node.sim;

import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import kvctl.node.control.DiskSpaceTracker;
import kvctl.node.placement.PlacementLog;
import kvctl.node.sim.PlacementOracle.Service;
import kvctl.protocol.ShardMap;

/**
 * Checks automatic placement at the end of a run. Among random faults, an outage cannot be attributed to an automatic
 * action. This class therefore injects lasting faults into the healed cluster, and checks that no action does harm, that
 * repairs finish, and that a recurring fault soon causes no more actions. It then removes the faults, after which the
 * cluster must become balanced and stay idle.
 */
final class PlacementChecker implements PlacementLog {
    static final int POLL_INTERVAL_MS = 50;
    static final int REPLACE_AFTER_MS = 12 * POLL_INTERVAL_MS;

    /** This exceeds the time for which a node is left alone after it has started. */
    private static final int QUIET_MS = 16 * POLL_INTERVAL_MS;

    /** The time within which the controller must know of a fault, and within which an action must show its effect. */
    private static final int REACTION_MS = 7 * POLL_INTERVAL_MS;

    /** The time after the end of a fault for which the latency measurements still show it, and can cause a takeover. */
    private static final long TAKEOVER_REACTION_MS = 30 * SimServer.MIN_LATENCY_ROUND_MS;

    /**
     * The time for which a restarted node measures before it can report that it is slow. Real nodes need less than their
     * first backoff for that, but the simulator accelerates the polls more than the measurements.
     */
    private static final long MEASUREMENT_MS = 85 * SimServer.MIN_LATENCY_ROUND_MS;

    private static final int TIMEOUT_MS = 20_000;

    /** The longest wait before a node that has failed repeatedly gets a leadership again. */
    private static final int MAX_BACKOFF_MS = 640 * POLL_INTERVAL_MS;

    /** Each node may be tried in this many recurrences of a fault. */
    private static final int MAX_TRIALS_PER_NODE = 3;

    /** Both ends of a faulty link lose each leadership again, until their waits have doubled six times. A move and the takeover that undoes it may fall into different recurrences. */
    private static final int MAX_TRIALS_PER_LINK = 2 * 2 * 7;

    private static final int IDLE_RECURRENCES = 2;

    /** An action whose effect has not been judged yet, with the service of its group before it. */
    private record Action(int groupId, long startUs, Service before) {}

    private final SimKvCluster cluster;
    private final RandomGenerator random;
    private final int flushStepMs;
    private final LastingFaultInjector faults;
    private final PlacementOracle oracle;
    private final ArrayDeque<Action> unjudged = new ArrayDeque<>();
    private final Map<Integer, Long> lastActionUsByGroup = new TreeMap<>();
    private final Map<Integer, Handover> takeoversWithoutMajority = new TreeMap<>();
    private final Map<Integer, Long> slowSinceMs = new TreeMap<>();
    private final Map<Integer, Long> measuringUntilMs = new TreeMap<>();
    private final Set<Integer> everSilentIds = new TreeSet<>();
    private List<LastingFault> injected = List.of();
    private boolean hasStarted;
    private boolean hasRecurred;
    private ShardMap lastMap;
    private long decisionCount;
    private long actionCount;
    private long lastActionMs;
    private String lastDecision = "";
    private long lastDecisionUs;

    /** Turns automatic placement on. Must be called before the nodes start. */
    PlacementChecker(SimKvCluster cluster, SimLimits limits) {
        this.flushStepMs = limits.flushStepMs();
        this.cluster = cluster;
        this.random = cluster.simulation().newRandom("placement");
        this.faults = new LastingFaultInjector(cluster, random);
        this.oracle = new PlacementOracle(cluster, faults);
        cluster.enableAutomaticPlacement(POLL_INTERVAL_MS, this);
    }

    long decisionCount() {
        return decisionCount;
    }

    /** Returns the lasting faults of a run that has finished. */
    List<LastingFault> injectedFaults() {
        return injected;
    }

    private long nowUs() {
        return cluster.simulation().nowUs();
    }

    private long nowMs() {
        return nowUs() / 1000;
    }

    /**
     * Runs the checks on a cluster whose random faults have been healed.
     *
     * @param hadFullDisks whether a node may have missed the report that a full disk has space again
     */
    void run(boolean hadFullDisks) {
        cluster.servers().forEach(server -> server.disk().cancelPendingFailures());
        cluster.runFor(hadFullDisks ? DiskSpaceTracker.REPORT_TTL_MS : 0);
        cluster.withClientTimeout(TIMEOUT_MS);
        lastMap = cluster.shardMap();
        awaitExpectedPlacement();
        ShardMap before = cluster.shardMap();
        int pinnedId = before.dataGroups().get(0).groupId();
        cluster.await(cluster.newClient().kv().admin().transferLeadershipAsync(pinnedId, 0), TIMEOUT_MS);

        hasStarted = true;
        faults.start();
        AvailabilityProbe probe = new AvailabilityProbe(cluster, faults, flushStepMs);
        if (faults.all().stream().anyMatch(fault -> fault.onset() == LastingFault.Onset.RECURRING)) {
            repeatFaultUntilIdle();
        } else if (faults.hasAny(LastingFault.Kind.ALL_DISKS_SLOW)) {
            runFor(3 * QUIET_MS); // A wrong verdict on a disk would take this long.
        }
        awaitExpectedPlacement();
        before.groups().forEach(this::checkReplacements);

        injected = List.copyOf(faults.all());
        boolean hadSlowLink = faults.hasAny(LastingFault.Kind.DELAYED_LINK, LastingFault.Kind.LOSSY_LINK);
        faults.removeAll();
        // The nodes notice the recovery only once the delayed messages have arrived.
        runFor(hadSlowLink ? QUIET_MS : 0);
        awaitCurrentShardMaps();
        awaitExpectedPlacement();
        probe.stop();
        long count = actionCount;
        runFor(3 * QUIET_MS);
        checkSettled(actionCount == count && oracle.findProblem() == null, "the balanced cluster has acted again");
    }

    /** A node that returns may need several polls for the map, whose interval is not shortened as the others are. */
    private void awaitCurrentShardMaps() {
        long startMs = nowMs();
        while (cluster.servers().stream()
                .anyMatch(server ->
                        server.core().shardMap().revision() < cluster.shardMap().revision())) {
            checkSettled(nowMs() - startMs < TIMEOUT_MS, "a node keeps an outdated shard map");
            runFor(POLL_INTERVAL_MS);
        }
    }

    private void repeatFaultUntilIdle() {
        hasRecurred = true;
        int activeMs = POLL_INTERVAL_MS * (random.nextBoolean() ? 9 : 20);
        int inactiveMs = POLL_INTERVAL_MS * (random.nextBoolean() ? 18 : 30);
        boolean isOnLink = faults.all().stream().anyMatch(fault -> fault.kind().isOnLink());
        int remainingTrials = Math.max(
                isOnLink ? MAX_TRIALS_PER_LINK : 0,
                MAX_TRIALS_PER_NODE * cluster.nodeIds().size());
        for (int idleCycles = 0; idleCycles < IDLE_RECURRENCES; ) {
            long count = actionCount;
            faults.setRecurringFaultActive(true);
            runFor(activeMs);
            faults.setRecurringFaultActive(false);
            runFor(inactiveMs);
            idleCycles = actionCount == count ? idleCycles + 1 : 0;
            checkSettled(idleCycles > 0 || --remainingTrials >= 0, "a recurring fault keeps causing actions");
        }
    }

    private void awaitExpectedPlacement() {
        long startMs = nowMs();
        String problem;
        do {
            runFor(POLL_INTERVAL_MS);
            boolean isActing = nowMs() - Math.max(startMs, lastActionMs) < QUIET_MS;
            problem = isActing ? "the cluster keeps acting" : oracle.findProblem();
            checkSettled(
                    problem == null || nowMs() - startMs < TIMEOUT_MS + (hasRecurred ? MAX_BACKOFF_MS : 0), problem);
        } while (problem != null);
    }

    private void runFor(int ms) {
        for (int elapsedMs = 0; elapsedMs < ms; elapsedMs += POLL_INTERVAL_MS) {
            cluster.nodeIds().stream()
                    .filter(id -> faults.linkedTo(id).size() <= 1)
                    .forEach(everSilentIds::add);
            if (cluster.runUntil(() -> cluster.shardMap().number() != lastMap.number(), POLL_INTERVAL_MS)) {
                onReplicasPlaced();
            }
            faults.tick();
            List<Integer> slowIds = oracle.findNodesReportedSlow();
            slowSinceMs.keySet().retainAll(slowIds);
            slowIds.forEach(id -> slowSinceMs.putIfAbsent(id, nowMs()));
            cluster.nodeIds().stream()
                    .filter(id -> !cluster.server(id).isUp())
                    .forEach(id -> measuringUntilMs.put(id, nowMs() + MEASUREMENT_MS));
            countTakeoversThatTookEffect();
            judgeActions();
        }
    }

    // --- The actions ---

    @Override
    public void log(String message) {
        decisionCount++;
        lastDecision = message;
        lastDecisionUs = nowUs();
        cluster.simulation().trace().addComment(nowUs(), () -> message);
    }

    @Override
    public void logHandover(Handover handover, String message) {
        log(message);
        if (lastMap == null) {
            return;
        }
        if (!handover.isTakeover()) {
            SimServer leader = cluster.server(handover.leaderId());
            checkHarmless(
                    !hasStarted || !leader.isUp() || !leader.core().isLeadershipPinned(handover.groupId()),
                    "a pinned leader has moved");
            long knownSinceMs = Math.max(
                    slowSinceMs.getOrDefault(handover.successorId(), nowMs()),
                    measuringUntilMs.getOrDefault(handover.successorId(), 0L));
            checkHarmless(nowMs() - knownSinceMs < REACTION_MS, "a slow node has been given a leadership");
        }
        if (handover.isTakeover() && !oracle.canCommit(lastMap.group(handover.groupId()))) {
            takeoversWithoutMajority.put(handover.groupId(), handover);
            return;
        }
        long reactionMs = handover.isTakeover() ? TAKEOVER_REACTION_MS : REACTION_MS;
        onAction(handover.groupId(), handover.leaderId(), handover.successorId(), reactionMs);
    }

    /** A group without a majority cannot elect a leader, so such a request counts only if its sender leads next. */
    private void countTakeoversThatTookEffect() {
        for (Handover handover : List.copyOf(takeoversWithoutMajority.values())) {
            int groupId = handover.groupId();
            if (cluster.leaderId(groupId) == handover.successorId()) {
                takeoversWithoutMajority.remove(groupId);
                countAction();
            } else if (oracle.canCommit(lastMap.group(groupId)) && areFaultsKnown(TAKEOVER_REACTION_MS)) {
                takeoversWithoutMajority.remove(groupId);
            }
        }
    }

    private void countAction() {
        actionCount++;
        lastActionMs = nowMs();
    }

    private void onReplicasPlaced() {
        // A fault that begins just after a decision can delay its commit until the fault counts as known.
        boolean isInformed = areFaultsKnown(REACTION_MS) && lastDecisionUs > faults.lastChangeUs();
        for (ShardMap.Group group : cluster.shardMap().groups()) {
            for (int id : group.nodeIds()) {
                if (!lastMap.group(group.groupId()).nodeIds().contains(id)) {
                    checkHarmless(
                            !isInformed || oracle.mayReplace(lastMap) || everSilentIds.contains(id),
                            "a replica has moved while many nodes are silent");
                    onAction(group.groupId(), cluster.leaderId(group.groupId()), id, REACTION_MS);
                }
            }
        }
        lastMap = cluster.shardMap();
    }

    private boolean areFaultsKnown(long reactionMs) {
        return hasStarted && nowUs() - faults.lastChangeUs() >= 1000 * reactionMs;
    }

    private void onAction(int groupId, int leaderId, int targetId, long reactionMs) {
        countAction();
        lastActionUsByGroup.put(groupId, nowUs());
        if (areFaultsKnown(reactionMs) && oracle.canCommit(lastMap.group(groupId))) {
            unjudged.add(new Action(groupId, nowUs(), oracle.serviceOf(groupId)));
        }
        // The caller may be in the middle of an iteration of the node that the fault will hit.
        cluster.simulation().schedule(0, () -> faults.onAction(leaderId, targetId));
    }

    /** Compares each group's service before and after an action, unless the faults have changed in between. */
    private void judgeActions() {
        unjudged.removeIf(action -> action.startUs() <= faults.lastChangeUs());
        while (!unjudged.isEmpty()
                && nowUs() - lastActionUsByGroup.get(unjudged.peek().groupId()) >= 2000L * REACTION_MS) {
            Action action = unjudged.remove();
            Service after = oracle.serviceOf(action.groupId());
            checkHarmless(
                    after.isAtLeast(action.before()),
                    "an action has reduced the service of "
                            + lastMap.group(action.groupId()).name() + " from " + action.before() + " to " + after);
        }
        for (int id : cluster.nodeIds()) {
            checkHarmless(faults.remainingSpareBytes(id) >= 0, "new replicas have used a node's reserve of space");
        }
    }

    private void checkReplacements(ShardMap.Group old) {
        List<Integer> now = oracle.voterIds(old.groupId());
        checkHarmless(
                now.isEmpty()
                        || now.size() == old.nodeIds().size()
                                && oracle.crowding(now) <= oracle.crowding(old.nodeIds())
                                && old.nodeIds().stream()
                                        .allMatch(id -> now.contains(id) || everSilentIds.contains(id)),
                old.name() + " has moved from " + old.nodeIds() + " to " + now);
    }

    private void checkSettled(boolean condition, String problem) {
        check(condition, ClusterRule.SETTLED_PLACEMENT, problem);
    }

    private void checkHarmless(boolean condition, String problem) {
        check(condition, ClusterRule.HARMLESS_PLACEMENT, problem);
    }

    private void check(boolean condition, ClusterRule rule, String problem) {
        RuleViolationException.throwUnless(
                condition,
                rule,
                "%s; faults %s, removed %s, the last decision was '%s'; %s",
                problem,
                faults.all(),
                injected,
                lastDecision,
                cluster);
    }
}
