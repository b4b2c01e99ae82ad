package kvctl.cli;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.function.Predicate;
import kvctl.cli.command.repl.Repl;
import kvctl.cli.command.script.ScriptRunner;
import kvctl.cli.core.options.DurationConverter;
import kvctl.cli.core.options.PathConverter;
import kvctl.cli.core.options.TildeExpansion;
import kvctl.cli.core.shell.CommandLineExecutor;
import kvctl.cli.core.shell.CommandRunner;
import kvctl.cli.core.shell.DryRun;
import kvctl.cli.core.shell.HelpPrinter;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.WritePrinter;
import kvctl.net.JvmDnsCache;
import kvctl.ops.GlobalSettings;
import kvctl.ops.data.WriteRequest;
import kvctl.ops.syntax.CommandInfo;
import kvctl.ops.syntax.CommandSynonyms;
import kvctl.ops.syntax.CommandTable;
import kvctl.ops.syntax.HelpGroup;
import kvctl.ops.syntax.InterruptPolicy;
import kvctl.ops.syntax.Tokenizer;
import kvctl.text.Durations;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/**
 * Builds the picocli command tree from the {@link CommandTable} and dispatches command lines to it. Command classes are
 * loaded lazily, so running one command does not pay the startup cost of all the others.
 */
public final class CommandDispatcher implements CommandRunner {
    private static final String MAX_WAIT = "--max-wait";

    private final Shell shell;
    private final CommandFactory factory;
    private final SessionCommands sessionCommands;
    private final Map<String, CommandLine> cachedTrees = new HashMap<>();

    private @Nullable HelpSearch helpSearch;

    /**
     * Creates a dispatcher for the given session.
     *
     * @param shell the streams, settings and connection that all commands share
     */
    public CommandDispatcher(Shell shell) {
        this.shell = shell;
        this.factory = new CommandFactory(shell, this);
        this.sessionCommands = new SessionCommands(shell);
    }

    @Override
    public int run(String... args) {
        return runTopLevel(false, args);
    }

    private int runTopLevel(boolean isProcessCommandLine, String... typed) {
        String[] args = resolveSynonyms(typed);
        shell.session().setProcessCommandLine(isProcessCommandLine);
        shell.session().resetSettings();
        return expandTildesAndExecute(cachedTreeFor(args), args);
    }

    @Override
    public String[] resolveSynonyms(String... args) {
        return CommandSynonyms.resolve(args, this::isRejected);
    }

    /** Returns whether the parser rejects the command line or, if {@code option} is not null, that option in it. */
    private boolean isRejected(String[] args, @Nullable String option) {
        int at = CommandTable.indexOfCommand(args);
        if (!args[at].startsWith("-") && !CommandTable.isTopLevelCommand(args[at])) {
            return option == null;
        }
        try {
            // A cached tree may belong to a running command, whose fields the parser would reset.
            ExecutionStrategy.rejectUnknownOptions(
                    List.of(args),
                    ExecutionStrategy.lastCommandOf(
                            buildTree(findCommandName(args)).parseArgs(args)));
            return false;
        } catch (CommandLine.ParameterException e) {
            return option == null
                    || !e.getCommandLine().getCommandSpec().optionsMap().containsKey(option);
        }
    }

    private int expandTildesAndExecute(CommandLine tree, String... args) {
        Long outerDeadlineMs = shell.session().waitDeadlineMs();
        long outerWaitMs = shell.session().waitOptionMs();
        InterruptPolicy outerPolicy = shell.cancellation().interruptPolicy();
        boolean outerMayHaveTakenEffect = shell.errorReporter().mayHaveTakenEffect();
        // The steps of "cluster up --apply" report errors on its behalf. Other nested commands have their own outcome.
        shell.errorReporter()
                .setMayHaveTakenEffect(
                        outerMayHaveTakenEffect && shell.session().isApplyingTopology());
        try {
            return tree.execute(TildeExpansion.expandArguments(shell, tree.getCommandSpec(), args));
        } finally {
            shell.session().setWaitDeadlineMs(outerDeadlineMs);
            shell.session().setWaitOptionMs(outerWaitMs);
            shell.cancellation().setInterruptPolicy(outerPolicy);
            shell.errorReporter().setMayHaveTakenEffect(outerMayHaveTakenEffect);
        }
    }

    /**
     * Runs the command line that the process received from the operating system's shell. An option that was typed with
     * a typographic dash (such as an em dash) instead of a hyphen is rejected. After {@code --}, such an argument is
     * ordinary text.
     */
    int runFromSystemShell(String... args) {
        sessionCommands.markStartedBySystemShell();
        for (String arg : args) {
            String problem = arg.equals("--") ? "" : Tokenizer.typographicDashError(arg);
            if ("".equals(problem)) {
                return runTopLevel(true, args);
            } else if (problem != null && matchesOptionName(arg, args)) {
                return rejectTypographicDash(arg, problem, args);
            }
        }
        return runTopLevel(true, args);
    }

    /**
     * Returns whether the argument, without its leading dashes, names an option of the command. Other arguments are
     * accepted, because a key or value may begin with any kind of dash.
     */
    private boolean matchesOptionName(String arg, String... args) {
        CommandLine command = cachedTreeFor(args);
        for (String each : args) {
            command = command.getSubcommands().getOrDefault(each, command);
        }
        String name = arg.replaceFirst("^[-" + Tokenizer.TYPOGRAPHIC_DASHES + "]+", "")
                .replaceFirst("=.*", "");
        return !name.isEmpty() && command.getCommandSpec().findOption(name) != null;
    }

    private int rejectTypographicDash(String arg, String problem, String... args) {
        CommandLine tree = cachedTreeFor(args);
        try {
            tree.parseArgs(args); // Parse the global options so that -o json also applies to this error.
        } catch (CommandLine.ParameterException e) {
            // Ignore other parse errors: the typographic dash is the error to report first.
        }
        CommandLine command = tree.getSubcommands().getOrDefault(String.valueOf(findCommandName(args)), tree);
        UsageErrorHandler errors = new UsageErrorHandler(shell, this::helpSearch);
        UserException dashError = errors.typographicDashError(command, arg, problem, List.of(args));
        return errors.handleParseException(new CommandLine.ParameterException(command, problem, dashError), args);
    }

    @Override
    public OptionalInt tryRunSimpleWrite(String... args) {
        try {
            WriteRequest write =
                    WriteRequest.tryParseSimpleWrite(shell.settings().ack(), args);
            if (write == null) {
                return OptionalInt.empty();
            }
            sessionCommands.recordStart(CommandTable.lookup(args[0]));
            return OptionalInt.of(WritePrinter.executeAndPrint(shell, write));
        } catch (RuntimeException e) {
            return OptionalInt.of(shell.errorReporter().report(e));
        }
    }

    @Override
    public int runNested(String... rawArgs) {
        String[] args = resolveSynonyms(CommandLineExecutor.stripPastedPrompt(rawArgs));
        shell.session().setProcessCommandLine(false);
        GlobalSettings outerSettings = shell.settings();
        GlobalSettings base = shell.session().baseSettings();
        String name = findCommandName(args);
        // Prefer the cached command tree, which holds the state of earlier commands. A running command is not
        // reentrant, however, so build a new tree if the nested command might be the same as the outer one.
        boolean mayBeRunning = name == null || runsNestedCommand(name);
        CommandLine tree = mayBeRunning ? buildTree(name) : cachedTreeFor(args);
        shell.session().setBaseSettings(outerSettings);
        try {
            return expandTildesAndExecute(tree, args);
        } finally {
            shell.session().setBaseSettings(base);
            // Restore the outer command's settings, because it continues and may run another nested command.
            shell.session().applySettings(outerSettings);
        }
    }

    @Override
    public @Nullable UserException findUnknownCommand(String... typed) {
        CommandInfo row = CommandTable.lookup(typed);
        // Most lines of a long script are writes, which take less time than the parser would.
        if (row != null
                && !row.fullName().equals("expect")
                && CommandTable.subcommandsOf(row.fullName()).isEmpty()) {
            return null;
        }
        String[] args = resolveSynonyms(typed);
        try {
            CommandLine.ParseResult command =
                    ExecutionStrategy.lastCommandOf(cachedTreeFor(args).parseArgs(args));
            boolean isHelp = ((RootCommand) command.commandSpec().root().userObject()).isHelpRequested();
            if (isHelp || !command.commandSpec().name().equals("expect")) {
                return null;
            }
            List<String> operands = command.matchedPositionalValue(0, List.<String>of());
            return findUnknownCommand(CommandLineExecutor.stripPastedPrompt(
                    operands.subList(0, Math.max(0, operands.size() - 1)).toArray(String[]::new)));
        } catch (CommandLine.ParameterException e) {
            return UsageErrorHandler.isUnknownCommand(e)
                    ? new UsageErrorHandler(shell, this::helpSearch).toUserException(e, List.of(args))
                    : null;
        }
    }

    private HelpSearch helpSearch() {
        if (helpSearch == null) {
            helpSearch = new HelpSearch(this);
        }
        return helpSearch;
    }

    @Override
    public int runFile(String file) {
        return new ScriptRunner(shell, this, new ScriptRunner.RunOptions(false, true, false)).runFile(file);
    }

    @Override
    public void runRepl() {
        Repl.run(shell, this);
    }

    @Override
    public int stopBackgroundWork() {
        return shell.session().dryRun() != null ? 0 : sessionCommands.stopBackgroundWork(this);
    }

    @Override
    public CommandLine commandTree() {
        return buildTree(null);
    }

    @Override
    public CommandRunner withShell(Shell other) {
        return new CommandDispatcher(other);
    }

    /**
     * Returns the cached command tree for a command line. If the arguments clearly identify one command, the tree
     * contains only that command's branch.
     */
    private CommandLine cachedTreeFor(String... args) {
        if (hasOnlyRootOptions(args)) {
            return cachedTrees.computeIfAbsent("-", key -> buildTreeOf(each -> false));
        }
        String name = findCommandName(args);
        int at = CommandTable.indexOfCommand(args);
        // The subcommands of "cluster" share no state, and building all of them would delay the start of the nodes.
        String subcommand = "cluster".equals(name)
                ? CommandTable.lookup(Arrays.copyOfRange(args, at, args.length)).fullName()
                : "";
        if (subcommand.contains(" ")) {
            return cachedTrees.computeIfAbsent(
                    subcommand, key -> buildTreeOf(each -> each.equals(name) || each.equals(key)));
        }
        return cachedTrees.computeIfAbsent(name == null ? "" : name, key -> buildTree(name));
    }

    /** Returns whether the command line opens the REPL, runs a script or asks for the version. */
    private static boolean hasOnlyRootOptions(String... args) {
        int at = CommandTable.indexOfCommand(args);
        while (at < args.length) {
            switch (args[at]) {
                case "-e", "-f" -> at = Math.min(at + 2, args.length);
                case "--keep-going", "--echo", "--dry-run", "--version" -> at++;
                default -> {
                    return false;
                }
            }
            at += CommandTable.indexOfCommand(Arrays.copyOfRange(args, at, args.length));
        }
        return true;
    }

    /**
     * Returns a command tree for completing an argument. It omits the commands that cannot apply, because loading all
     * of them takes longer than the rest of the completion.
     *
     * @param args the arguments before the one to complete
     * @param partial the typed part of the argument to complete
     */
    CommandLine treeForCompletion(String[] args, String partial) {
        if (args.length == 0) {
            return buildTreeOf(name -> name.startsWith(partial));
        }
        String name = findCommandName(args);
        return buildTree(name == null || name.equals("help") || runsNestedCommand(name) ? null : name);
    }

    /** Creates the picocli command for an entry of {@link CommandTable}, with the subcommands whose full names are included. */
    private CommandLine createCommand(CommandInfo row, @Nullable Object parent, Predicate<String> isIncluded) {
        Object instance = factory.create(row, parent);
        CommandLine command = new CommandLine(instance);
        acceptPrefixOption(command.getCommandSpec());
        if (row.hasMaxWait()) {
            command.getCommandSpec()
                    .addOption(CommandLine.Model.OptionSpec.builder(MAX_WAIT)
                            .paramLabel("TIME")
                            .type(Long.class)
                            .converters(new DurationConverter())
                            .description("Wait at most this long for moves and replicas.")
                            .build());
        }
        CommandTable.subcommandsOf(row.fullName()).stream()
                .filter(child -> isIncluded.test(child.fullName()))
                .forEach(
                        child -> command.addSubcommand(child.simpleName(), createCommand(child, instance, isIncluded)));
        return command;
    }

    /**
     * Lets a command whose argument is always a prefix accept {@code --prefix}, which {@code watch} and {@code delete}
     * require. The option has no effect.
     */
    private static void acceptPrefixOption(CommandSpec command) {
        for (CommandLine.Model.PositionalParamSpec parameter : command.positionalParameters()) {
            if (parameter.paramLabel().equals("PREFIX")) {
                command.addOption(CommandLine.Model.OptionSpec.builder("--prefix")
                        .type(boolean.class)
                        .hidden(true)
                        .build());
            }
        }
    }

    /**
     * Returns the name of the top-level command that the arguments invoke, or null if finding it requires parsing with
     * the full command tree.
     */
    static @Nullable String findCommandName(String... args) {
        if (args.length == 1 && (args[0].equals("--help") || args[0].equals("-h"))) {
            return "help";
        }
        int at = CommandTable.indexOfCommand(args);
        boolean needsFullTree = at == args.length || args[at].equals("help") && at < args.length - 1;
        return !needsFullTree && CommandTable.isTopLevelCommand(args[at]) ? args[at] : null;
    }

    /**
     * Builds a command tree that contains only the named top-level command, or all commands if {@code commandName} is
     * null.
     */
    private CommandLine buildTree(@Nullable String commandName) {
        return buildTreeOf(
                name -> commandName == null || commandName.equals(name) || name.startsWith(commandName + " "));
    }

    private CommandLine buildTreeOf(Predicate<String> isIncluded) {
        CommandLine root = new CommandLine(new RootCommand(shell, this));
        for (HelpGroup group : CommandTable.helpGroups()) {
            for (String name : group.commands()) {
                if (isIncluded.test(name)) {
                    addTopLevelCommand(root, name, isIncluded);
                }
            }
        }
        UsageErrorHandler errors = new UsageErrorHandler(shell, this::helpSearch);
        root.setExpandAtFiles(false)
                .registerConverter(Path.class, new PathConverter())
                .setCaseInsensitiveEnumValuesAllowed(true)
                .setUsageHelpAutoWidth(false)
                .setUnmatchedOptionsArePositionalParams(false)
                .setParameterExceptionHandler(errors)
                .setExecutionExceptionHandler(errors)
                .setExecutionStrategy(new ExecutionStrategy(shell, sessionCommands));
        // Allow an option's value to be a command name, as in "-e status".
        root.getCommandSpec().parser().allowSubcommandsAsOptionParameters(true);
        return root;
    }

    private void addTopLevelCommand(CommandLine root, String name, Predicate<String> isIncluded) {
        CommandLine command = createCommand(CommandTable.lookup(name), null, isIncluded);
        // Leave the remaining options unparsed, because they belong to the nested command.
        command.setStopAtPositional(runsNestedCommand(name));
        root.addSubcommand(name, command);
    }

    private static boolean runsNestedCommand(String name) {
        return name.startsWith("expect");
    }

    /**
     * The picocli execution strategy: applies the global options, handles {@code --help}, validates the command line
     * and runs the command.
     */
    private record ExecutionStrategy(Shell shell, SessionCommands sessionCommands)
            implements CommandLine.IExecutionStrategy {
        @Override
        public int execute(CommandLine.ParseResult result) {
            CommandSpec root = result.commandSpec().root();
            RootCommand options = (RootCommand) root.userObject();
            shell.session()
                    .applySettings(
                            options.overrideWithGlobalOptions(shell.session().baseSettings()));
            CommandLine.ParseResult last = lastCommandOf(result);
            if (options.isHelpRequested()) {
                return HelpPrinter.showCommandHelp(shell, last.commandSpec());
            }
            rejectUnknownOptions(result.originalArgs(), last);
            if (last != result && options.hasScriptOrVersionOption()) {
                throw new CommandLine.ParameterException(
                        root.commandLine(),
                        "-e, -f, --keep-going, --echo, --dry-run and --version can't be combined with '"
                                + last.commandSpec().name() + "'.");
            }
            if (!(last.commandSpec().userObject() instanceof java.util.concurrent.Callable)) {
                throw new CommandLine.ParameterException(
                        last.commandSpec().commandLine(),
                        "'" + last.commandSpec().qualifiedName() + "' needs a subcommand.");
            }
            String[] names = last.commandSpec().qualifiedName().split(" ");
            CommandInfo row = CommandTable.lookup(Arrays.copyOfRange(names, 1, names.length));
            checkRequirements(last, row);
            if (row != null
                    && row.effect().needsTimeToSettle()
                    && shell.console().ownsProcessStreams()) {
                JvmDnsCache.shorten(); // Some of these commands wait for nodes, and look up names without the
                // HostResolver.
            }
            // A command that runs as a step of another one keeps the policy of the outer command.
            if (row != null && shell.cancellation().interruptPolicy() == InterruptPolicy.QUICK) {
                shell.cancellation().setInterruptPolicy(row.interruptPolicy());
            }
            if (last.hasMatchedOption(MAX_WAIT)) {
                shell.session()
                        .setWaitDeadlineMs(shell.clock().nowNs() / 1_000_000 + last.matchedOptionValue(MAX_WAIT, 0L));
            }
            if (last.<Object>matchedOptionValue("--wait", null) instanceof String time) {
                shell.session().setWaitOptionMs(Durations.parseMs(time));
            }
            return shell.console().runWithResultsOutside(fileArgumentsOf(last), () -> runCommand(result, row));
        }

        private int runCommand(CommandLine.ParseResult result, @Nullable CommandInfo row) {
            if (row == null) {
                return new CommandLine.RunLast().execute(result);
            }
            sessionCommands.recordStart(row);
            DryRun dryRun = shell.session().dryRun();
            try {
                if (dryRun != null) {
                    dryRun.stopUnlessCheckable(row, fileArgumentsOf(lastCommandOf(result)));
                }
                int code = new CommandLine.RunLast().execute(result);
                if (code == 0) {
                    sessionCommands.recordSuccess(row);
                }
                return code;
            } catch (DryRun.CommandStopped stopped) {
                sessionCommands.recordSuccess(row);
                throw stopped;
            }
        }

        private static List<String> fileArgumentsOf(CommandLine.ParseResult command) {
            List<String> files = new ArrayList<>();
            for (CommandLine.Model.ArgSpec argument : command.matchedArgs()) {
                if (argument.paramLabel().equals("FILE")) {
                    files.addAll(argument.stringValues());
                }
            }
            return files;
        }

        private static CommandLine.ParseResult lastCommandOf(CommandLine.ParseResult result) {
            return result.hasSubcommand() ? lastCommandOf(result.subcommand()) : result;
        }

        private void checkRequirements(CommandLine.ParseResult command, @Nullable CommandInfo row) {
            try {
                if (row != null) {
                    sessionCommands.requireSessionIfNeeded(row);
                }
                if (row != null && row.rejectsRawFormat()) {
                    shell.output().rejectRawFormat(row.fullName());
                }
                if (row != null && row.requiresBuiltInStore()) {
                    shell.requireBuiltInStore(row.fullName());
                }
            } catch (UserException e) {
                throw new CommandLine.ParameterException(command.commandSpec().commandLine(), e.getMessage(), e);
            }
        }

        /**
         * Rejects a positional argument that begins with {@code -} and precedes {@code --}, because it is more often a
         * mistyped option than a value. By default, picocli accepts it as a value if it looks different enough from the
         * known options, a rule that users cannot predict.
         */
        private static void rejectUnknownOptions(List<String> args, CommandLine.ParseResult command) {
            if (command.commandSpec().parser().stopAtPositional()) {
                return;
            }
            int end = args.indexOf("--");
            int countAfterSeparator = end < 0 ? 0 : args.size() - end - 1;
            List<CommandLine.Model.PositionalParamSpec> positionals =
                    command.matchedPositionals().stream().distinct().toList();
            int remaining = positionals.stream()
                    .mapToInt(positional -> positional.originalStringValues().size())
                    .sum();
            for (CommandLine.Model.PositionalParamSpec positional : positionals) {
                for (String value : positional.originalStringValues()) {
                    boolean isBeforeSeparator = remaining-- > countAfterSeparator;
                    if (isBeforeSeparator
                            && value.length() > 1
                            && value.startsWith("-")
                            && !isAllowedNegativeNumber(positional, value)) {
                        throw new CommandLine.UnmatchedArgumentException(
                                command.commandSpec().commandLine(), List.of(value));
                    }
                }
            }
        }

        /**
         * Returns whether the value is a negative number in a position where {@code incr} or {@code txn} accepts one.
         */
        private static boolean isAllowedNegativeNumber(CommandLine.Model.PositionalParamSpec positional, String value) {
            return List.of("N", "STEP").contains(positional.paramLabel()) && value.matches("-[0-9]+");
        }
    }
}
