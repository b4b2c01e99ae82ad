package kvctl.cli.command.backup;

import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import kvctl.cli.core.output.AtomicOutputStream;

/** Writes a backup: onto a stream, or into a file that gets its name when it is whole. */
final class BackupWriter implements Closeable {
    private final OutputStream out;

    /** Null: the stream stays open. */
    private final AtomicOutputStream file;

    private long number;
    private long bytes;

    /** Onto a stream, which stays open. */
    BackupWriter(OutputStream out) throws IOException {
        this(out, null);
    }

    private BackupWriter(OutputStream out, AtomicOutputStream file) throws IOException {
        this.out = out;
        this.file = file;
        out.write(BackupBlock.MAGIC);
        bytes = BackupBlock.MAGIC.length;
    }

    static BackupWriter to(Path file) throws IOException {
        AtomicOutputStream whole = AtomicOutputStream.to(file);
        return new BackupWriter(whole, whole);
    }

    /** Bytes written so far. */
    long bytes() {
        return bytes;
    }

    void write(BackupBlock part) throws IOException {
        byte[] next = part.toBytes(number++);
        out.write(next);
        bytes += next.length;
    }

    /** Writes the end. */
    void end() throws IOException {
        write(new BackupBlock.End());
        out.flush();
        if (file != null) {
            file.end();
        }
    }

    /** Deletes a file that has no end. */
    @Override
    public void close() throws IOException {
        if (file != null) {
            file.close();
        }
    }
}
