package kvctl.cli.verify.harness;

import java.util.List;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.Response;
import kvctl.text.Durations;

/**
 * Gives test cases access to the shard controller, to query and change the shard configuration. Requests are retried
 * until the controller accepts them.
 */
public final class Configurations {
    private static final long CHANGE_MS = 180_000;
    private static final long RETRY_MS = 15;

    private final TestContext lab;

    Configurations(TestContext lab) {
        this.lab = lab;
    }

    private KvClient client() {
        return lab.client();
    }

    /**
     * Fetches the shard configuration with the given number from the controller, or the latest one if {@code number} is
     * 0.
     */
    public Configuration configuration(long number) {
        return query(number).configuration();
    }

    /**
     * Queries the controller for a configuration and retries after retryable errors. The timeout is generous, because
     * no test case limits how long the controller may be without a leader.
     */
    private Response.ConfigurationReply query(long number) {
        long endNs = lab.nowNs() + lab.lenient(CHANGE_MS) * 1_000_000;
        while (true) {
            lab.checkStopped();
            try {
                return lab.answer(client().configurationAsync(number), "query");
            } catch (KvException e) {
                lab.expect(
                        e.code().retryable() && lab.nowNs() < endNs, "an answer from the controller", e.getMessage());
                lab.sleep(RETRY_MS);
            }
        }
    }

    /** Returns the number of shards that are still migrating. */
    public int movesLeft() {
        return query(0).movesLeft();
    }

    Configuration join(String group, List<String> nodes) {
        List<Integer> ids = nodes.stream().map(lab::id).toList();
        return change(
                "join " + group + " " + GroupFixture.list(nodes),
                new Change.Join(List.of(new Change.NewGroup(group, ids, 1))));
    }

    Configuration leave(String... groups) {
        return change("leave " + String.join(" ", groups), new Change.Leave(List.of(groups)));
    }

    public Configuration move(int shardId, String group) {
        return change("move " + shardId + " " + group, new Change.Move(shardId, group));
    }

    /**
     * Applies a configuration change with retries and logs it as a step. Shards may still be migrating when this method
     * returns.
     */
    Configuration change(String text, Change change) {
        Configuration made = make(text, change);
        lab.say("%s: configuration %d", text, made.number());
        return made;
    }

    /**
     * Applies a configuration change, retrying until the controller accepts it. Unlike {@link #applyAndLog}, this
     * method does not log a step.
     */
    public Configuration make(String text, Change change) {
        long endNs = lab.nowNs() + lab.lenient(CHANGE_MS) * 1_000_000;
        while (true) {
            lab.checkStopped();
            try {
                return lab.answer(client().reconfigureAsync(change, 0, false), text)
                        .after();
            } catch (KvException e) {
                Configuration now = configuration(0);
                if (isIn(now, change)) {
                    // The change may have been applied even though the leader crashed before it responded.
                    return now;
                }
                lab.expect(e.code().retryable() && lab.nowNs() < endNs, "'" + text + "' to succeed", e.getMessage());
                lab.sleep(RETRY_MS);
            }
        }
    }

    private static boolean isIn(Configuration now, Change change) {
        if (change instanceof Change.Join join) {
            return join.groups().stream().allMatch(group -> now.group(group.name()) != null);
        } else if (change instanceof Change.Leave leave) {
            return leave.groups().stream().allMatch(group -> now.group(group) == null);
        }
        Change.Move move = (Change.Move) change;
        Configuration.Group to = now.group(move.group());
        return to != null && now.shardGroups()[move.shardId()] == to.groupId();
    }

    /** Waits until all shard migrations have finished, and records the waiting time as a metric. */
    public void settle() {
        long fromNs = lab.nowNs();
        settled();
        lab.took("moves", lab.msSince(fromNs));
    }

    /** Waits until all shard migrations have finished. */
    void settled() {
        long fromNs = lab.nowNs();
        boolean settled = lab.until(() -> movesLeft() == 0, lab.lenient(CHANGE_MS));
        lab.expect(
                settled,
                "all shards to arrive",
                "some are still moving after " + Durations.format(lab.msSince(fromNs)));
    }
}
