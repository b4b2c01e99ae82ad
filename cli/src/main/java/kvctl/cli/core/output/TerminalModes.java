package kvctl.cli.core.output;

import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jline.terminal.Size;
import org.jline.terminal.Terminal;
import org.jline.terminal.TerminalBuilder;
import org.jline.utils.InfoCmp;

/**
 * The modes of this process's terminal, kept and given back by the system's own {@code stty}. JLine gives back all but the speed
 * of the line, which is 0 then; from such a terminal ssh to some systems ends at once.
 */
public final class TerminalModes implements AutoCloseable {
    private static final Size USUAL = new Size(80, 24);

    private final String saved = stty("-g");

    /**
     * This process's terminal for JLine; one that can only write line after line if it is no better.
     *
     * @param home a folder of the user's own
     */
    public static Terminal open(Path home) throws IOException {
        Terminal terminal = TerminalBuilder.builder()
                .name("kvctl")
                .system(true)
                .type(type(System.getenv("TERM")))
                .encoding(StandardCharsets.UTF_8)
                .jni(canLoad(home)) // Else it calls stty, which takes longer.
                .ffm(false)
                .jansi(false)
                .jna(false)
                .dumb(true)
                .build();
        Size size = terminal.getSize();
        if (!terminal.getType().startsWith(Terminal.TYPE_DUMB) && (size.getColumns() <= 0 || size.getRows() <= 0)) {
            terminal.setSize(USUAL); // Serial lines and some containers don't know theirs.
        }
        return terminal;
    }

    /** JLine loads native code from a file that it makes, and hardened systems execute none in /tmp. */
    private static boolean canLoad(Path home) {
        for (Path dir : List.of(Path.of(System.getProperty("java.io.tmpdir")), home)) {
            try {
                Path file = Files.createTempFile(dir, "kvctl", "");
                try {
                    if (file.toFile().setExecutable(true) && Files.isExecutable(file)) {
                        System.setProperty("jline.tmpdir", dir.toString());
                        return true;
                    }
                } finally {
                    Files.delete(file);
                }
            } catch (IOException e) {
                // The next one may do.
            }
        }
        return false;
    }

    /** Terminals that this machine has never heard of are new ones, and those do what xterm does. */
    private static String type(String name) {
        if (name == null || name.isEmpty() || name.equals("unknown")) {
            return Terminal.TYPE_DUMB;
        }
        try {
            InfoCmp.getInfoCmp(name);
            return name;
        } catch (IOException e) {
            return "xterm-256color";
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return name;
        }
    }

    private static String stty(String words) {
        try {
            Process process = new ProcessBuilder("stty", words)
                    .redirectInput(Redirect.INHERIT)
                    .redirectError(Redirect.DISCARD)
                    .start();
            String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
            return process.waitFor() == 0 ? said : "";
        } catch (IOException e) {
            return ""; // There is no stty here.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return "";
        }
    }

    /** To be called when JLine has closed its terminal. */
    @Override
    public void close() {
        if (!saved.isEmpty()) {
            stty(saved);
        }
    }
}
