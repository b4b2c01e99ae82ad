package kvctl.cli;

import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import kvctl.cli.command.data.GetCommand;
import kvctl.cli.command.data.IncrCommand;
import kvctl.cli.command.node.NodeRunCommand;
import kvctl.cli.core.shell.ExternalPager;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.WritePrinter;
import kvctl.cluster.platform.Platform;
import kvctl.net.JvmDnsCache;
import kvctl.ops.CancellableInputStream;
import kvctl.ops.GlobalSettings;
import kvctl.ops.SignalDispatcher;
import kvctl.ops.data.WriteRequest;
import kvctl.ops.output.Console;
import kvctl.ops.syntax.Tokenizer;
import kvctl.platform.OperatingSystem;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** The entry point of the kvctl jar. */
public final class Main {
    private Main() {}

    public static void main(String[] args) {
        Locale.setDefault(Locale.ROOT); // Other programs parse the output, so it must not depend on the locale.
        if (OperatingSystem.IS_WINDOWS) {
            requireNativeCalls();
        }
        requireReadableResources();
        JvmDnsCache.shortenBeforeFirstLookup();
        useEpollSelectorProvider();
        // No option has these types, whose converters picocli would load by reflection.
        System.setProperty("picocli.converters.excludes", "java.sql.*,java.time.*");
        System.setProperty("picocli.disable.closures", "true"); // The search for Groovy would open the jar.

        int code;
        try {
            code = run(Console.forStandardStreams(), Platform.CURRENT.recoverArguments(Main.class, args));
        } finally {
            SignalDispatcher.finishCommand();
        }
        SignalDispatcher.exit(code);
    }

    private static void requireNativeCalls() {
        String problem = "On Windows, kvctl needs a 64-bit Java.";
        try {
            if (System.getProperty("os.arch").contains("64")) {
                Platform.CURRENT.isTerminal(0);
                return;
            }
        } catch (LinkageError e) {
            problem = "kvctl can't load its native library from " + Platform.CURRENT.nativeLibraryDir()
                    + ". Set TMP to a directory with an ASCII name, in which you may create and run programs.";
        }
        haltWithConfigError(problem);
    }

    /** Java finds no resources or services in a jar whose path contains "!/", which ends the path in a jar URL. */
    private static void requireReadableResources() {
        String jar =
                Main.class.getProtectionDomain().getCodeSource().getLocation().getPath();
        if (jar.contains("!/")) {
            haltWithConfigError("kvctl is installed below a directory whose name ends in '!', where Java can't read it."
                    + " Move kvctl, or rename the directory.");
        }
    }

    private static void haltWithConfigError(String problem) {
        System.err.println(problem);
        Runtime.getRuntime().halt(ExitCode.CONFIG.code());
    }

    /**
     * Runs one command line on the given console and returns its exit code. Unlike {@code main}, this does not
     * terminate the process.
     */
    public static int run(Console console, String... args) {
        GlobalSettings settings;
        try {
            settings = GlobalSettings.fromEnvironment(console.env());
        } catch (UserException e) {
            console.printErr(e.getMessage() + "\nhint: " + e.hint());
            return e.code().code();
        }
        Shell shell = new Shell(console, settings);
        try (shell) {
            return dispatch(shell, args);
        } catch (Console.BrokenPipeException e) {
            // A broken pipe, as in "scan | head", is not an error: the reader already has all the output that it wants.
            return ExitCode.OK.code();
        } catch (UserException e) { // Flushing the remaining output failed.
            console.printErr(e.getMessage());
            return e.code().code();
        }
    }

    private static int dispatch(Shell shell, String... args) {
        Console console = shell.console();
        boolean isNodeRun = args.length > 2 && args[0].equals("node") && args[1].equals("run");
        if (console.ownsProcessStreams() && !isNodeRun) {
            SignalDispatcher.install(shell);
            console.setIn(new CancellableInputStream(shell, console.in()));
            console.setPager(new ExternalPager(shell));
        } else if (console.ownsProcessStreams()) {
            Platform.CURRENT.acceptTerminationRequests();
        }
        if (args.length > 0 && args[0].equals(CompletionRequestHandler.COMMAND)) {
            return new CompletionRequestHandler(shell).handle(List.of(args).subList(1, args.length));
        }
        Callable<Integer> fastPath =
                isNodeRun ? NodeRunCommand.tryParseWithoutPicocli(shell, args) : parseFastPath(shell, args);
        if (fastPath == null) {

            return new CommandDispatcher(shell).runFromSystemShell(args);
        }
        shell.session()
                .setBaseSettings(
                        isNodeRun
                                ? shell.session().baseSettings()
                                : shell.session().baseSettings().withoutAdminToken());
        return run(shell, fastPath);
    }

    /**
     * Parses the most common command lines, which are data commands without options, and bypasses picocli. This fast
     * path runs the same command classes as the full parser, whose startup would take longer than the request to the
     * cluster.
     *
     * @return the command to run, or null if the command line needs the full parser
     */
    private static @Nullable Callable<Integer> parseFastPath(Shell shell, String[] args) {
        for (String arg : args) {
            if (arg.startsWith("-") || !arg.isEmpty() && Tokenizer.TYPOGRAPHIC_DASHES.indexOf(arg.charAt(0)) >= 0) {
                return null;
            }
        }
        if (args.length == 2 && args[0].equals("get")) {
            return new GetCommand(shell).withKey(args[1]);
        }
        if (args.length == 2 && args[0].equals("incr") && !shell.targetsExternalProgram()) {
            return new IncrCommand(shell).withKey(args[1]);
        }
        WriteRequest write = WriteRequest.tryParseSimpleWrite(shell.settings().ack(), args);
        return write == null ? null : () -> WritePrinter.executeAndPrint(shell, write);
    }

    /**
     * Selects the epoll NIO selector provider explicitly. Otherwise the JVM scans the whole jar for other providers,
     * which takes longer than the request itself.
     */
    private static void useEpollSelectorProvider() {
        String epollProvider = "sun.nio.ch.EPollSelectorProvider";
        try {
            Class.forName(epollProvider, false, null);
            System.setProperty("java.nio.channels.spi.SelectorProvider", epollProvider);
        } catch (ClassNotFoundException e) {
            return; // Epoll exists only on Linux. Elsewhere, accept the slower default lookup.
        }
    }

    private static int run(Shell shell, Callable<Integer> command) {
        try {
            return command.call();
        } catch (Exception e) {
            return shell.errorReporter().report(e);
        }
    }
}
