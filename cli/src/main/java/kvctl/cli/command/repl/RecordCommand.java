package kvctl.cli.command.repl;

import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.core.shell.Shell;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/**
 * The {@code record} command, which starts or stops recording the REPL session as a script, or shows the state of the
 * recording.
 */
@Command(
        name = "record",
        header = "Write what you type at the prompt into a script that runs again.",
        description =
                "%nA command that fails is recorded with its error, and must fail so again. Where you waited, the script "
                        + "waits. Left out are mistyped lines, lines that begin with a space, and what only shows something to you: "
                        + "help, ui, top, lesson. The end of the prompt ends the recording, too.",
        footer = {
            "  Record what you type into session.kv, or the next free name:",
            "    record on",
            "  Record it into a file of your choice:",
            "    record on crash.kv",
            "  Show whether and where it is recorded, and end it:",
            "    record",
            "    record off",
            "  Run it again, in a shell:",
            "    kvctl -f crash.kv"
        })
public final class RecordCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(
            index = "0",
            arity = "0..1",
            paramLabel = "on|off",
            completionCandidates = OnOffCandidates.class,
            description = "Without a word it says whether recording is on.")
    private String action;

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "FILE",
            description = "A new file; else session.kv, or the next free name.")
    private String file;

    /** The tab completion candidates for the {@code on|off} argument. */
    static final class OnOffCandidates implements Iterable<String> {
        @Override
        public java.util.Iterator<String> iterator() {
            return List.of("on", "off").iterator();
        }
    }

    public RecordCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        if (!shell.isRepl()) {
            throw UserException.usage(
                    "'record' works at the prompt, where it writes down what you type.",
                    "open the prompt with kvctl, and type there: record on");
        }
        SessionRecorder recorder = shell.replListener() instanceof SessionRecorder running ? running : null;
        if (action == null) {
            shell.console().println(recorder == null ? "off" : "on: " + recorder.describeProgress());
        } else if (action.equals("on")) {
            if (recorder != null) {
                throw new UserException(
                        ExitCode.CONFLICT,
                        "Recording is on already: " + recorder.describeProgress() + ".",
                        "record off");
            }
            SessionRecorder newRecorder = new SessionRecorder(shell, file);
            shell.setReplListener(newRecorder);
            shell.printInfo("recording to " + newRecorder.file() + "; record off ends it");
        } else if (action.equals("off") && file == null) {
            if (recorder == null) {
                shell.printInfo("Recording is off.");
            } else {
                recorder.onReplExit();
            }
        } else {
            throw UserException.usage("'record' takes on or off.", "record on [FILE]; record off");
        }
        return 0;
    }
}
