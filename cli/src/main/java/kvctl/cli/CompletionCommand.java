package kvctl.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import kvctl.cli.core.shell.CommandRunner;
import kvctl.cli.core.shell.Shell;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Parameters;

/**
 * The {@code completion} command, which generates a tab-completion script for bash, zsh or fish from the command tree.
 */
@Command(
        name = "completion",
        header = "Print a completion script for a shell.",
        footer = {
            "  Enable completion in the current bash session:",
            "    source <(kvctl completion bash)",
            "  Install it for zsh, into a directory in its fpath:",
            "    kvctl completion zsh > ~/.zfunc/_kvctl",
            "  Install it for fish:",
            "    kvctl completion fish > ~/.config/fish/completions/kvctl.fish"
        })
final class CompletionCommand implements Callable<Integer> {
    private final Shell shell;
    private final CommandRunner commands;

    @Parameters(paramLabel = "SHELL", description = "bash, zsh or fish.")
    private String shellName;

    CompletionCommand(Shell shell, CommandRunner commands) {
        this.shell = shell;
        this.commands = commands;
    }

    @Override
    public Integer call() {
        CommandLine root = commands.commandTree();
        TreeMap<String, CommandSpec> commands = new TreeMap<>();
        collectCommands("", root.getCommandSpec(), commands);
        String script = switch (shellName) {
            case "bash" -> generateBashScript(commands);
            case "zsh" ->
                "#compdef kvctl\nautoload -U +X bashcompinit && bashcompinit\n" + generateBashScript(commands);
            case "fish" -> generateFishScript(commands);
            default ->
                throw UserException.usage("There is no completion for '" + shellName + "'.", "bash, zsh or fish");
        };
        shell.console().print(script);
        shell.console().flush();
        return 0;
    }

    private static void collectCommands(String path, CommandSpec spec, TreeMap<String, CommandSpec> into) {
        into.put(path, spec);
        spec.subcommands()
                .forEach((name, sub) -> collectCommands((path + " " + name).strip(), sub.getCommandSpec(), into));
    }

    private static List<String> visibleOptionNames(CommandSpec spec) {
        List<String> names = new ArrayList<>();
        for (OptionSpec option : spec.options()) {
            if (!option.hidden()) {
                names.add(option.longestName());
            }
        }
        return names;
    }

    /**
     * Returns the completion candidates of a command's positional parameters, for those that have a fixed set of
     * values.
     */
    private static List<String> positionalCandidates(CommandSpec spec) {
        List<String> values = new ArrayList<>();
        spec.positionalParameters().stream()
                .filter(each -> each.completionCandidates() != null)
                .forEach(each -> each.completionCandidates().forEach(values::add));
        return values;
    }

    private static boolean takesClusterName(String path, CommandSpec spec) {
        return path.startsWith("cluster ")
                && spec.positionalParameters().stream()
                        .anyMatch(each -> each.paramLabel().equals("NAME"));
    }

    /** Returns a shell {@code case} pattern that matches every option that takes a value. */
    private static String casePatternForValueOptions(TreeMap<String, CommandSpec> commands) {
        return casePatternForOptions(commands, option -> option.arity().max() > 0);
    }

    /** Returns a shell {@code case} pattern that matches every option that takes a file or directory. */
    private static String casePatternForFileOptions(TreeMap<String, CommandSpec> commands) {
        return casePatternForOptions(commands, CompletionCommand::isPathArgument);
    }

    private static boolean isPathArgument(ArgSpec argument) {
        return argument.paramLabel().equals("FILE") || argument.paramLabel().equals("DIR");
    }

    private static String casePatternForOptions(TreeMap<String, CommandSpec> commands, Predicate<OptionSpec> filter) {
        TreeSet<String> names = new TreeSet<>();
        commands.values().stream()
                .flatMap(spec -> spec.options().stream())
                .filter(filter)
                .forEach(option -> names.addAll(List.of(option.names())));
        return String.join("|", names);
    }

    /**
     * Returns a shell {@code case} pattern that matches every command that takes a file or directory as a positional
     * argument.
     */
    private static String casePatternForFileCommands(TreeMap<String, CommandSpec> commands) {
        TreeSet<String> names = new TreeSet<>();
        commands.forEach((path, spec) -> {
            if (spec.positionalParameters().stream().anyMatch(CompletionCommand::isPathArgument)) {
                names.add("'" + path + "'");
            }
        });
        return String.join("|", names);
    }

    /**
     * Generates one bash {@code case} branch per command, listing its subcommands, fixed argument values and options.
     */
    private static String generateBashCases(TreeMap<String, CommandSpec> commands) {
        StringBuilder cases = new StringBuilder();
        commands.forEach((path, spec) -> cases.append("    '")
                .append(path)
                .append("') words='")
                .append(String.join(
                        " ",
                        commands.get(path.equals("help") ? "" : path)
                                .subcommands()
                                .keySet()))
                .append(String.join(" ", positionalCandidates(spec)))
                .append(takesClusterName(path, spec) ? "'\"$(_kvctl_clusters)\" options='" : "' options='")
                .append(String.join(" ", visibleOptionNames(spec)))
                .append("' ;;\n"));
        return cases.toString();
    }

    /**
     * Generates the bash completion script. For commands that take a file, it falls back to file names when no other
     * candidate matches.
     */
    private static String generateBashScript(TreeMap<String, CommandSpec> commands) {
        return """
                # kvctl completion; load it by: source <(kvctl completion bash)
                _kvctl() {
                  local cur="${COMP_WORDS[COMP_CWORD]}" prev="${COMP_WORDS[COMP_CWORD-1]}" said="" words options i
                  case $prev in
                    -o|--output) COMPREPLY=($(compgen -W 'auto table json ndjson csv tsv raw' -- "$cur")); return ;;
                    --color) COMPREPLY=($(compgen -W 'auto always never' -- "$cur")); return ;;
                    --read) COMPREPLY=($(compgen -W 'linearizable lease stale' -- "$cur")); return ;;
                    --ack) COMPREPLY=($(compgen -W 'quorum leader' -- "$cur")); return ;;
                    -c|--cluster) COMPREPLY=($(compgen -W "$(_kvctl_clusters)" -- "$cur")); return ;;
                """ + "    " + casePatternForFileOptions(commands) + "|'>'|'>>'|'<') _kvctl_files; return ;;\n    "
                + casePatternForValueOptions(commands)
                + ") return ;;\n" + """
                  esac
                  for ((i = 1; i < COMP_CWORD; i++)); do
                    case ${COMP_WORDS[i]} in
                      -c|--cluster|-o|--output|--color|--timeout) ((i++)) ;;
                      -*) ;;
                      *) _kvctl_words "${said:+$said }${COMP_WORDS[i]}" && said="${said:+$said }${COMP_WORDS[i]}" ;;
                    esac
                  done
                  _kvctl_words "$said"
                  if [[ $cur == -* ]]; then
                    COMPREPLY=($(compgen -W "$options" -- "$cur"))
                  else
                    COMPREPLY=($(compgen -W "$words" -- "$cur"))
                    [[ -z ${COMPREPLY[*]} ]] && case $said in
                """ + "      " + casePatternForFileCommands(commands) + ") _kvctl_files ;;\n" + """
                    esac
                  fi
                }
                _kvctl_clusters() {
                  ls "${KVCTL_HOME:-${XDG_STATE_HOME:-$HOME/.local/state}/kvctl}/clusters" 2>/dev/null
                }
                _kvctl_files() {
                  compopt -o filenames 2>/dev/null
                  COMPREPLY=($(compgen -f -- "$cur"))
                }
                _kvctl_words() {
                  words="" options=""
                  case $1 in
                """
                + generateBashCases(commands) + """
                    *) return 1 ;;
                  esac
                }
                complete -F _kvctl kvctl
                """;
    }

    private static String generateFishScript(TreeMap<String, CommandSpec> commands) {
        StringBuilder out = new StringBuilder("# kvctl completion for fish\ncomplete -c kvctl -f\n");
        commands.forEach((path, spec) -> {
            String[] names = path.isEmpty() ? new String[0] : path.split(" ");
            StringBuilder seen = new StringBuilder();
            for (String name : names) {
                seen.append(seen.isEmpty() ? "" : "; and ")
                        .append("__fish_seen_subcommand_from ")
                        .append(name);
            }
            String condition = names.length == 0 ? "__fish_use_subcommand" : seen.toString();
            spec.subcommands()
                    .forEach((name, sub) ->
                            appendFishRule(out, condition, "-a " + name, summaryOf(sub.getCommandSpec())));
            positionalCandidates(spec).forEach(value -> appendFishRule(out, condition, "-a " + value, ""));
            if (takesClusterName(path, spec)) {
                appendFishRule(out, condition, "-a '(kvctl cluster list -o tsv --no-header | cut -f 2)'", "");
            }
            for (OptionSpec option : spec.options()) {
                if (!option.hidden() && (names.length == 0 || !option.inherited())) {
                    String flag = "-l "
                            + option.longestName()
                                    .substring(option.longestName().startsWith("--") ? 2 : 1);
                    String form = option.longestName().startsWith("--") ? flag : flag.replace("-l ", "-s ");
                    String valueFlag = option.arity().max() > 0 ? " -r" : "";
                    appendFishRule(
                            out,
                            names.length == 0 ? null : condition,
                            form + valueFlag,
                            firstLine(option.description()));
                }
            }
        });
        return out.toString();
    }

    private static void appendFishRule(
            StringBuilder out, @Nullable String condition, String ruleArgs, String description) {
        out.append("complete -c kvctl ");
        if (condition != null) {
            out.append("-n '").append(condition).append("' ");
        }
        out.append(ruleArgs)
                .append(" -d '")
                .append(description.replace("'", "\\'"))
                .append("'\n");
    }

    private static String summaryOf(CommandSpec spec) {
        return firstLine(spec.usageMessage().header());
    }

    private static String firstLine(String[] lines) {
        return lines.length == 0 ? "" : lines[0];
    }
}
