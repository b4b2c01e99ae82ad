package kvctl.cli;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import kvctl.cli.core.output.Console;

/** Streams in memory, and what came out of them. */
public final class TestConsole {
    public final ByteArrayOutputStream outBytes = new ByteArrayOutputStream();
    public final ByteArrayOutputStream errBytes = new ByteArrayOutputStream();
    public final Map<String, String> env = new HashMap<>(Map.of("KVCTL_TIMEOUT", "30s")); // The machine may be busy.
    public byte[] in = new byte[0];
    public Console.Terminals terminals = Console.Terminals.NONE;

    /** Runs a command line as {@code main} does; the streams begin empty. */
    public int run(String... args) {
        outBytes.reset();
        errBytes.reset();
        return Main.run(console(), args);
    }

    /** Runs a line once it is connected: for a time in which an answer fails to come, and all else must be done. */
    public int runConnected(String line) {
        return run("-e", "status", "-e", line);
    }

    public Console console() {
        return new Console(new ByteArrayInputStream(in), outBytes, errBytes, terminals, env);
    }

    public void input(String text) {
        in = text.getBytes(StandardCharsets.UTF_8);
    }

    /** As if on a terminal that shows no colours. */
    public void onTerminal() {
        terminals = new Console.Terminals(true, true, true);
        env.put("NO_COLOR", "1");
    }

    public void piped() {
        terminals = Console.Terminals.NONE;
    }

    public String out() {
        return outBytes.toString(StandardCharsets.UTF_8);
    }

    public String err() {
        return errBytes.toString(StandardCharsets.UTF_8);
    }
}
