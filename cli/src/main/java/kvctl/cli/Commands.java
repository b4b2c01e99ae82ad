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
 * How the commands of the {@link CommandTable} are made and run. A command's class is loaded when the command is asked for and not
 * before, so that one does not pay for the rest.
 */
public final class Commands implements Runner {
    private final Shell shell;
    private final Map<String, CommandLine> trees = new HashMap<>();

    /** What nemeses have broken since these commands began. */
    private final FaultLog troubles = new FaultLog();

    /** @param shell what the commands share */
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

    /** Runs the words of a shell. One with a long dash where an option has a short one is refused; behind {@code --} it is text. */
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

    /** A key or a value may begin with any dash. */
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
            tree.parseArgs(words); // So that -o json holds for this error, too.
        } catch (CommandLine.ParameterException e) {
            // The dash comes first.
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
        // The tree at hand knows what was started before; but a command that runs can't begin again inside of itself.
        boolean mayBeOuter = name == null || runsAnother(name);
        CommandLine tree = mayBeOuter ? tree(name) : started(words);
        shell.base(outer);
        try {
            return execute(tree, words);
        } finally {
            shell.base(base);
            shell.apply(outer); // The outer command goes on, and may run another one.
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

    /** The command tree, with only the branch that these words need if that is clear from the words. */
    private CommandLine started(String... words) {
        String name = nameIn(words);
        return trees.computeIfAbsent(name == null ? "" : name, each -> tree(name));
    }

    /** A new command with all below it. */
    private CommandLine create(CommandTable.Row row, Object above) {
        Object own = object(row, above);
        CommandLine command = new CommandLine(own);
        CommandTable.below(row.name()).forEach(below -> command.addSubcommand(below.word(), create(below, own)));
        return command;
    }

    /** A new object of the command's class, whose constructor is given what it asks for. */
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
        return above; // It is an inner class of that.
    }

    /** The command that these words run, or null if only a parser with the whole tree can tell. */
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

    /** The tree with one command, or with all if {@code only} is null. */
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
        root.getCommandSpec().parser().allowSubcommandsAsOptionParameters(true); // -e status
        return root;
    }

    private void add(CommandLine root, String name) {
        CommandLine command = create(CommandTable.of(name), null);
        command.setStopAtPositional(runsAnother(name)); // That has its own options.
        root.addSubcommand(name, command);
    }

    private static boolean runsAnother(String name) {
        return name.startsWith("expect");
    }

    /** Applies the global options, answers --help, and runs the command. */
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
         * A word that begins with {@code -} and is no option is a mistake more often than a value. Picocli takes it for
         * a value if it looks different enough from the options; that would be a rule that nobody can remember.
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

        /** A negative number where {@code incr} or {@code txn} takes one. */
        private static boolean isNumber(CommandLine.Model.PositionalParamSpec positional, String value) {
            return List.of("N", "STEP").contains(positional.paramLabel()) && value.matches("-[0-9]+");
        }
    }
}
