package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import kvctl.cli.core.shell.HelpPrinter;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/**
 * Generates the command reference {@code commands.md} from the commands' help texts, and checks that the committed file
 * is up to date.
 */
final class CommandsPageTest {
    private static final Path PAGE = Path.of("commands.md");
    private static final String REGENERATE_PROPERTY = "kvctl.write";

    private final StringBuilder page = new StringBuilder();

    @Test
    void commandReferenceMatchesHelpTexts() throws IOException {
        generatePage();
        if (Boolean.getBoolean(REGENERATE_PROPERTY)) {
            Files.writeString(PAGE, page);
        }
        assertThat(Files.readString(PAGE))
                .as("cli/commands.md is generated from the help texts of the commands. To regenerate it:\nmvn"
                        + " -pl cli -am test -Dtest=CommandsPageTest -Dsurefire.failIfNoSpecifiedTests=false -D"
                        + REGENERATE_PROPERTY + "=true\n")
                .isEqualTo(page.toString());
    }

    private void generatePage() {
        Shell shell = new Shell(new TestConsole().console(), Settings.fromEnvironment(Map.of()));
        CommandLine root = new CommandDispatcher(shell).commandTree();
        page.append("""
                <!-- Written by CommandsPageTest from the help texts of the commands: change those. -->
                # Commands
                `kvctl help COMMAND` says the same of one command, with examples. At the prompt and in scripts commands stand without `kvctl`.

                | | |
                |---|---|
                """);
        for (CommandTable.HelpGroup group : CommandTable.groups()) {
            List<String> links = new ArrayList<>();
            group.commands().forEach(name -> links.add("[" + name + "](#" + name + ")"));
            appendTableRow(
                    "[" + group.name() + "](#" + headingAnchor(groupHeading(group)) + ")", String.join(" ", links));
        }
        appendTableRow("all", "[options of all commands](#options-of-all-commands), [exit codes](#exit-codes)");
        for (CommandTable.HelpGroup group : CommandTable.groups()) {
            page.append("\n## ").append(groupHeading(group)).append('\n');
            group.commands()
                    .forEach(name ->
                            appendCommandSection(root.getSubcommands().get(name).getCommandSpec()));
        }
        page.append("\n## Options of all commands\n");
        appendOptionsTable(root.getCommandSpec(), true);
        page.append("\n## Exit codes\n| | | |\n|---|---|---|\n");
        for (ExitCode code : ExitCode.values()) {
            page.append("| ").append(code.code()).append(' ');
            appendTableRow(code.name(), code.meaning());
        }
        page.append("""

                A command whose result is in place already succeeds, and so does one whose output loses its reader. `verify` ends with 12 if
                it could run no case. A script ends with the code of the first command that failed; `expect-error` takes names and numbers.
                """);
    }

    private static String groupHeading(CommandTable.HelpGroup group) {
        return group.name().substring(0, 1).toUpperCase(Locale.ROOT)
                + group.name().substring(1) + ": " + group.purpose();
    }

    /** Returns the link anchor that GitHub generates for a Markdown heading. */
    private static String headingAnchor(String heading) {
        return heading.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9 -]", "").replace(' ', '-');
    }

    private void appendCommandSection(CommandSpec command) {
        HelpPrinter.arrangeSections(command);
        command.usageMessage().width(1_000);
        Help help = command.commandLine().getHelp();
        page.append("\n### ")
                .append(command.qualifiedName().substring("kvctl ".length()))
                .append('\n');
        page.append(String.join(" ", command.usageMessage().header())).append('\n');
        String description = escapeMarkdown(help.description()).strip();
        if (!description.isEmpty()) {
            page.append('\n').append(description).append('\n');
        }
        if (command.userObject() instanceof java.util.concurrent.Callable) {
            boolean hasOptions = command.options().stream().anyMatch(CommandsPageTest::isVisibleAndNotInherited);
            String synopsis = help.synopsis(0).strip();
            page.append("\n```\n")
                    .append(hasOptions ? synopsis : synopsis.replace(" [OPTIONS]", ""))
                    .append("\n```\n");
        }
        appendOptionsTable(command, false);
        command.subcommands().values().forEach(each -> appendCommandSection(each.getCommandSpec()));
    }

    /** Appends a Markdown table of a command's positional parameters, followed by its options. */
    private void appendOptionsTable(CommandSpec command, boolean isRoot) {
        List<String[]> rows = new ArrayList<>();
        for (PositionalParamSpec each : command.positionalParameters()) {
            rows.add(new String[] {each.paramLabel(), String.join(" ", each.description())});
        }
        for (OptionSpec each : command.options()) {
            if (isRoot && !each.hidden() || isVisibleAndNotInherited(each)) {
                String value = each.arity().max() > 0 ? " " + each.paramLabel() : "";
                rows.add(
                        new String[] {String.join("`, `", each.names()) + value, String.join(" ", each.description())});
            }
        }
        page.append(rows.isEmpty() ? "" : "\n| | |\n|---|---|\n");
        rows.forEach(each -> appendTableRow("`" + each[0] + "`", each[1]));
    }

    private static boolean isVisibleAndNotInherited(OptionSpec option) {
        return !option.inherited() && !option.hidden();
    }

    private void appendTableRow(String left, String right) {
        page.append("| ")
                .append(left.replace("|", "\\|"))
                .append(" | ")
                .append(escapeMarkdown(right))
                .append(" |\n");
    }

    private static String escapeMarkdown(String text) {
        return Ansi.OFF.string(text).replace("|", "\\|").replace("<", "&lt;").replace("*", "\\*");
    }
}
