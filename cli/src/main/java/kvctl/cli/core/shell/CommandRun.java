package kvctl.cli.core.shell;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.syntax.PastePrefix;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.text.UserException;

/** Executes a tokenized command line. */
public final class CommandRun {
    private CommandRun() {}

    /**
     * Executes the command line and returns its exit code. If the line contains {@code \|}, the output is piped to the
     * system shell command that follows.
     */
    public static int run(Shell shell, Runner commands, Tokenizer.Line line) {
        String[] all = line.words();
        String[] words = own(all);
        for (int i = 2; words != all && i < all.length; i++) {
            if (all[i].equals("kvctl") && all[i - 1].endsWith(";") && isBare(line, i - 1)) {
                int first = run(shell, commands, part(line, 0, i, null));
                int rest = run(shell, commands, part(line, i, all.length, line.pipe()));
                return first == 0 ? rest : first;
            }
        }
        return line.pipe() == null ? commands.run(words) : runPiped(shell, commands, words, line.pipe());
    }

    private static boolean isBare(Tokenizer.Line line, int token) {
        return line.tokens().get(token).quote() == 0;
    }

    /** Returns a range of the line's tokens as a separate line, without the semicolon that ends the range. */
    private static Tokenizer.Line part(Tokenizer.Line line, int from, int to, String pipe) {
        List<Tokenizer.Token> tokens = new ArrayList<>(line.tokens().subList(from, to));
        Tokenizer.Token last = tokens.get(tokens.size() - 1);
        if (to < line.tokens().size()) {
            tokens.remove(last);
            String text = last.text().substring(0, last.text().length() - 1);
            if (!text.isEmpty()) {
                tokens.add(new Tokenizer.Token(text, last.start(), last.end() - 1, last.quote()));
            }
        }
        return new Tokenizer.Line(line.state(), tokens, null, -1, -1, pipe);
    }

    /** Removes the prompt and the leading {@code kvctl} from the arguments of a pasted command. */
    public static String[] own(String[] words) {
        int before = PastePrefix.before(words);
        return before > 0 ? Arrays.copyOfRange(words, before, words.length) : words;
    }

    private static int runPiped(Shell shell, Runner commands, String[] words, String pipe) {
        Console console = shell.console();
        console.flush();
        Process process;
        try {
            ProcessBuilder builder = new ProcessBuilder("sh", "-c", pipe);
            if (console.mayFork()) {
                builder.redirectOutput(ProcessBuilder.Redirect.INHERIT).redirectError(ProcessBuilder.Redirect.INHERIT);
            } else {
                builder.redirectErrorStream(true);
            }
            process = builder.start();
        } catch (IOException e) {
            return shell.errors().report(UserException.usage("Cannot run sh: " + e.getMessage() + ".", null));
        }
        Thread pump = console.mayFork() ? null : pump(process.getInputStream(), console);
        Console.Target before =
                console.redirect(new Console.Target(new Console.Pipe(process.getOutputStream()), false));
        int code;
        try {
            code = commands.run(words);
            console.flush();
        } catch (Console.Closed e) {
            // A broken pipe is not an error: the shell command has stopped reading because it has enough input.
            code = 0;
        } finally {
            shell.outputClosed(false);
            close(process.getOutputStream());
            console.restore(before);
        }
        try {
            process.waitFor();
            if (pump != null) {
                pump.join();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        // Only scripts use the pipe's exit code. In the REPL, a grep without matches is not a failure.
        boolean inScript = shell.position() != null;
        int ended = code == 0 && inScript && !process.isAlive() ? process.exitValue() : 0;
        if (ended != 0) {
            shell.note(shell.position() + ": '" + pipe.strip() + "' ended with exit code " + ended + ".");
        }
        return code == 0 ? ended : code;
    }

    private static Thread pump(InputStream from, Console to) {
        OutputStream target = to.target().stream();
        Thread pump = new Thread(
                () -> {
                    try {
                        from.transferTo(target);
                    } catch (IOException e) {
                        // One end of the pipe was closed.
                    }
                },
                "kvctl-pipe");
        pump.setDaemon(true);
        pump.start();
        return pump;
    }

    private static void close(OutputStream stream) {
        try {
            stream.close();
        } catch (IOException e) {
            // The process has already closed the pipe.
        }
    }
}
