package kvctl.cli.core.shell;

import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.function.IntSupplier;
import kvctl.cli.core.child.ShellProcess;
import kvctl.cluster.platform.Platform;
import kvctl.ops.CancelledException;
import kvctl.ops.ResultFiles;
import kvctl.ops.output.Console;
import kvctl.ops.output.MonitoredOutputStream;
import kvctl.ops.syntax.Tokenizer;
import kvctl.program.process.CallerEnvironment;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** Runs a command with its output redirected to a file or to a command of the system shell. */
public final class OutputRedirection {
    private OutputRedirection() {}

    /** Runs a command with the redirection of its line, and returns its exit code. */
    public static int run(Shell shell, Tokenizer.TokenizedLine line, IntSupplier command) {
        DryRun dryRun = shell.session().dryRun();
        if (dryRun != null) {
            return dryRun.runWithoutPipe(command);
        }
        Tokenizer.OutputFile file = line.outputFile();
        try {
            if (file != null) {
                return runToFile(shell, file, command);
            }
        } catch (IOException | InvalidPathException | UserException e) {
            return shell.errorReporter().report(e);
        }
        if (line.pipe() == null) {
            return command.getAsInt();
        }
        try (ShellProcess child = new ShellProcess(shell.cancellation(), ShellProcess.Role.PIPE)) {
            return runPiped(shell, child, line.pipe(), command);
        }
    }

    private static int runToFile(Shell shell, Tokenizer.OutputFile file, IntSupplier command) throws IOException {
        Path path = Path.of(shell.session().expandHomeDirectory(file.name().text()));
        if (!Files.exists(path) || Files.isRegularFile(path) || Files.isDirectory(path)) {
            ResultFiles.checkCanOpen(path); // Opening a named pipe twice would end its reader.
        }
        Console console = shell.console();
        try (LazyFileStream stream = new LazyFileStream(path, file.appends())) {
            Console.OutputDestination previous =
                    console.redirectOutput(new Console.OutputDestination(new BufferedOutputStream(stream), false));
            try {
                int code = command.getAsInt();
                console.flush();
                if (code == 0) {
                    stream.open();
                }
                return code;
            } finally {
                console.restoreOutput(previous);
            }
        }
    }

    /** Opens its file at the first write, so that a command that fails without output leaves the file as it was. */
    private static final class LazyFileStream extends OutputStream {
        private final Path path;
        private final StandardOpenOption mode;
        private @Nullable OutputStream out;

        LazyFileStream(Path path, boolean appends) {
            this.path = path;
            this.mode = appends ? StandardOpenOption.APPEND : StandardOpenOption.TRUNCATE_EXISTING;
        }

        OutputStream open() throws IOException {
            if (out == null) {
                out = Files.newOutputStream(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE, mode);
            }
            return out;
        }

        @Override
        public void write(int b) throws IOException {
            open().write(b);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            open().write(bytes, offset, length);
        }

        @Override
        public void close() throws IOException {
            if (out != null) {
                out.close();
            }
        }
    }

    private static int runPiped(Shell shell, ShellProcess child, String pipe, IntSupplier command) {
        Console console = shell.console();
        console.flush();
        Process process;
        try {
            ProcessBuilder builder = CallerEnvironment.restore(Platform.CURRENT.shell(pipe));
            if (console.ownsProcessStreams()) {
                builder.redirectOutput(ProcessBuilder.Redirect.INHERIT).redirectError(ProcessBuilder.Redirect.INHERIT);
            } else {
                builder.redirectErrorStream(true);
            }
            process = child.start(builder);
        } catch (IOException e) {
            return shell.errorReporter().report(UserException.usage("Cannot run sh: " + e.getMessage() + ".", null));
        } catch (CancelledException e) {
            return shell.errorReporter().report(e);
        }
        Thread pump = console.ownsProcessStreams() ? null : startOutputPump(process.getInputStream(), console);
        Console.OutputDestination previous = console.redirectOutput(new Console.OutputDestination(
                new Console.PipeOutputStream(new MonitoredOutputStream(process.getOutputStream())), false));
        int code;
        try {
            code = command.getAsInt();
            console.flush();
        } catch (Console.BrokenPipeException e) {
            // A broken pipe is not an error: the shell command has stopped reading because it has enough input.
            code = 0;
        } finally {
            shell.output().setOutputClosed(false);
            closeQuietly(process.getOutputStream());
            console.restoreOutput(previous);
        }
        int childExitCode = child.waitFor();
        try {
            if (pump != null) {
                pump.join();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        // Only scripts use the exit code of the piped shell command. In the REPL, a grep without matches is not a
        // failure.
        boolean inScript = shell.session().scriptPosition() != null;
        int pipeExitCode = code == 0 && inScript ? childExitCode : 0;
        if (pipeExitCode != 0) {
            shell.output()
                    .printInfo(shell.session().scriptPosition() + ": '" + pipe.strip() + "' exited with code "
                            + pipeExitCode + ".");
        }
        return code == 0 ? pipeExitCode : code;
    }

    private static Thread startOutputPump(InputStream from, Console to) {
        OutputStream target = to.outputDestination().stream();
        Thread pump = new Thread(
                () -> {
                    try {
                        from.transferTo(target);
                    } catch (IOException e) {
                        // One end of the pipe to the shell command was closed, so stop copying its output.
                    }
                },
                "kvctl-pipe");
        pump.setDaemon(true);
        pump.start();
        return pump;
    }

    private static void closeQuietly(OutputStream stream) {
        try {
            stream.close();
        } catch (IOException e) {
            // The piped shell command has already closed its end of the pipe.
        }
    }
}
