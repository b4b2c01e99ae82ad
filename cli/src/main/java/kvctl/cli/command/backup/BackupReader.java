package kvctl.cli.command.backup;

import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import kvctl.protocol.BytesReader;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/** Reads a backup file block by block, and verifies the checksum of each block before decoding it. */
final class BackupReader implements Closeable {
    private static final int BUFFER_BYTES = 1 << 16;

    private final InputStream in;
    private final String name;
    private long number;
    private long at;
    private boolean ended;

    /**
     * Creates a reader and checks that the stream starts with the magic line of a backup file.
     *
     * @param fileName the name to use in error messages
     */
    BackupReader(InputStream in, String name) throws IOException {
        this.in = new BufferedInputStream(in, BUFFER_BYTES);
        this.name = name;
        byte[] magic = this.in.readNBytes(BackupBlock.MAGIC.length);
        if (!Arrays.equals(magic, BackupBlock.MAGIC)) {
            throw unusable(name + " is not a backup made by kvctl, or its first line is damaged");
        }
        at = magic.length;
    }

    /** Returns the number of bytes read so far. */
    long bytes() {
        return at;
    }

    /** Returns the number of blocks read so far. */
    long parts() {
        return number;
    }

    /**
     * Returns the next block, or null after the end marker.
     *
     * @throws UserException if the file is corrupt or truncated; the message gives the block and the byte offset
     */
    BackupBlock next() throws IOException {
        if (ended) {
            if (in.read() >= 0) {
                throw unusable(name + " has extra data after its end, at byte " + at);
            }
            return null;
        }
        byte[] header = in.readNBytes(BackupBlock.HEADER_BYTES);
        if (header.length < BackupBlock.HEADER_BYTES) {
            throw cutOff();
        }
        try {
            BytesReader numbers = new BytesReader(header);
            int length = numbers.u32();
            int crc = numbers.u32();
            if (length < 1 || length > Limits.MAX_FRAME_BYTES) {
                throw damaged();
            }
            byte[] body = in.readNBytes(length);
            if (body.length < length) {
                throw cutOff();
            }
            if (BackupBlock.crc(number, body, 0, length) != crc) {
                throw damaged();
            }
            BackupBlock part = BackupBlock.read(body);
            number++;
            at += BackupBlock.HEADER_BYTES + length;
            ended = part instanceof BackupBlock.End;
            return part;
        } catch (ProtocolException e) {
            throw unusable(name + " was written by a release that this one can't read: " + e.getMessage());
        }
    }

    private UserException damaged() {
        return unusable(name + " is damaged in part " + number + ", which begins at byte " + at);
    }

    private UserException cutOff() {
        return unusable(name + " ends too early, in part " + number + " at byte " + at
                + ": the file was cut off or is damaged there");
    }

    private static UserException unusable(String what) {
        return new UserException(ExitCode.CONFIG, what + ". Nothing was restored.", null);
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
