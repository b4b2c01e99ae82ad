package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import kvctl.cli.core.shell.GlobalSettings;
import kvctl.cli.core.shell.InterruptPolicy;
import kvctl.cli.core.shell.Shell;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Ensures that the author of a new command decides what happens when it is interrupted. */
final class InterruptPolicyTest {
    @Test
    void everyCommandHasExactlyOnePolicy() {
        Shell shell = new Shell(new TestConsole().console(), GlobalSettings.fromEnvironment(Map.of()));
        Stream<String> commands = runnableSubcommands(new CommandDispatcher(shell).commandTree());

        assertThat(Arrays.stream(InterruptPolicy.values()).flatMap(policy -> policy.commands().stream()))
                .containsExactlyInAnyOrderElementsOf(commands.distinct().toList());
    }

    private static Stream<String> runnableSubcommands(CommandLine parent) {
        return parent.getSubcommands().values().stream().flatMap(command -> {
            String name = command.getCommandSpec().qualifiedName().substring("kvctl ".length());
            boolean isRunnable = command.getCommandSpec().userObject() instanceof Callable;
            return Stream.concat(isRunnable ? Stream.of(name) : Stream.empty(), runnableSubcommands(command));
        });
    }
}
