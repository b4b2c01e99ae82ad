package kvctl.cli.verify.program;

import java.util.List;
import kvctl.cli.verify.harness.CaseSkippedException;
import kvctl.cli.verify.program.MessageClassifier.Kind;
import kvctl.cli.verify.program.ScenarioNetwork.Action;
import kvctl.cli.verify.program.ScenarioNetwork.Rule;

/** Finds the leader of a scenario's cluster, and decides which node can win the next election. */
final class Elections {
    /** The number of vote requests after which a candidate that has not won is considered rejected. */
    private static final int MAX_VOTE_REQUESTS = 2;

    private Elections() {}

    /** The leader and two of its followers. */
    record Roles(String leader, String firstFollower, String secondFollower) {
        List<String> followers() {
            return List.of(firstFollower, secondFollower);
        }
    }

    /** Starts all nodes, commits a write, and returns the roles. */
    static Roles startCluster(ScenarioContext context) {
        context.start(context.nodes());
        context.writeNewKey(context.nodes());
        String leader = findLeader(context, context.nodes());
        List<String> followers = context.nodesExcept(leader);
        return new Roles(leader, followers.get(0), followers.get(1));
    }

    /**
     * Returns the winner of the most recent election.
     *
     * @throws CaseSkippedException if it is not one of the given nodes
     */
    static String findLeader(ScenarioContext context, List<String> nodes) {
        String leader = context.network().lastElected();
        if (leader == null || !nodes.contains(leader)) {
            throw new CaseSkippedException("kvctl could not identify the leader");
        }
        context.logStep("%s is the leader", leader);
        return leader;
    }

    /**
     * Returns a rule under which only {@code candidate} can win, with the vote of {@code voter}. The voter's own vote
     * requests are delivered and only their replies are dropped. This keeps the two terms equal, so the candidate's
     * next election is always in a term in which the voter has not voted.
     *
     * @param appends what to do with the candidate's appends
     */
    static Rule allowOnlyCandidate(String candidate, String voter, Action appends) {
        return message -> {
            if (message.from().equals(candidate) && message.to().equals(voter)) {
                return switch (message.kind()) {
                    case VOTE_REQUEST -> Action.DELIVER;
                    case APPEND -> appends;
                    case VOTE_REPLY, OTHER -> Action.DROP;
                };
            }
            return message.from().equals(voter) && message.to().equals(candidate) ? Action.DELIVER : Action.DROP;
        };
    }

    /**
     * Makes a node the leader. Its log must be at least as up to date as that of the voter.
     *
     * @throws CaseSkippedException if the node does not win
     */
    static void elect(ScenarioContext context, String candidate, String voter, Action appends) {
        if (!campaign(context, candidate, voter, appends, Integer.MAX_VALUE)) {
            throw new CaseSkippedException("kvctl could not make a chosen node the leader");
        }
    }

    /** Gives a node the chance to become the leader, which a correct voter may deny. */
    static void attemptElection(ScenarioContext context, String candidate, String voter) {
        campaign(context, candidate, voter, Action.DELIVER, MAX_VOTE_REQUESTS);
    }

    private static boolean campaign(
            ScenarioContext context, String candidate, String voter, Action appends, int maxRequests) {
        ScenarioNetwork network = context.network();
        int winsBefore = network.countElectionsWon(candidate);
        int requestsBefore = network.countSent(candidate, voter, Kind.VOTE_REQUEST);
        context.logStep(
                "let only %s collect votes, from %s%s",
                candidate, voter, appends == Action.DROP ? ", and drop its appends" : "");
        network.setRule(allowOnlyCandidate(candidate, voter, appends));
        context.await(
                () -> network.countElectionsWon(candidate) > winsBefore
                        || network.countSent(candidate, voter, Kind.VOTE_REQUEST) - requestsBefore > maxRequests,
                context.progressLimitMs());
        boolean hasWon = network.countElectionsWon(candidate) > winsBefore;
        context.logStep(hasWon ? "%s is elected" : "%s is not elected", candidate);
        return hasWon;
    }

    /** Returns how many vote requests a node has sent to each of its peers. */
    static int countVoteRequests(ScenarioContext context, String node) {
        return context.nodesExcept(node).stream()
                .mapToInt(peer -> context.network().countSent(node, peer, Kind.VOTE_REQUEST))
                .min()
                .orElseThrow();
    }

    /** Waits briefly until a leader has sent a follower {@code count} more appends, even if they are not delivered. */
    static void awaitAppends(ScenarioContext context, String leader, String follower, int count) {
        int before = context.network().countSent(leader, follower, Kind.APPEND);
        context.await(
                () -> context.network().countSent(leader, follower, Kind.APPEND) >= before + count,
                count * context.graceMs());
    }

    /**
     * Reads all keys from the state machine of one node of a three-node cluster. Only a leader serves reads, so the
     * node first stores an entry that the third node does not have, and is then partitioned with that node.
     *
     * @param helper the node that commits the entry together with {@code node}
     */
    static void readStateOf(ScenarioContext context, String node, String helper) {
        context.writeNewKey(context.partition(List.of(node, helper)));
        context.readAllKeys(context.partition(context.nodesExcept(helper)));
    }
}
