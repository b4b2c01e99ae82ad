package kvctl.cli.command.data;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.Callable;
import kvctl.cli.core.shell.ExternalEditor;
import kvctl.cli.core.shell.Shell;
import kvctl.client.Result;
import kvctl.cluster.local.KvctlHome;
import kvctl.ops.SignalDispatcher;
import kvctl.ops.data.ValueEdit;
import kvctl.ops.output.JsonValues;
import kvctl.ops.output.KeyTextCodec;
import kvctl.platform.PlatformFiles;
import kvctl.protocol.Limits;
import kvctl.protocol.SmallFiles;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Implements {@code kvctl edit}. Its file remains after an error if the user may have typed something. */
@Command(
        header = "Change a key's value in your text editor.",
        description = "%nIt opens the value in $VISUAL or $EDITOR, and stores it when the editor exits. The key keeps"
                + " its TTL, and no final newline is added. If another client has written the key in the meantime,"
                + " nothing changes and the exit code is 7. Text that was not stored stays in a file, which the error"
                + " names. An editor that opens a window must wait for it, as code --wait does.",
        footer = {"  Change a field of a JSON value:", "    kvctl edit user:1"})
public final class EditCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(paramLabel = "KEY", description = "The key, whose value must be text.")
    private String key;

    public EditCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        byte[] keyBytes = KeyTextCodec.parse(key);
        if (!shell.console().isInteractive() || !shell.console().isStdoutTty()) {
            throw UserException.usage(
                    "'edit' needs a terminal for the editor.",
                    Text.of("a script can store a file: ", Suggestion.ofOperand("put", key, "--from-file", "FILE")));
        }
        ValueEdit edit = new ValueEdit(shell.keys(), shell.missingKeys(), keyBytes);
        Path dir = KvctlHome.locate(shell.env()).resolve("edits");
        PlatformFiles.createPrivateDirectories(dir);
        String name = JsonValues.isDocument(edit.value()) ? "value.json" : "value.txt";
        ExternalEditor editor = new ExternalEditor(shell, dir, name, edit.value());
        SignalDispatcher.Registration notice = SignalDispatcher.on(
                SignalDispatcher.Event.ABORT,
                () -> shell.console().printErr(editor.describeKeptFile().strip()));
        try (notice) {
            editAndStore(keyBytes, edit, editor);
        } catch (IOException | RuntimeException e) {
            UserException error = shell.errorReporter().toUserException(e);
            throw editor.describeKeptFile().isEmpty() ? error : addRecoveryAdvice(error, edit, editor);
        }
        return 0;
    }

    private void editAndStore(byte[] keyBytes, ValueEdit edit, ExternalEditor editor) throws IOException {
        boolean isSaved;
        byte[] edited = edit.value();
        try {
            isSaved = editor.run();
        } finally {
            if (Files.exists(editor.file())) {
                edited = readAndNormalize(edit, editor.file());
            }
        }
        if (!Arrays.equals(edited, edit.value())) {
            Result result = edit.store(edited);
            editor.delete();
            shell.keyReport().printWrite("edit", keyBytes, result);
            return;
        } else if (!isSaved) {
            editor.requireEditorHasWaited();
        }
        editor.delete();
        String advice = isSaved ? "" : "\nhint: " + ExternalEditor.WAIT_HINT;
        shell.output().printInfo("The text is unchanged, so nothing was written." + advice);
    }

    /** Also removes the editor's additions from the file, because the suggested put must not store them either. */
    private static byte[] readAndNormalize(ValueEdit edit, Path file) throws IOException {
        byte[] text =
                SmallFiles.read(Files.newInputStream(file), file, Limits.MAX_VALUE_BYTES + ValueEdit.MAX_ADDED_BYTES);
        byte[] edited = edit.stripAdditions(text);
        if (edited.length < text.length) {
            Files.write(file, edited);
        }
        return edited;
    }

    private static UserException addRecoveryAdvice(UserException error, ValueEdit edit, ExternalEditor editor) {
        Text recovery = edit.suggestRecovery(editor.file().toString());
        // After an interrupt, the hint would recommend a request id, which this command does not accept.
        Text cause = error.code() == ExitCode.INTERRUPTED ? null : error.hintText();
        return new UserException(
                error.code(),
                error.messageText().append(editor.describeKeptFile()),
                cause == null ? recovery : cause.append("\n", recovery),
                error.getCause());
    }
}
