package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/**
 * Base class for tests that run CLI commands against an in-process {@link FakeNode}, using an in-memory console and an
 * empty {@code KVCTL_HOME}.
 */
public abstract class FakeNodeTestBase {
    protected final TestConsole kv = new TestConsole();
    protected FakeNode node = new FakeNode();

    @TempDir
    protected Path dir;

    @BeforeEach
    protected final void configureEnvironment() {
        kv.env.put("KVCTL_CLUSTER", node.address());
        kv.env.put("KVCTL_HOME", dir.resolve("home").toString());
    }

    @AfterEach
    protected final void closeNode() throws IOException {
        node.close();
    }

    /**
     * Runs a command and asserts its exit code and standard output. Standard error must be empty, except for the notice
     * about unprintable bytes.
     */
    protected final void assertOutput(int code, String out, String... args) {
        int actual = kv.run(args);
        assertThat(kv.err()).as("stderr of %s", String.join(" ", args)).matches("(unprintable .*\n)?");
        assertThat(actual).isEqualTo(code);
        assertThat(kv.out()).as(String.join(" ", args)).isEqualTo(out);
    }

    protected final void assertError(int code, String firstLine, String... args) {
        int actual = kv.run(args);
        assertThat(kv.err().lines().findFirst()).as(String.join(" ", args)).contains(firstLine);
        assertThat(actual).isEqualTo(code);
        assertThat(kv.out()).isEmpty();
    }
}
