package kvctl.cli;

import java.lang.reflect.Constructor;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.function.Consumer;
import java.util.function.Supplier;
import kvctl.cli.command.cluster.LocalProcesses;
import kvctl.cli.command.repl.Repl;
import kvctl.cli.command.script.Script;
import kvctl.cli.core.options.HomeFolder;
import kvctl.cli.core.shell.CommandRun;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Usage;
import kvctl.cli.core.shell.Write;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.cli.verify.workload.FaultLog;
import kvctl.cli.verify.workload.SystemUnderTest;
import kvctl.text.UserException;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/**
 * Builds the picocli command tree from the {@link CommandTable} and dispatches command lines to it. Command classes are
 * loaded lazily, so running one command does not pay the startup cost of all the others.
 */
public final class Commands implements Runner {
    private final Shell shell;
    private final Map<String, CommandLine> trees = new HashMap<>();

    /** The faults that nemesis (random fault injection) runs have injected since this dispatcher was created. */
    private final FaultLog troubles = new FaultLog();

    /**
     * Creates a dispatcher for the given session.
     *
     * @param shell the streams, settings and connection that all commands share
     */
    public Commands(Shell shell) {
        this.shell = shell;
    }

    @Override
    public int run(String... words) {
        shell.begin();
        return execute(started(words), words);
    }

    private int execute(CommandLine tree, String... words) {
        return tree.execute(HomeFolder.inWords(shell, tree.getCommandSpec(), words));
    }

    /**
     * Runs the command line that the process received from the operating system's shell. An option that was typed with
     * a typographic dash (such as an em dash) instead of a hyphen is rejected. After {@code --}, such an argument is
     * ordinary text.
     */
    int runArguments(String... words) {
        for (String word : words) {
            String problem = word.equals("--") ? "" : Tokenizer.oddOption(word);
            if ("".equals(problem)) {
                return run(words);
            } else if (problem != null && namesOption(word, words)) {
                return refuse(word, problem, words);
            }
        }
        return run(words);
    }

    /**
     * Returns whether the argument, without its leading dashes, names an option of the command. Other arguments are
     * accepted, because a key or value may begin with any kind of dash.
     */
    private boolean namesOption(String word, String... words) {
        CommandLine command = started(words);
        for (String each : words) {
            command = command.getSubcommands().getOrDefault(each, command);
        }
        String name = word.replaceFirst("^[-" + Tokenizer.ODD_DASHES + "]+", "").replaceFirst("=.*", "");
        return !name.isEmpty() && command.getCommandSpec().findOption(name) != null;
    }

    private int refuse(String word, String problem, String... words) {
        CommandLine tree = started(words);
        try {
            tree.parseArgs(words); // Parse the global options so that -o json also applies to this error.
        } catch (CommandLine.ParameterException e) {
            // Ignore other parse errors: the typographic dash is the error to report first.
        }
        CommandLine command = tree.getSubcommands().getOrDefault(String.valueOf(nameIn(words)), tree);
        UsageErrors errors = new UsageErrors(shell);
        UserException known = errors.longDash(command, word, problem, List.of(words));
        return errors.handleParseException(new CommandLine.ParameterException(command, problem, known), words);
    }

    @Override
    public OptionalInt runPlainWrite(String... words) {
        try {
            Write write = Write.typed(shell, words);
            return write == null ? OptionalInt.empty() : OptionalInt.of(write.run(shell));
        } catch (RuntimeException e) {
            return OptionalInt.of(shell.errors().report(e));
        }
    }

    @Override
    public int runInside(String... typed) {
        String[] words = CommandRun.own(typed);
        Settings outer = shell.settings();
        Settings base = shell.base();
        String name = nameIn(words);
        // Prefer the cached command tree, which holds the state of earlier commands. A running command is not
        // reentrant, however, so build a new tree if the nested command might be the same as the outer one.
        boolean mayBeOuter = name == null || runsAnother(name);
        CommandLine tree = mayBeOuter ? tree(name) : started(words);
        shell.base(outer);
        try {
            return execute(tree, words);
        } finally {
            shell.base(base);
            shell.apply(outer); // Restore the settings: the outer command continues and may run another nested command.
        }
    }

    @Override
    public int check(String... words) {
        try {
            started(words).parseArgs(words);
            return 0;
        } catch (CommandLine.ParameterException e) {
            return shell.errors().report(new UsageErrors(shell).inWords(e, List.of(words)));
        }
    }

    @Override
    public int runFile(String file) {
        return new Script(shell, this, new Script.Manner(false, true, false)).runFile(file);
    }

    @Override
    public void openPrompt(Consumer<Runnable> onStart) {
        Repl.run(shell, this, onStart);
    }

    @Override
    public CommandLine tree() {
        return tree(null);
    }

    @Override
    public Runner on(Shell other) {
        return new Commands(other);
    }

    /**
     * Returns the cached command tree for a command line. If the arguments clearly identify one command, the tree
     * contains only that command's branch.
     */
    private CommandLine started(String... words) {
        String name = nameIn(words);
        return trees.computeIfAbsent(name == null ? "" : name, each -> tree(name));
    }

    /** Creates the picocli command for a row of the command table, including all its subcommands. */
    private CommandLine create(CommandTable.Row row, Object above) {
        Object own = object(row, above);
        CommandLine command = new CommandLine(own);
        CommandTable.below(row.name()).forEach(below -> command.addSubcommand(below.word(), create(below, own)));
        return command;
    }

    /** Instantiates a command's class by reflection, injecting each constructor argument according to its type. */
    private Object object(CommandTable.Row row, Object above) {
        try {
            Constructor<?> constructor =
                    Class.forName("kvctl.cli." + row.type()).getDeclaredConstructors()[0];
            constructor.setAccessible(true);
            Object[] parts = Arrays.stream(constructor.getParameterTypes())
                    .map(type -> part(type, row, above))
                    .toArray();
            return constructor.newInstance(parts);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("The command table names a class that can't be made: " + row.type(), e);
        }
    }

    private Object part(Class<?> type, CommandTable.Row row, Object above) {
        if (type == Shell.class) {
            return shell;
        } else if (type == Runner.class) {
            return this;
        } else if (type == Supplier.class) {
            return (Supplier<SystemUnderTest>) () -> new SystemUnderTest(shell, this, troubles, LocalProcesses::new);
        } else if (type == CommandTable.Row.class) {
            return row;
        }
        // The command is an inner class of its parent command, so this parameter is the enclosing instance.
        return above;
    }

    /**
     * Returns the name of the top-level command that the arguments invoke, or null if finding it requires parsing with
     * the full command tree.
     */
    static String nameIn(String... words) {
        if (words.length == 1 && (words[0].equals("--help") || words[0].equals("-h"))) {
            return "help";
        }
        for (int i = 0; i < words.length; i++) {
            String word = words[i];
            switch (word) {
                case "-c", "--cluster", "--token-file", "--tls", "-o", "--output", "--color", "--timeout" -> i++;
                case "-q", "--quiet", "--no-header", "--no-pager", "--debug" -> {}
                default -> {
                    boolean needsAll = word.equals("help") && i < words.length - 1;
                    return CommandTable.has(word) && !needsAll ? word : null;
                }
            }
        }
        return null;
    }

    /**
     * Builds a command tree that contains only the named top-level command, or all commands if {@code commandName} is
     * null.
     */
    private CommandLine tree(String only) {
        CommandLine root = new CommandLine(new Kvctl(shell, this));
        if (only != null) {
            add(root, only);
        } else {
            CommandTable.groups().forEach(group -> group.commands().forEach(name -> add(root, name)));
        }
        UsageErrors errors = new UsageErrors(shell);
        root.setExpandAtFiles(false)
                .setCaseInsensitiveEnumValuesAllowed(true)
                .setUsageHelpAutoWidth(false)
                .setUnmatchedOptionsArePositionalParams(false)
                .setParameterExceptionHandler(errors)
                .setExecutionExceptionHandler(errors)
                .setExecutionStrategy(new Run(shell));
        // Allow an option's value to be a command name, as in "-e status".
        root.getCommandSpec().parser().allowSubcommandsAsOptionParameters(true);
        return root;
    }

    private void add(CommandLine root, String name) {
        CommandLine command = create(CommandTable.of(name), null);
        // Leave the remaining options unparsed, because they belong to the nested command.
        command.setStopAtPositional(runsAnother(name));
        root.addSubcommand(name, command);
    }

    private static boolean runsAnother(String name) {
        return name.startsWith("expect");
    }

    /**
     * The picocli execution strategy: applies the global options, handles {@code --help}, validates the command line
     * and runs the command.
     */
    private record Run(Shell shell) implements CommandLine.IExecutionStrategy {
        @Override
        public int execute(CommandLine.ParseResult result) {
            CommandSpec root = result.commandSpec().root();
            Kvctl options = (Kvctl) root.userObject();
            shell.apply(options.over(shell.base()));
            CommandLine.ParseResult last = result;
            while (last.hasSubcommand()) {
                last = last.subcommand();
            }
            if (options.wantsHelp()) {
                return Usage.show(shell, last.commandSpec());
            }
            refuseDashes(result.originalArgs(), last);
            if (last != result && options.isScript()) {
                throw new CommandLine.ParameterException(
                        root.commandLine(),
                        "-e, -f, --keep-going, --echo, --dry-run and --version can't be combined with '"
                                + last.commandSpec().name() + "'.");
            }
            if (!(last.commandSpec().userObject() instanceof java.util.concurrent.Callable)) {
                throw new CommandLine.ParameterException(
                        last.commandSpec().commandLine(),
                        "'" + last.commandSpec().qualifiedName() + "' needs a command after it.");
            }
            refuseUnfit(last.commandSpec());
            return new CommandLine.RunLast().execute(result);
        }

        private void refuseUnfit(CommandSpec command) {
            String[] names = command.qualifiedName().split(" ");
            CommandTable.Row row = CommandTable.of(Arrays.copyOfRange(names, 1, names.length));
            try {
                if (row != null && row.refusesRaw()) {
                    shell.refuseRaw(row.name());
                }
                if (row != null && row.needsStore()) {
                    shell.requireStore(row.name());
                }
            } catch (UserException e) {
                throw new CommandLine.ParameterException(command.commandLine(), e.getMessage(), e);
            }
        }

        /**
         * Rejects a positional argument that begins with {@code -} and precedes {@code --}, because it is more often a
         * mistyped option than a value. By default, picocli accepts it as a value if it looks different enough from the
         * known options, a rule that users cannot predict.
         */
        private static void refuseDashes(List<String> words, CommandLine.ParseResult command) {
            if (command.commandSpec().parser().stopAtPositional()) {
                return;
            }
            int end = words.indexOf("--");
            List<String> before = end < 0 ? words : words.subList(0, end);
            for (CommandLine.Model.PositionalParamSpec positional : command.matchedPositionals()) {
                for (String value : positional.originalStringValues()) {
                    if (value.length() > 1
                            && value.startsWith("-")
                            && before.contains(value)
                            && !isNumber(positional, value)) {
                        throw new CommandLine.UnmatchedArgumentException(
                                command.commandSpec().commandLine(), List.of(value));
                    }
                }
            }
        }

        /**
         * Returns whether the value is a negative number in a position where {@code incr} or {@code txn} accepts one.
         */
        private static boolean isNumber(CommandLine.Model.PositionalParamSpec positional, String value) {
            return List.of("N", "STEP").contains(positional.paramLabel()) && value.matches("-[0-9]+");
        }
    }
}
