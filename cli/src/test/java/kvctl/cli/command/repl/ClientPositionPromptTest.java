package kvctl.cli.command.repl;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.stream.Stream;
import kvctl.cli.SimulatedShell;
import kvctl.cli.core.shell.CommandLineExecutor;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClientPositionPromptTest {

    @ParameterizedTest
    @CsvSource({"status,demo@n1>", "isolate n1,demo@n1 (n1 cut off)>", "pause all,demo (all nodes paused)>"})
    void promptShowsThePositionAndCanBePasted(String command, String expected, @TempDir Path home) {
        try (SimulatedShell kvctl = new SimulatedShell(1, 3, home)) {
            Stream.of("client at n1", command, "sleep 5s")
                    .forEach(line -> kvctl.run(line).assertSuccess());
            ReplClusterPoller.PollResult poll =
                    new ReplClusterPoller.PollResult("demo", null, kvctl.diagnose(), System.nanoTime());

            String prompt =
                    ReplPrompt.renderPlain(poll, ReplPrompt.addClientPosition(ReplSettings.DEFAULT_PROMPT, poll, 1));

            assertThat(prompt).isEqualTo(expected + " ");
            assertThat(CommandLineExecutor.stripPastedPrompt((prompt + "get a").split(" ", -1)))
                    .containsExactly("get", "a");
        }
    }
}
