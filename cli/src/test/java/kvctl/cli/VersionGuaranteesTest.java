package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests, through CLI commands, the guarantees for key versions, fencing tokens, watches and request ids, especially
 * across a restore from backup.
 */
final class VersionGuaranteesTest {
    @TempDir
    Path home;

    private SimulatedShell kvctl;
    private String backup;

    @BeforeEach
    void startCluster() {
        kvctl = new SimulatedShell(1, 3, home);
        backup = home.resolve("all.backup").toString();
    }

    @AfterEach
    void stopCluster() {
        kvctl.close();
    }

    private long runAndGetKeyVersion(String command) {
        String json = kvctl.run(command + " -o json").assertSuccess().out();
        return Long.parseLong(json.replaceFirst("(?s).*\"version\":(\\d+).*", "$1"));
    }

    private SimulatedShell.CommandResult runWatchCommand(String target, long from) {
        return kvctl.run("watch " + target + " --from " + from + " --count 1 --for 1s");
    }

    @Test
    void T6_restoringMissingKeysRevokesFencingTokensAndCancelsWatches() {
        long oldToken = runAndGetKeyVersion("cas {r}lock 0 ann --ttl 10m");
        long held = runAndGetKeyVersion("put {r}held carl");
        kvctl.run("backup " + backup).assertSuccess();
        long position = runAndGetKeyVersion("delete {r}lock");

        kvctl.run("restore --missing " + backup).assertSuccess();

        assertThat(runAndGetKeyVersion("get {r}lock")).isGreaterThan(position).isLessThan(1L << 53);
        kvctl.run("txn if {r}lock version " + oldToken + " then put {r}text stale")
                .assertExitCode(7);
        kvctl.run("txn if {r}held version " + held + " then put {r}text fine").assertSuccess();
        runWatchCommand("{r}lock", position).assertExitCode(7);
        assertThat(runWatchCommand("--prefix {r}", position).assertExitCode(7).err())
                .contains("Start a new watch first, and then read the keys again.");
    }

    @Test
    void T6_restoredClusterIssuesHigherVersionsThanLostCluster() {
        kvctl.run("put lock ann").assertSuccess();
        kvctl.run("backup " + backup).assertSuccess();
        for (int seed = 2; seed <= 3; seed++) {
            kvctl.run("put lock bob").assertSuccess();
            long lastToken = runAndGetKeyVersion("put lock carl");
            long inEmptyShard = runAndGetKeyVersion("put other x");
            kvctl.close();
            kvctl = new SimulatedShell(seed, 3, home);

            kvctl.run("restore " + backup).assertSuccess();

            assertThat(runAndGetKeyVersion("get lock")).isGreaterThan(lastToken);
            assertThat(runAndGetKeyVersion("put other x")).isGreaterThan(inEmptyShard);
            runWatchCommand("lock", lastToken).assertExitCode(7);
        }
    }

    @Test
    void rejectedRestoreChangesNothing() {
        for (int i = 0; i < 5; i++) {
            kvctl.run("put busy " + i).assertSuccess();
        }
        kvctl.run("backup " + backup).assertSuccess();
        long position = runAndGetKeyVersion("put {q}a 1");

        assertThat(kvctl.run("restore " + backup).assertExitCode(7).err()).contains("This cluster has 2 keys");

        assertThat(runAndGetKeyVersion("put {q}b 2")).isEqualTo(position + 1);
        assertThat(runWatchCommand("--prefix {q}", position).assertSuccess().out())
                .contains("{q}b");
    }

    @Test
    void restoreFailingOnFullDisksWarnsOfCancelledWatches() {
        kvctl.run("put city Delhi").assertSuccess();
        kvctl.run("backup " + backup).assertSuccess();
        kvctl.run("disk all full").assertSuccess();
        kvctl.run("sleep 2s").assertSuccess();

        assertThat(kvctl.run("restore --missing " + backup).err())
                .contains("No key was restored, but watches on some shards may have been stopped.");
    }

    @Test
    void watchCanStartAtCurrentKeyVersionAfterEventsAreDiscarded() {
        long quiet = runAndGetKeyVersion("put {q}quiet x");
        long outdated = runAndGetKeyVersion("put {q}changed x");
        kvctl.run("put {q}changed y").assertSuccess();
        kvctl.run("backup " + backup).assertSuccess();
        // This restore discards all watch events but does not change any key.
        kvctl.run("restore --missing " + backup).assertSuccess();

        runWatchCommand("{q}quiet", quiet).assertSuccess();
        runWatchCommand("{q}changed", outdated).assertExitCode(7);
        runWatchCommand("{q}absent", 0).assertSuccess();
        runWatchCommand("{q}quiet", 0).assertExitCode(7);
        runWatchCommand("--prefix {q}quiet", quiet).assertExitCode(7);
        kvctl.run("put {q}quiet y").assertSuccess();
        runWatchCommand("{q}quiet", quiet).assertExitCode(7);
    }

    @Test
    void requestIdReusedForDifferentWriteIsRejected() {
        String id = " --request-id 19a2b3c4d5e-7c1e9a0b12345678-1";
        long version = runAndGetKeyVersion("put n 1" + id);
        for (String other : new String[] {"put n 2", "put n 2 --ack leader", "incr n 5", "delete n"}) {
            assertThat(kvctl.run(other + id).assertExitCode(2).err()).contains("already used for another write");
        }
        assertThat(runAndGetKeyVersion("put n 1" + id)).isEqualTo(version);
        assertThat(kvctl.run("get n").out()).startsWith("1");
    }
}
