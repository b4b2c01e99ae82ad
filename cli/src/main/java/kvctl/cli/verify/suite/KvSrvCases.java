package kvctl.cli.verify.suite;

import static kvctl.cli.verify.harness.Requirements.Power.FAULTS;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import kvctl.cli.verify.harness.FaultHandle;
import kvctl.cli.verify.harness.GroupFixture;
import kvctl.cli.verify.harness.RandomKeys;
import kvctl.cli.verify.harness.Requirements;
import kvctl.cli.verify.harness.Scenario;
import kvctl.cli.verify.harness.Suite;
import kvctl.cli.verify.harness.TestContext;
import kvctl.cli.verify.workload.CheckLoad;
import kvctl.client.KvClient;
import kvctl.client.RequestId;
import kvctl.client.Result;

/**
 * The {@code kvsrv} test suite of MIT 6.5840, for versioned puts, which correspond to {@code cas} in kvctl. The
 * original suite tests a single server process, while these cases test a Raft group.
 */
public final class KvSrvCases {
    private static final int CLIENTS = 10;
    private static final int ATTEMPTS = 20;
    private static final int PUTS_MAX = 1_000;
    private static final long UNTIL_MS = 10_000;

    private KvSrvCases() {}

    static List<Scenario> all() {
        return List.of(
                real(
                        "ReliablePut",
                        Requirements.of(3),
                        "a put must name the version that the key has",
                        KvSrvCases::reliablePut),
                real(
                        "PutConcurrentReliable",
                        Requirements.of(3),
                        "ten clients write one key at the same time",
                        KvSrvCases::concurrent),
                Scenario.simulated(
                        Suite.KVSRV,
                        "MemPutManyClientsReliable",
                        "many clients use little memory",
                        "KvMachineTest#E4*"),
                real(
                        "UnreliableNet",
                        Requirements.of(3, FAULTS),
                        "each put is applied once, even if it is sent again",
                        KvSrvCases::unreliable));
    }

    private static Scenario real(String name, Requirements needs, String what, Scenario.Body body) {
        return Scenario.real(Suite.KVSRV, name, needs, what, body);
    }

    private static void reliablePut(TestContext lab) {
        GroupFixture team = lab.group(3);
        byte[] key = team.key("k");
        Result absent = put(lab, key, 7, "no");
        lab.promise(!absent.done() && lab.get(key) == null, "version 7 of a new key to be refused", "it was accepted");
        Result first = put(lab, key, 0, "one");
        lab.promise(first.done() && first.version() > 0, "version 0 of a new key to be accepted", "it was refused");
        Result again = put(lab, key, 0, "no");
        lab.promise(!again.done(), "version 0 of an existing key to be refused", "it was accepted");
        Result second = put(lab, key, first.version(), "two");
        lab.promise(second.version() > first.version(), "a higher version", "version " + second.version());
        Result late = put(lab, key, first.version(), "no");
        lab.promise(
                !late.done() && late.version() == second.version(),
                "a refusal that names the newest version",
                "version " + late.version());
        lab.promise("two".equals(lab.get(key)), "two", lab.get(key));
        lab.say("versions %d and %d; three puts at other versions refused", first.version(), second.version());
    }

    private static Result put(TestContext lab, byte[] key, long version, String value) {
        return lab.await(lab.client().casAsync(key, version, TestContext.bytes(value)), "cas");
    }

    private static void concurrent(TestContext lab) {
        GroupFixture team = lab.group(3);
        RandomKeys load = new RandomKeys(
                lab,
                team.clients(CLIENTS, false),
                new CheckLoad.Options(CLIENTS, 1, lab.random().nextLong(), 2, TestContext.text(team.key("k"))));
        load.start();
        lab.say("%d clients on one key", CLIENTS);
        lab.sleep(1_000);
        load.stop();
        load.check();
    }

    private static void unreliable(TestContext lab) {
        GroupFixture team = lab.group(3);
        FaultHandle net = team.unreliable();
        List<KvClient> clients = team.clients(team.size(), true);
        byte[] key = team.key("k");
        long version = 0;
        int puts = lab.pick(40, 300);
        int done = 0;
        int[] repeated = {0};
        while (done < puts || repeated[0] == 0 && done < PUTS_MAX) {
            int i = done++;
            Result result = once(lab, clients.get(i % clients.size()), key, version, "v" + i, repeated);
            lab.promise(result.done(), "put " + i + " to be applied once", "it found version " + result.version());
            version = result.version();
        }
        net.heal();
        lab.count("puts", done);
        lab.count("repeated", repeated[0]);
        lab.expect(repeated[0] > 0, "a put whose answer gets lost", "none of " + done);
        String last = "v" + (done - 1);
        String value = lab.get(key);
        lab.promise(last.equals(value), last, value);
        lab.say("%d puts, repeated %d times with the same request id: each was applied once", done, repeated[0]);
    }

    /** Sends a versioned put and retries it with the same request id until its outcome is known. */
    private static Result once(
            TestContext lab, KvClient client, byte[] key, long version, String value, int[] repeated) {
        RequestId id = null;
        for (int attempt = 1; attempt <= ATTEMPTS; attempt++) {
            CompletableFuture<Result> sent = client.casAsync(key, version, TestContext.bytes(value), id);
            lab.until(sent::isDone, 2 * UNTIL_MS);
            try {
                return sent.join();
            } catch (CompletionException e) {
                id = KvClient.failure(e).requestId().orElse(id);
                repeated[0]++;
            }
        }
        lab.expect(false, "an answer to a put within " + ATTEMPTS + " attempts", "none");
        return null;
    }
}
