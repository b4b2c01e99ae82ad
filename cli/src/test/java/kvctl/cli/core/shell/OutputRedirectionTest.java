package kvctl.cli.core.shell;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.Map;
import kvctl.cli.TestConsole;
import kvctl.cluster.platform.Platform;
import kvctl.ops.GlobalSettings;
import kvctl.ops.syntax.Tokenizer;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class OutputRedirectionTest {
    @Test
    void cancelledLineStartsNoProgram(@TempDir Path dir) {
        Path file = dir.resolve("started");
        Tokenizer.TokenizedLine line =
                Tokenizer.tokenize("echo x \\| echo >" + Platform.CURRENT.quote(file.toString()));
        try (Shell shell = new Shell(new TestConsole().console(), GlobalSettings.fromEnvironment(Map.of()))) {
            shell.cancellation().cancel();
            int code = OutputRedirection.run(shell, line, () -> 0);
            assertThat(file).doesNotExist();
            assertThat(code).isEqualTo(ExitCode.INTERRUPTED.code());

            shell.cancellation().clear();
            assertThat(OutputRedirection.run(shell, line, () -> 0)).isZero();
            assertThat(file).exists();
        }
    }
}
