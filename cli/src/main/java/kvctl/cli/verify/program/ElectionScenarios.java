package kvctl.cli.verify.program;

import static kvctl.cli.verify.program.ProgramScenario.Requirement.DATA_DIRECTORY;
import static kvctl.cli.verify.program.ProgramScenario.Requirement.RAFT_MESSAGES;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntSupplier;
import java.util.function.Predicate;
import kvctl.cli.verify.harness.CaseSkippedException;
import kvctl.cli.verify.program.Elections.Roles;
import kvctl.cli.verify.program.MessageClassifier.Kind;
import kvctl.cli.verify.program.ScenarioClient.Attempt;
import kvctl.cli.verify.program.ScenarioNetwork.Action;
import kvctl.cli.verify.program.ScenarioNetwork.Rule;

/** The scenarios for the rules of leader election. Sections (§) refer to the Raft paper. */
final class ElectionScenarios {
    /** The time allowed for an election that a node starts as soon as it has answered {@code init}. */
    private static final long STARTUP_ELECTION_MS = 40;

    /** The number of vote replies of which at least one is very likely to be a granted vote. */
    private static final int MAX_HELD_VOTES = 3;

    private ElectionScenarios() {}

    static List<ProgramScenario> all() {
        return List.of(
                new ProgramScenario(
                        "LeaderCrash",
                        3,
                        "A new leader takes over with all acknowledged writes (§5.2).",
                        ElectionScenarios::leaderCrash,
                        RAFT_MESSAGES),
                new ProgramScenario(
                        "LostVoteRequests",
                        3,
                        "Candidates try again after an election without a winner (§5.2).",
                        ElectionScenarios::lostVoteRequests,
                        RAFT_MESSAGES),
                new ProgramScenario(
                        "StaleCandidate",
                        3,
                        "A node that has missed committed entries cannot win an election (§5.4.1).",
                        ElectionScenarios::staleCandidate,
                        RAFT_MESSAGES),
                new ProgramScenario(
                        "TwoCandidates",
                        3,
                        "A node votes for only one of two candidates in a term (§5.2).",
                        context -> twoCandidates(context, /* restartsVoter= */ false),
                        RAFT_MESSAGES),
                new ProgramScenario(
                        "VoteAfterRestart",
                        3,
                        "A restarted node remembers its term and its vote (Figure 2).",
                        context -> twoCandidates(context, /* restartsVoter= */ true),
                        RAFT_MESSAGES,
                        DATA_DIRECTORY),
                new ProgramScenario(
                        "DelayedVote",
                        3,
                        "A candidate does not count a vote from an earlier term (§5.1).",
                        ElectionScenarios::delayedVote,
                        RAFT_MESSAGES));
    }

    private static void leaderCrash(ScenarioContext context) {
        Roles roles = Elections.startCluster(context);
        context.writeNewKey(context.nodes());
        context.kill(List.of(roles.leader()));
        context.readAllKeys(roles.followers());
        context.writeNewKey(roles.followers());
    }

    private static void lostVoteRequests(ScenarioContext context) {
        context.logStep("drop all messages until every node has requested votes");
        context.network().setRule(ScenarioNetwork.DISCONNECTED);
        context.start(context.nodes());
        context.await(
                () -> context.nodes().stream().allMatch(node -> Elections.countVoteRequests(context, node) > 0),
                context.progressLimitMs());
        context.writeNewKey(context.heal());
    }

    private static void staleCandidate(ScenarioContext context) {
        Roles roles = Elections.startCluster(context);
        List<String> majority = context.partition(List.of(roles.leader(), roles.firstFollower()));
        context.writeNewKey(majority);
        context.writeNewKey(majority);
        Elections.attemptElection(context, roles.secondFollower(), roles.firstFollower());
        context.readAllKeys(context.partition(roles.followers()));
    }

    /**
     * Lets two nodes run for the same term. The second one is paused until the first has won, so that it cannot move on
     * to a later term. If both win, each commits a different entry with the same index and term.
     */
    private static void twoCandidates(ScenarioContext context, boolean restartsVoter) {
        ScenarioNetwork network = context.network();
        Predicate<String> isCandidate = startInSameTerm(context);
        if (!context.await(() -> context.nodes().stream().anyMatch(isCandidate), context.progressLimitMs())) {
            throw new CaseSkippedException("no node started an election");
        }
        String first = context.nodes().stream().filter(isCandidate).findFirst().orElseThrow();
        String second = context.nodesExcept(first).get(0);
        String voter = context.nodesExcept(first).get(1);
        Rule onlyFirst = Elections.allowOnlyCandidate(first, voter, Action.DROP);
        Rule holdSecond = message -> message.from().equals(second) ? Action.HOLD : onlyFirst.decide(message);
        context.logStep("let only %s collect votes, from %s, and drop its appends", first, voter);
        network.setRule(holdSecond);
        network.release(holdSecond);
        context.pause(second);
        if (!context.await(() -> network.countElectionsWon(first) > 0, context.progressLimitMs())) {
            throw new CaseSkippedException("kvctl could not make a chosen node the leader");
        }
        if (isCandidate.test(voter)) {
            context.markInconclusive(voter + " also ran for that term");
        }
        if (restartsVoter) {
            context.kill(List.of(voter));
            context.start(List.of(voter));
        }
        Rule onlySecond = Elections.allowOnlyCandidate(second, voter, Action.DROP);
        context.logStep("%s is elected; now let %s ask %s for its vote", first, second, voter);
        network.setRule(onlySecond);
        network.release(onlySecond);
        int repliesBefore = network.countSent(voter, second, Kind.VOTE_REPLY);
        context.resume(second);
        // Some programs do not reply to a vote request that they deny.
        context.await(() -> network.countSent(voter, second, Kind.VOTE_REPLY) > repliesBefore, 3 * context.graceMs());
        context.await(() -> network.countElectionsWon(second) > 0, context.graceMs() / 4);

        context.partition(List.of(first, voter));
        Attempt write = context.startWrite(first);
        context.awaitOptionalReply(write);
        if (!write.succeeded()) {
            context.markInconclusive(first + " lost its leadership too soon");
        }
        context.partition(List.of(second, voter));
        context.awaitOptionalReply(context.startWrite(second));
        context.awaitOptionalReply(context.client().read(second, write.call().key()));
        context.readAllKeys(context.heal());
    }

    /**
     * Starts the nodes with all messages held, and brings them to the same term by delivering the vote requests that
     * they sent while starting.
     *
     * @return a predicate that tells whether a node has started an election since then
     */
    private static Predicate<String> startInSameTerm(ScenarioContext context) {
        context.logStep("hold all messages");
        context.network().setRule(message -> Action.HOLD);
        context.start(context.nodes());
        context.sleep(STARTUP_ELECTION_MS);
        Map<String, Integer> before = new HashMap<>();
        context.nodes().forEach(node -> before.put(node, Elections.countVoteRequests(context, node)));
        context.network().release(message -> message.kind() == Kind.VOTE_REQUEST ? Action.DELIVER : Action.DROP);
        context.sleep(STARTUP_ELECTION_MS);
        context.network().release(message -> message.kind() == Kind.VOTE_REQUEST ? Action.HOLD : Action.DROP);
        return node -> Elections.countVoteRequests(context, node) > before.get(node);
    }

    /**
     * Holds a vote until its candidate has missed a committed entry and has reached the highest term. If the candidate
     * counts the vote, it becomes the leader and overwrites that entry.
     */
    private static void delayedVote(ScenarioContext context) {
        Roles roles = Elections.startCluster(context);
        ScenarioNetwork network = context.network();
        String candidate = roles.firstFollower();
        String voter = roles.secondFollower();
        Elections.awaitAppends(context, roles.leader(), candidate, 2);
        Rule onlyCandidate = Elections.allowOnlyCandidate(candidate, voter, Action.DROP);
        context.logStep("hold the vote of %s for %s", voter, candidate);
        network.setRule(message -> message.kind() == Kind.VOTE_REPLY && onlyCandidate.decide(message) == Action.DELIVER
                ? Action.HOLD
                : onlyCandidate.decide(message));
        awaitHeldVote(context, candidate, voter);
        // Each election raises a term by one, so the counts of vote requests show which node has the highest term.
        IntSupplier termDifference = () -> network.countSent(candidate, voter, Kind.VOTE_REQUEST)
                - network.countSent(voter, candidate, Kind.VOTE_REQUEST)
                - network.countSent(roles.leader(), candidate, Kind.VOTE_REQUEST);
        int differenceBefore = termDifference.getAsInt();
        context.writeNewKey(context.partition(List.of(roles.leader(), voter)));
        context.await(() -> termDifference.getAsInt() > differenceBefore, context.progressLimitMs());
        context.logStep("deliver the held vote to %s", candidate);
        int winsBefore = network.countElectionsWon(candidate);
        network.release(ScenarioNetwork.CONNECTED);
        context.await(() -> network.countElectionsWon(candidate) > winsBefore, context.graceMs());
        context.partition(roles.followers());
        context.awaitOptionalReply(context.startWrite(candidate));
        context.readAllKeys(roles.followers());
    }

    /**
     * Waits until the voter has replied to the candidate. A reply is a denial if the voter has run for the same term,
     * so another one is awaited if the voter has requested votes in the meantime.
     */
    private static void awaitHeldVote(ScenarioContext context, String candidate, String voter) {
        ScenarioNetwork network = context.network();
        for (int i = 0; i < MAX_HELD_VOTES; i++) {
            int requestsBefore = network.countSent(voter, candidate, Kind.VOTE_REQUEST);
            int repliesBefore = network.countSent(voter, candidate, Kind.VOTE_REPLY);
            context.await(
                    () -> network.countSent(voter, candidate, Kind.VOTE_REPLY) > repliesBefore,
                    context.progressLimitMs());
            if (!network.hasHeldMessages()) {
                throw new CaseSkippedException("no node voted");
            } else if (network.countSent(voter, candidate, Kind.VOTE_REQUEST) == requestsBefore) {
                return;
            }
        }
    }
}
