package kvctl.e2e.lock;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.cli.BuildArtifacts;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs the same jobs under {@code flock(1)} and under {@code kvctl lock}, and compares what the job and its caller see.
 * {@code -Dkvctl.compared=PATH} compares another kvctl executable.
 */
@EnabledOnOs(OS.LINUX)
@Tag("soak")
final class FlockComparisonIT {
    /**
     * The functions of the callers and the jobs. {@code $LOCK} is the wrapper, which gets its own process group in the
     * background. Fixed delays only leave time for something that must not happen.
     */
    private static final String FUNCTIONS = """
            await() { for _ in $(seq "${2:-1200}"); do [ -e "$1" ] && break; sleep 0.05; done; }
            start() { $LOCK "$@" & wrapper=$!; await ready; }
            finish() { wait $wrapper; echo "status $?"; }
            count() { trap "echo $1 >>seen" $1; : >ready; await seen 60; await nothing 12; : >>seen; : >done; }
            work() { trap 'echo signal >>seen' HUP INT TERM; : >ready; await seen 60; await nothing 30; : >done; }
            report() { await done; cat seen; }
            next() { $LOCK sh -c '[ -e done ] && echo after the job || echo before the job is done'; }
            type_key() { { await ready; printf "$1"; await done; } | SHELL=/bin/bash script -qec "$2" /dev/null >tty; }
            """;

    private static KvctlRunner kvctl;

    @TempDir
    Path temp;

    /**
     * A caller's script and its output under each wrapper, with commas between the lines.
     *
     * @param topic if the outputs differ, the row of the manual's table that explains it
     */
    private record Case(String topic, String script, String flockOutput, String kvctlOutput) {
        @Override
        public String toString() {
            return topic + ": " + script;
        }
    }

    private static Case same(String topic, String script, String output) {
        return new Case(topic, script, output, output);
    }

    static List<Case> inheritedState() {
        return List.of(
                same(
                        "Arguments",
                        "$LOCK printf '<%s>' '' 'a  b' '*' '~' @x -- -q --ttl",
                        "<><a  b><*><~><@x><--><-q><--ttl>"),
                same("Streams", "echo in | $LOCK sh -c 'cat; echo err >&2' 2>err; cat err", "in, err"),
                same("Exit status", "$LOCK sh -c 'exit 42'; echo $?; $LOCK sh -c 'kill $$'; echo $?", "42, 143"),
                same("Limits", "ulimit -Sn 500; umask 027; $LOCK sh -c 'ulimit -Sn; umask'", "500, 0027"),
                same("Ignored signals", "nohup $LOCK sh -c 'kill -HUP $$; echo alive'", "alive"),
                same("Blocked signals", "$LOCK grep -c 'SigBlk:.0*$' /proc/self/status", "1"),
                new Case("Environment", """
                        given=(env -u PWD -u LANG LC_ALL=C release=v2 a.b=$'1\\n2' raw=$'\\xff' IFS=x _JAVA_OPTIONS=-Xmx1g)
                        diff -a <("${given[@]}" env | sort) <("${given[@]}" $LOCK env | sort) | grep -ao '^[<>][^=]*'
                        """, "", "> KVCTL_LOCK_HOLDER, > KVCTL_LOCK_TOKEN"),
                new Case("Descriptors above 2", "$LOCK sh -c 'echo a >&3' 3>log; cat log", "a", ""),
                new Case("Descriptors above 2", "$LOCK cat <(echo a); echo $?", "a, 0", "2"),
                new Case("Invalid text in an argument", "$LOCK true $'\\xff'; echo $?", "0", "2"),
                new Case("Held lock", """
                        start bash -c ': >ready; await go'
                        try=${LOCK/flock file/flock -n file}; ${try/--ttl/--wait 0 --ttl} true; echo $?; : >go; wait
                        """, "1", "7"),
                new Case("Missing program", "$LOCK no-such-program; echo $?", "69", "2"));
    }

    static List<Case> signals() {
        String count = "start bash -c 'count %1$s'; kill -%1$s %2$s$wrapper; finish; report";
        String toWrapper = "Signal to the wrapper";
        String toGroup = "Signal to the process group";
        return List.of(
                new Case(toWrapper, count.formatted("TERM", ""), "status 143", "status 0, TERM"),
                new Case(toWrapper, count.formatted("INT", ""), "status 130", "status 0, INT"),
                new Case(toWrapper, count.formatted("USR1", ""), "status 138", "status 0, USR1"),
                new Case(toWrapper, count.formatted("USR2", ""), "status 140", "status 0, USR2"),
                new Case("SIGQUIT to the wrapper", count.formatted("QUIT", ""), "status 131", "status 0"),
                new Case(toGroup, count.formatted("TERM", "-"), "status 143, TERM", "status 0, TERM"),
                new Case(toGroup, count.formatted("HUP", "-"), "status 129, HUP", "status 0, HUP"),
                new Case(toGroup, count.formatted("QUIT", "-"), "status 131, QUIT", "status 0, QUIT"),
                same("timeout", "timeout 60 $LOCK bash -c 'count TERM' & await ready; kill $!; wait; report", "TERM"),
                same("Ctrl-C", "type_key '\\3' 'trap : INT; $LOCK bash -c \"count INT\"; await done'; report", "INT"),
                same("Ctrl-C in a script", """
                        type_key '\\3' 'trap ": >done" EXIT; $LOCK sh -c ": >ready; exec sleep 20"; : >continued'
                        [ -e continued ] || echo stopped
                        """, "stopped"),
                new Case(toGroup, """
                        start setsid bash -c 'count INT'; kill -INT -$wrapper; finish; report
                        """, "status 130", "status 0, INT"));
    }

    static List<Case> nextHolder() {
        String worker = "start bash -c '%s bash -c work; true'; kill -%s$wrapper; next; report";
        return List.of(
                same("Worker", worker.formatted("", "TERM -"), "after the job, signal"),
                same("Worker", worker.formatted("", "HUP -"), "after the job, signal"),
                new Case(
                        "Signal to the wrapper",
                        worker.formatted("", "TERM "),
                        "after the job",
                        "after the job, signal"),
                new Case("SIGKILL to the wrapper", """
                        start bash -c '(setsid bash -c ": >ready; await go; : >done" &); await go'
                        kill -KILL -$wrapper; await nothing 20; : >go; next
                        """, "after the job", "before the job is done"),
                new Case("Background processes", """
                        $LOCK bash -c '{ await go 100; : >done; } &'; next; : >go; await done; ls done
                        """, "after the job, done", "before the job is done, done"));
    }

    @BeforeAll
    static void acquireCluster() throws Exception {
        kvctl = SharedCluster.acquire();
    }

    @AfterAll
    static void releaseCluster() throws Exception {
        SharedCluster.release();
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource({"inheritedState", "signals", "nextHolder"})
    void differsFromFlockOnlyAsTheManualSays(Case row) throws Exception {
        String executable = System.getProperty("kvctl.compared", BuildArtifacts.COMMAND.toString());

        assertThat(run("flock", "flock file", row)).as("flock: %s", row).isEqualTo(row.flockOutput());
        assertThat(run("kvctl", executable + " -q lock " + temp.getFileName() + " --ttl 5s --", row))
                .as("kvctl: %s", row)
                .isEqualTo(row.kvctlOutput());
        if (!row.flockOutput().equals(row.kvctlOutput())) {
            assertThat(Files.readAllLines(Path.of("docs/locks.md")))
                    .as("the manual's table")
                    .anyMatch(line -> line.startsWith("| " + row.topic() + " |"));
        }
    }

    private String run(String name, String wrapper, Case row) throws Exception {
        Path directory = Files.createDirectory(temp.resolve(name));
        Files.writeString(directory.resolve("functions.sh"), FUNCTIONS);
        Files.writeString(directory.resolve("caller.sh"), "set -m; ulimit -c 0\n" + row.script());
        // The test's JVM may pass on ignored and blocked signals.
        String start = "cd '%s' && LOCK='%s' BASH_ENV=functions.sh exec env --default-signal bash caller.sh"
                .formatted(directory, wrapper);
        String output = kvctl.runScript(Files.writeString(directory.resolve("start.sh"), start))
                .out();
        return String.join(", ", output.lines().toList());
    }
}
