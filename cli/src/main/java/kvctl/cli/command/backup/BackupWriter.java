package kvctl.cli.command.backup;

import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import kvctl.cli.core.output.WholeFile;

/** Writes a backup: onto a stream, or into a file that gets its name when it is whole. */
final class BackupWriter implements Closeable {
    private final OutputStream out;

    /** Null: the stream stays open. */
    private final WholeFile file;

    private long number;
    private long bytes;

    /** Onto a stream, which stays open. */
    BackupWriter(OutputStream out) throws IOException {
        this(out, null);
    }

    private BackupWriter(OutputStream out, WholeFile file) throws IOException {
        this.out = out;
        this.file = file;
        out.write(Part.MAGIC);
        bytes = Part.MAGIC.length;
    }

    static BackupWriter to(Path file) throws IOException {
        WholeFile whole = WholeFile.to(file);
        return new BackupWriter(whole, whole);
    }

    /** Bytes written so far. */
    long bytes() {
        return bytes;
    }

    void write(Part part) throws IOException {
        byte[] next = part.toBytes(number++);
        out.write(next);
        bytes += next.length;
    }

    /** Writes the end. */
    void end() throws IOException {
        write(new Part.End());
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
