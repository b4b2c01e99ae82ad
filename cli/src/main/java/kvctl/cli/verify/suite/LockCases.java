package kvctl.cli.verify.suite;

import static kvctl.cli.verify.harness.Requirements.Power.FAULTS;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.cli.verify.harness.FaultHandle;
import kvctl.cli.verify.harness.GroupFixture;
import kvctl.cli.verify.harness.Requirements;
import kvctl.cli.verify.harness.Scenario;
import kvctl.cli.verify.harness.Suite;
import kvctl.cli.verify.harness.TestContext;
import kvctl.client.KvClient;
import kvctl.client.Result;

/**
 * The {@code lock} test suite of MIT 6.5840. It checks that a lock built on compare-and-set never has two holders at
 * once, even on an unreliable network.
 */
public final class LockCases {
    private static final byte[] FREE = TestContext.bytes("free");
    private static final long STEP_MS = 10;

    /** The lock must be acquired more than this many times for the test to be meaningful. */
    private static final int LEAST = 2;

    /**
     * The timeout for clients to make progress or finish. It is long enough for a lock holder to retry a release
     * request that was lost.
     */
    private static final long END_MS = 30_000;

    private final TestContext lab;
    private final byte[] lock;
    private final AtomicInteger holders = new AtomicInteger();
    private final AtomicInteger mostHolders = new AtomicInteger();
    private final AtomicInteger times = new AtomicInteger();
    private volatile boolean stopped;

    private LockCases(TestContext lab, byte[] lock) {
        this.lab = lab;
        this.lock = lock;
    }

    static List<Scenario> all() {
        return List.of(
                lock("OneClientReliable", 1, false),
                lock("ManyClientsReliable", 10, false),
                lock("OneClientUnreliable", 1, true),
                lock("ManyClientsUnreliable", 10, true));
    }

    private static Scenario lock(String name, int clients, boolean unreliable) {
        String what = (clients == 1 ? "one client takes a lock" : clients + " clients compete for a lock")
                + (unreliable ? ", on an unreliable network" : "");
        return Scenario.real(
                Suite.LOCK,
                name,
                unreliable ? Requirements.of(3, FAULTS) : Requirements.of(3),
                what,
                lab -> run(lab, clients, unreliable));
    }

    private static void run(TestContext lab, int clients, boolean unreliable) {
        GroupFixture team = lab.group(3);
        FaultHandle net = unreliable ? team.unreliable() : null;
        List<KvClient> connections = team.clients(clients, unreliable);
        LockCases cases = new LockCases(lab, team.key("lock"));
        lab.atEnd(() -> cases.stopped = true);
        List<Holder> holders = new ArrayList<>();
        for (int i = 0; i < clients; i++) {
            holders.add(cases.new Holder(connections.get(i % connections.size()), "c" + i));
        }
        holders.forEach(Holder::ask);
        lab.sleep(unreliable ? lab.pick(2_500, 6_000) : lab.pick(1_000, 2_000));
        lab.until(() -> cases.times.get() > LEAST, lab.lenient(END_MS));
        cases.stopped = true;
        if (net != null) {
            net.heal();
        }
        cases.end(holders);
    }

    private void end(List<Holder> all) {
        boolean ended = lab.until(() -> all.stream().noneMatch(holder -> holder.busy), lab.lenient(END_MS));
        lab.expect(ended, "all clients to end", "some have not");
        lab.count("taken", times.get());
        lab.promise(mostHolders.get() <= 1, "one holder at a time", mostHolders.get() + " at once");
        lab.expect(times.get() > LEAST, "the lock to be taken more than " + LEAST + " times", times + " times");
        lab.say("taken %d times, never by two clients at once", times.get());
    }

    /** A client that repeatedly acquires the lock, holds it briefly and releases it. */
    private final class Holder {
        private final KvClient client;
        private final byte[] name;
        private volatile boolean busy = true;

        Holder(KvClient client, String name) {
            this.client = client;
            this.name = TestContext.bytes(name);
        }

        void ask() {
            if (stopped) {
                busy = false;
                return;
            }
            client.getAsync(lock).whenComplete((result, thrown) -> {
                if (thrown == null && result.value() != null && Arrays.equals(result.value(), name)) {
                    hold(result.version()); // An earlier attempt acquired the lock, but its response was lost.
                } else if (thrown == null && (result.value() == null || Arrays.equals(result.value(), FREE))) {
                    client.casAsync(lock, result.version(), name).whenComplete(this::asked);
                } else {
                    later(this::ask);
                }
            });
        }

        private void asked(Result result, Throwable thrown) {
            if (thrown == null && result.done()) {
                hold(result.version());
            } else {
                later(this::ask);
            }
        }

        private void hold(long version) {
            mostHolders.accumulateAndGet(holders.incrementAndGet(), Math::max);
            times.incrementAndGet();
            later(() -> {
                holders.decrementAndGet();
                release(version);
            });
        }

        private void release(long version) {
            client.casAsync(lock, version, FREE).whenComplete((result, thrown) -> {
                if (thrown == null) {
                    later(this::ask);
                } else {
                    later(() -> release(version));
                }
            });
        }

        private void later(Runnable next) {
            lab.later(STEP_MS, next);
        }
    }
}
