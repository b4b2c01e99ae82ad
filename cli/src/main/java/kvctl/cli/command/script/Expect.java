package kvctl.cli.command.script;

import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.core.output.CapturedOutput;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Keys;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Words;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The {@code expect} command, which runs another command and asserts that it succeeds with the given output. */
@Command(
        name = "expect",
        header = "Run a command and check what it prints.",
        description =
                "%nThe last word is the expected output, without the line feed at its end. If the output differs, the "
                        + "exit code is 10 and the script stops.",
        footer = {
            "  Stop the script unless the value of city is Delhi:",
            "    expect get city Delhi",
            "  Expect an empty value:",
            "    expect get empty ''",
            "  Expect a single key:",
            "    expect scan user: --keys-only --no-header user:1"
        })
public final class Expect implements Callable<Integer> {
    /**
     * The number of bytes captured beyond the length of the expected output. It is enough to detect a difference and to
     * quote it in the error message.
     */
    private static final int EXTRA_BYTES = 1024;

    private final Shell shell;
    private final Runner commands;

    @Parameters(
            arity = "2..*",
            paramLabel = "COMMAND VALUE",
            description = "A command, followed by the output that it should print.")
    private List<String> words;

    public Expect(Shell shell, Runner commands) {
        this.shell = shell;
        this.commands = commands;
    }

    @Override
    public Integer call() {
        String[] command = words.subList(0, words.size() - 1).toArray(String[]::new);
        byte[] expected = Bytes.of(words.get(words.size() - 1));
        Console console = shell.console();
        CapturedOutput printed = new CapturedOutput(expected.length + EXTRA_BYTES);
        Settings settings = shell.settings();
        Console.Target before = console.redirect(new Console.Target(printed, false));
        shell.errors().mute(true);
        int code;
        try {
            code = commands.runInside(command);
            console.flush();
        } finally {
            shell.errors().mute(false);
            console.restore(before);
        }
        UserException error = shell.errors().takeLast();
        byte[] actual = withoutLineFeed(printed.toByteArray());
        if (code != 0) {
            throw failed(
                    expected, command, "it failed: " + (error == null ? "exit " + code : error.getMessage()), error);
        }
        if (!Arrays.equals(actual, withoutLineFeed(expected))) {
            throw failed(expected, command, "got " + Keys.name(actual) + ".", null);
        }
        if (settings.debug()) {
            shell.note("as expected: " + Keys.name(actual));
        }
        return 0;
    }

    private static UserException failed(byte[] expected, String[] command, String but, UserException cause) {
        String what = String.join(" ", Arrays.stream(command).map(Words::quoted).toList());
        return new UserException(
                ExitCode.EXPECTATION,
                "Expected " + Keys.name(expected) + " from '" + what + "', " + (cause == null ? "" : "but ") + but,
                cause == null ? null : cause.hint(),
                cause);
    }

    private static byte[] withoutLineFeed(byte[] text) {
        boolean ends = text.length > 0 && text[text.length - 1] == '\n';
        return ends ? Arrays.copyOf(text, text.length - 1) : text;
    }
}
