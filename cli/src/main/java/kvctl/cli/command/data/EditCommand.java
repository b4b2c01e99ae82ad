package kvctl.cli.command.data;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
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
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Implements {@code kvctl edit}. Its file is deleted only if the text in it is unchanged or has been stored. */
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
        // The directory also protects the backup files that editors create with default permissions.
        Path dir = KvctlHome.locate(shell.env()).resolve("edits").toAbsolutePath();
        PlatformFiles.createPrivateDirectories(dir);
        Path file =
                PlatformFiles.createPrivateTempFile(dir, "", JsonValues.isDocument(edit.value()) ? ".json" : ".txt");
        Files.write(file, edit.value());
        SignalDispatcher.Registration notice = SignalDispatcher.on(
                SignalDispatcher.Event.ABORT, () -> shell.console().printErr(describeKeptFile(file)));
        try (notice) {
            Result result = editAndStore(edit, file);
            PlatformFiles.tryDelete(file);
            if (result == null) {
                shell.output().printInfo("The text is unchanged, so nothing was written.");
            } else {
                shell.keyReport().printWrite("edit", keyBytes, result);
            }
        }
        return 0;
    }

    /** Returns the result of the write, or null if the text is unchanged. */
    private @Nullable Result editAndStore(ValueEdit edit, Path file) {
        try {
            int exitCode = ExternalEditor.edit(shell, file);
            byte[] text = SmallFiles.read(Files.newInputStream(file), file, Limits.MAX_VALUE_BYTES + "\r\n".length());
            byte[] edited = edit.stripAddedLineBreak(text);
            boolean isChanged = !Arrays.equals(edited, edit.value());
            if (!isChanged) {
                PlatformFiles.tryDelete(file);
            } else if (edited.length < text.length) {
                truncate(file, edited.length); // The suggested put must not store the line break either.
            }
            if (exitCode != 0) {
                throw new UserException(
                        ExitCode.CONFIG,
                        "The editor '" + ExternalEditor.commandOf(shell.env()) + "' exited with code " + exitCode
                                + ", so nothing was changed.",
                        "VISUAL or EDITOR selects the editor, as in EDITOR=nano");
            }
            shell.cancellation().throwIfCancelled();
            return isChanged ? edit.store(edited) : null;
        } catch (IOException | RuntimeException e) {
            UserException error = shell.errorReporter().toUserException(e);
            throw Files.exists(file) ? addRecoveryAdvice(error, edit, file) : error;
        }
    }

    private static void truncate(Path file, long length) throws IOException {
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            channel.truncate(length);
        }
    }

    private static UserException addRecoveryAdvice(UserException error, ValueEdit edit, Path file) {
        Text recovery = edit.suggestRecovery(file.toString());
        // After an interrupt, the hint would recommend a request id, which this command does not accept.
        Text cause = error.code() == ExitCode.INTERRUPTED ? null : error.hintText();
        return new UserException(
                error.code(),
                error.messageText().append(" " + describeKeptFile(file)),
                cause == null ? recovery : cause.append("\n", recovery),
                error.getCause());
    }

    private static String describeKeptFile(Path file) {
        return "Your text is in " + file;
    }
}
