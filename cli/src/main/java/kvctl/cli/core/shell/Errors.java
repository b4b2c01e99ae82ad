package kvctl.cli.core.shell;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Instant;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Json;
import kvctl.cli.core.output.LargeText;
import kvctl.client.KvException;
import kvctl.cluster.local.Home;
import kvctl.protocol.Build;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.FileError;
import kvctl.text.UserException;

/** Turns what went wrong into one line, a hint and an exit code: the contract of the README's "Errors". */
public final class Errors {
    private final Shell shell;
    private UserException last;
    private boolean muted;

    Errors(Shell shell) {
        this.shell = shell;
    }

    /** The error of the command that ran last; null if it had none. {@code expect-error} looks at it. */
    public UserException takeLast() {
        UserException taken = last;
        last = null;
        return taken;
    }

    /** While on, errors are kept for {@link #takeLast} and not printed. */
    public void mute(boolean on) {
        muted = on;
    }

    /** Prints the error and returns its exit code. */
    public int report(Throwable error) {
        if (error instanceof Console.Closed) {
            shell.outputClosed(true); // Said as a value, because picocli would swallow an exception here.
            return ExitCode.OK.code();
        }
        UserException known = known(error);
        last = known;
        if (muted) {
            return known.code().code();
        }
        if (shell.settings().format().isJson()) {
            shell.console().note(json(known));
        } else {
            print(known);
        }
        if (shell.settings().debug()) {
            shell.console().note(trace(error).stripTrailing());
        }
        return known.code().code();
    }

    /** The error in our words. */
    public UserException known(Throwable error) {
        if (error instanceof UserException cli) {
            return cli;
        }
        if (error instanceof Shell.Cancelled || error instanceof InterruptedException) { // By the second Ctrl-C.
            return new UserException(ExitCode.INTERRUPTED, "Cancelled.", null);
        }
        if (error instanceof InvalidPathException path) {
            return noPath(path);
        }
        if (error instanceof KvException kv) {
            return new UserException(
                    ExitCode.of(kv.code().exitCode()),
                    kv.getMessage(),
                    kv.hint().orElse(null),
                    kv);
        }
        IOException disk = error instanceof UncheckedIOException unchecked
                ? unchecked.getCause()
                : error instanceof IOException io ? io : null;
        return disk == null ? bug(error) : disk(disk);
    }

    /** A word, a variable or the working folder that can't be the name of a file. */
    private UserException noPath(InvalidPathException error) {
        if (System.getProperty("sun.jnu.encoding", "UTF-8").equalsIgnoreCase("UTF-8")) {
            return new UserException(
                    ExitCode.USAGE,
                    "'" + error.getInput() + "' can't be the name of a file: " + error.getReason() + ".",
                    null,
                    error);
        }
        return new UserException(
                ExitCode.CONFIG,
                "Java can't name the file '" + error.getInput() + "' in this locale: " + setLocale() + ".",
                null,
                error);
    }

    private String setLocale() {
        String variable = "LANG";
        for (String stronger : new String[] {"LC_CTYPE", "LC_ALL"}) {
            variable = shell.console().env().getOrDefault(stronger, "").isEmpty() ? variable : stronger;
        }
        return "set " + variable + "=C.UTF-8";
    }

    /** Where Java has lost the name of the working folder, it finds no file in it. */
    private String hint(UserException error) {
        boolean isToldAlready = error.getCause() instanceof InvalidPathException;
        boolean isLost = !isToldAlready && System.getProperty("user.dir", "").indexOf('\ufffd') >= 0;
        return error.hint() == null && isLost
                ? "Java can't name the working folder in this locale: " + setLocale()
                : error.hint();
    }

    /** Of nodes a KvException would tell; so it is a file, and in the user's hand. */
    private UserException disk(IOException error) {
        String hint = Home.hint(Home.of(shell.console().env()), error);
        return new UserException(ExitCode.CONFIG, FileError.sentence(error), hint, error);
    }

    private void print(UserException error) {
        Console console = shell.console();
        String where = shell.position() == null ? "" : shell.position() + ": ";
        console.note(where + console.paintErr(Color.RED, safe(error.getMessage())));
        String hint = hint(error);
        if (hint != null) {
            console.note(console.paintErr(Color.DIM, "hint: ") + safe(hint).replace("\n", "\n      "));
        }
    }

    /** Words of the user are in it, and a terminal would obey their control characters. */
    private static String safe(String text) {
        return Bytes.shown(Bytes.of(LargeText.abbreviate(text)), true);
    }

    /** Also where only the answer could not be written, or nobody waited for it. */
    private static boolean mayBeApplied(ExitCode code) {
        return switch (code) {
            case UNKNOWN_OUTCOME, OUTPUT, INTERNAL, INTERRUPTED, TERMINATED -> true;
            default -> false;
        };
    }

    private String json(UserException error) {
        Json json = new Json();
        json.open('{').name("schema").text("kvctl/error/1");
        json.name("code")
                .text(error.code().name())
                .name("exit_code")
                .number(error.code().code());
        json.name("message").text(LargeText.abbreviate(error.getMessage()));
        if (error.hint() != null) {
            json.name("hint").text(LargeText.abbreviate(error.hint()));
        }
        if (shell.position() != null) {
            json.name("at").text(shell.position().toString());
        }
        json.name("retryable").bool(error.code().retryable());
        json.name("outcome").text(mayBeApplied(error.code()) || error.isPartlyDone() ? "unknown" : "not_applied");
        return json.close('}').toString();
    }

    /** What nobody expected becomes a report file, because a stack trace on the screen helps nobody who uses kvctl. */
    private UserException bug(Throwable error) {
        String what = error.toString().lines().findFirst().orElse("");
        String hint = shell.settings().debug() ? null : "run it again with --debug to see where";
        try {
            Path dir = Home.of(shell.console().env()).resolve("reports");
            Home.createPrivate(dir);
            Path file = Files.createTempFile(dir, "kvctl-", ".txt");
            Files.writeString(
                    file,
                    "kvctl " + Build.THIS.name() + " on Java " + System.getProperty("java.version") + ", "
                            + System.getProperty("os.name") + "\n" + Instant.now() + "\n\n" + trace(error));
            return new UserException(ExitCode.INTERNAL, "Internal error: " + what + ". Report: " + file, hint, error);
        } catch (IOException | RuntimeException e) {
            return new UserException(ExitCode.INTERNAL, "Internal error: " + what + ".", hint, error);
        }
    }

    static String trace(Throwable error) {
        StringWriter text = new StringWriter();
        error.printStackTrace(new PrintWriter(text));
        return text.toString();
    }
}
