package kvctl.cli.core.shell;

import java.io.IOException;
import java.io.OutputStream;
import kvctl.cli.core.child.ShellProcess;
import kvctl.cluster.platform.Platform;
import kvctl.ops.output.Console;
import kvctl.ops.output.Pager;
import kvctl.program.process.CallerEnvironment;
import kvctl.text.Bytes;
import org.jline.terminal.Terminal;
import org.jspecify.annotations.Nullable;

/** Runs the user's pager, which is a command line of the system shell and may have arguments. */
public final class ExternalPager implements Pager.Program {
    private final Shell shell;

    public ExternalPager(Shell shell) {
        this.shell = shell;
    }

    @Override
    public boolean show(Iterable<String> chunks) {
        ProcessBuilder builder = selectPager(shell.console());
        if (builder == null || shell.cancellation().isCancelled()) {
            return false;
        }
        // These options make less show colors, leave the text on the screen, and exit on Ctrl-C or if the text fits.
        CallerEnvironment.restore(builder).environment().putIfAbsent("LESS", "RXKF");
        builder.redirectOutput(ProcessBuilder.Redirect.INHERIT).redirectError(ProcessBuilder.Redirect.INHERIT);
        shell.console().flush();
        try (ShellProcess pager = new ShellProcess(shell.cancellation(), ShellProcess.Role.FOREGROUND)) {
            write(pager.start(builder), chunks);
            return pager.waitFor() == 0 || pager.wasAskedToStop(); // After Ctrl-C, less exits with 2.
        } catch (IOException e) {
            return false;
        }
    }

    private static void write(Process pager, Iterable<String> chunks) {
        try (OutputStream to = pager.getOutputStream()) {
            for (String chunk : chunks) {
                to.write(Bytes.fromText(chunk));
            }
        } catch (IOException e) {
            // The user quit the pager before reading all of the text.
        }
    }

    /** Returns the configured pager. Only the REPL defaults to less, because any other caller may be a shell script. */
    private static @Nullable ProcessBuilder selectPager(Console console) {
        String command = console.env().getOrDefault("KVCTL_PAGER", console.env().get("PAGER"));
        if (command != null) {
            return command.isBlank() ? null : Platform.CURRENT.interactiveShell(command);
        }
        Terminal repl = console.terminal();
        return repl == null || repl.getType().startsWith(Terminal.TYPE_DUMB) ? null : new ProcessBuilder("less", "-R");
    }
}
