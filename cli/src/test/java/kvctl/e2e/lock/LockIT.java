package kvctl.e2e.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.BuildArtifacts;
import kvctl.client.KvClient;
import kvctl.client.KvLock;
import kvctl.cluster.local.ProcessRef;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code kvctl lock} with real processes. {@link LockContentionIT} adds contention and faults. */
final class LockIT {
    /** Starts a descendant that writes its pid to the file {@code $1}, and waits for it. */
    private static final String START_DESCENDANT = "sleep 120 & echo $! > \"$1\"; wait";

    @TempDir
    Path temp;

    private KvctlRunner kvctl;
    private final List<Process> started = new ArrayList<>();

    @BeforeEach
    void acquireCluster() throws Exception {
        kvctl = SharedCluster.acquire();
    }

    @AfterEach
    void releaseCluster() throws Exception {
        started.forEach(Process::destroyForcibly);
        SharedCluster.release();
    }

    @Test
    void commandGetsTokenStreamsAndCallersEnvironmentAndItsExitCodeIsReturned() throws Exception {
        KvctlRunner.CommandResult result = runScript("""
                unset LC_CTYPE
                export LC_ALL=C JAVA_TOOL_OPTIONS=-Xmx1g
                echo input | %s lock job -- sh -c '
                  cat
                  echo "$KVCTL_LOCK_TOKEN $LC_ALL $JAVA_TOOL_OPTIONS $*"
                  env | grep KVCTL_SAVED
                  "$KVCTL" txn if job is "$KVCTL_LOCK_HOLDER" && exit 42' sh -q -- --help
                """.formatted(BuildArtifacts.QUOTED_COMMAND));

        assertThat(result.assertExitCode(42).out()).matches("input\n\\d+ C -Xmx1g -q -- --help\n");
        kvctl.run("get", "job").assertExitCode(3);
    }

    @Test
    void badInputGetsOneErrorAndLeavesNoLock() throws Exception {
        Path script = Files.writeString(temp.resolve("script"), "#!/no/such/interpreter\n");
        assertThat(script.toFile().setExecutable(true)).isTrue();
        kvctl.run("put", "data", "1").assertSuccess();

        assertRejected("needs one NAME, then --", "lock", "job");
        assertRejected("needs one NAME, then --", "lock", "--", "env", "true");
        assertRejected("it is not in the PATH", "lock", "job", "--", "no-such-program");
        assertRejected("Can't run '" + script, "lock", "job", "--", script.toString());
        assertRejected("at least 2 seconds", "lock", "job", "--ttl", "0", "--", "true");
        assertRejected("has no TTL", "lock", "data", "--", "true");

        assertThat(kvctl.run("keys").assertSuccess().out()).isEqualTo("data\n");
    }

    @Test
    void scriptsAndNestedCommandsCannotRunPrograms() throws Exception {
        Path marker = temp.resolve("marker");

        assertRejected("only as a command of its own", "-e", "lock job -- touch " + marker);
        kvctl.runInSubprocess("expect-error", "USAGE", "lock", "job", "--", "touch", marker.toString())
                .assertSuccess();

        assertThat(marker).doesNotExist();
    }

    @Test
    void javaLockExcludesCommandAndRecipeOfManual() throws Exception {
        String recipe = Files.readAllLines(Path.of("docs/locks.md")).stream()
                .filter(line -> line.startsWith("token=$(kvctl cas"))
                .findFirst()
                .orElseThrow();
        try (KvClient client = KvctlRunner.newClient(kvctl.basePort());
                KvLock lock = client.lock("{report}lock", Duration.ofMinutes(10), Duration.ZERO)) {
            assertThat(kvctl.runInSubprocess("lock", "{report}lock", "--wait", "0", "--", "true")
                            .assertExitCode(7)
                            .err())
                    .contains(lock.holder());
            runScript(recipe.replace("kvctl", "\"$KVCTL\"") + "\ntrue\n").assertExitCode(7);
        }
        kvctl.run("get", "{report}lock").assertExitCode(3);
    }

    @Test
    void argumentAfterSeparatorMayRepeatAnOption() throws Exception {
        kvctl.runInSubprocess("lock", "job", "--wait", "5s", "--", "echo", "--wait")
                .assertSuccess();
        kvctl.run("-q", "put", "flag", "--", "-q").assertSuccess();

        assertThat(kvctl.run("get", "flag").out()).isEqualTo("-q");
        assertThat(kvctl.run("put", "-x", "--", "-x").assertExitCode(2).err()).contains("Unknown option '-x'");
    }

    @Test
    void holderNamesItsProcessAndQuietAttemptIsSilent() throws Exception {
        KvctlRunner.CommandResult result = runScript("""
                "$KVCTL" lock job -- sh -c '
                  case $KVCTL_LOCK_HOLDER in "kvctl@$(uname -n):$PPID-"*) echo named ;; esac
                  "$KVCTL" -q lock job --wait 0 -- true'
                """);

        assertThat(result).isEqualTo(new KvctlRunner.CommandResult(7, "named\n", ""));
    }

    @Test
    void lossThatOnlyTheReleaseFindsIsReported() throws Exception {
        KvctlRunner.CommandResult result = runScript("\"$KVCTL\" lock job --ttl 10m -- \"$KVCTL\" delete job");

        assertThat(result.assertExitCode(6).err()).contains("may have run without the lock");
    }

    @Test
    void signalIsForwardedAndDescendantsEndBeforeRelease() throws Exception {
        KvctlRunner.RunningCommand holder = startHolder("trap 'exit 33' HUP TERM; " + START_DESCENDANT);
        ProcessRef descendant = awaitDescendant();

        holder.process().destroy();

        holder.awaitExit().assertExitCode(33);
        assertThat(descendant.life()).isEqualTo(ProcessRef.Life.GONE);
        kvctl.run("get", "job").assertExitCode(3);
    }

    @Test
    void commandDoesNotOutliveKilledKvctl() throws Exception {
        KvctlRunner.RunningCommand holder = startHolder("trap '' TERM; " + START_DESCENDANT);
        ProcessRef descendant = awaitDescendant();
        // A renewal shows that kvctl has long finished starting the command.
        awaitRenewal();

        holder.process().destroyForcibly();

        awaitCondition(() -> descendant.life() == ProcessRef.Life.GONE);
    }

    @Test
    void lostLockEndsCommandThatIgnoresSigterm() throws Exception {
        KvctlRunner.RunningCommand holder = startHolder("trap '' TERM; " + START_DESCENDANT);
        ProcessRef descendant = awaitDescendant();

        kvctl.run("put", "job", "other").assertSuccess();

        assertThat(holder.awaitExit().assertExitCode(6).err()).contains("The command was terminated");
        awaitCondition(() -> descendant.life() == ProcessRef.Life.GONE);
        assertThat(kvctl.run("get", "job").out()).isEqualTo("other");
    }

    private KvctlRunner.RunningCommand startHolder(String script) throws Exception {
        String pidFile = temp.resolve("pid").toString();
        KvctlRunner.RunningCommand holder =
                kvctl.startCommand("lock", "job", "--ttl", "10s", "--", "sh", "-c", script, "sh", pidFile);
        started.add(holder.process());
        return holder;
    }

    private ProcessRef awaitDescendant() throws Exception {
        Path file = temp.resolve("pid");
        awaitCondition(() -> Files.exists(file) && Files.readString(file).endsWith("\n"));
        return ProcessRef.of(Long.parseLong(Files.readString(file).strip())).orElseThrow();
    }

    private void awaitRenewal() {
        try (KvClient client = KvctlRunner.newClient(kvctl.basePort())) {
            long version = client.getWithVersion("job").version();
            awaitCondition(() -> client.getWithVersion("job").version() != version);
        }
    }

    private static void awaitCondition(Callable<Boolean> condition) {
        await().atMost(Duration.ofSeconds(60)).until(condition);
    }

    private void assertRejected(String message, String... args) throws Exception {
        String err = kvctl.runInSubprocess(args).assertExitCode(2).err();
        assertThat(err.lines().filter(line -> !line.startsWith("hint: ")))
                .singleElement()
                .asString()
                .contains(message);
    }

    private KvctlRunner.CommandResult runScript(String script) throws Exception {
        return kvctl.runScript(Files.writeString(temp.resolve("test.sh"), script));
    }
}
