package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the fixture that runs the executable for the other integration tests. */
final class KvctlRunnerIT {
    @Test
    void runnersThatShareAHomeKeepTheirOutputApart(@TempDir Path home) throws Exception {
        KvctlRunner parent = new KvctlRunner(home);
        KvctlRunner derived = parent.withHomeAndEnvironment("", List.of(), Map.of());

        KvctlRunner.RunningCommand first = derived.startCommand("--version");
        String version = first.awaitExit().assertSuccess().out();
        parent.startCommand("help").awaitExit().assertSuccess();

        assertThat(first.awaitExit().out()).isEqualTo(version);
    }
}
