package kvctl.storage.xodus;

import java.util.Arrays;
import jetbrains.exodus.log.CompressedUnsignedLongByteIterable;
import jetbrains.exodus.log.Log;
import jetbrains.exodus.log.TooBigLoggableException;

/**
 * Appends records to the Xodus log through a small buffer, so that even the largest record needs no copy in memory
 * (HAZARDS D21). {@link XodusLogReader} describes the format. Only the holder of the exclusive write transaction may
 * use this class, and it must call {@link #publish} before Xodus writes.
 */
final class XodusLogAppender {
    private static final int PAGE_BYTES = CachePageChecksums.CACHE_PAGE_BYTES;

    private static final byte PADDING = (byte) (XodusLogReader.PADDING_TYPE ^ XodusLogReader.HIGH_BIT);

    private final Log log;
    private final XodusLogFiles files;

    /** The bytes that follow the end of the log. They never span two files. */
    private final byte[] buffer = new byte[SizeScale.scale(96 << 10)];

    private int bufferedBytes;
    private boolean isWriting;

    XodusLogAppender(Log log) {
        this.log = log;
        this.files = (XodusLogFiles) log.getConfig().getWriter();
    }

    /** Returns the size of a record, including its header. */
    static int recordBytes(int structureId, int dataBytes) {
        return 1 + varLongBytes(structureId) + varLongBytes(dataBytes) + dataBytes;
    }

    static int varLongBytes(long number) {
        return CompressedUnsignedLongByteIterable.getCompressedSize(number);
    }

    /** Pads the current file if a record of the given size does not fit in it, and returns the record's address. */
    long reserve(int recordBytes) {
        if (recordBytes > XodusLogFiles.FILE_BYTES) {
            throw new TooBigLoggableException();
        }
        if (!isWriting) {
            log.beginWrite();
            isWriting = true;
        }
        int remaining = (int) (XodusLogFiles.FILE_BYTES - endAddress() % XodusLogFiles.FILE_BYTES);
        for (int padding = recordBytes > remaining ? remaining : 0; padding > 0; ) {
            int count = Math.min(padding, makeSpace());
            Arrays.fill(buffer, bufferedBytes, bufferedBytes + count, PADDING);
            bufferedBytes += count;
            padding -= count;
        }
        if (endAddress() % XodusLogFiles.FILE_BYTES == 0) {
            drainBuffer();
        }
        return endAddress();
    }

    private long endAddress() {
        return log.getWrittenHighAddress() + bufferedBytes;
    }

    /** Writes the header of a record for which space has been reserved. */
    void beginRecord(int type, int structureId, int dataBytes) {
        writeByte(type ^ XodusLogReader.HIGH_BIT);
        writeVarLong(structureId);
        writeVarLong(dataBytes);
    }

    void writeByte(int value) {
        makeSpace();
        buffer[bufferedBytes++] = (byte) value;
    }

    void writeVarLong(long number) {
        long rest = number;
        for (; rest >= XodusLogReader.HIGH_BIT; rest >>= 7) {
            writeByte((int) rest & (XodusLogReader.HIGH_BIT - 1));
        }
        writeByte((int) rest | XodusLogReader.HIGH_BIT);
    }

    void writeUnsigned(long number, int byteCount) {
        for (int shift = 8 * (byteCount - 1); shift >= 0; shift -= 8) {
            writeByte((int) (number >> shift));
        }
    }

    void write(byte[] bytes) {
        int copied = 0;
        while (copied < bytes.length) {
            int count = Math.min(bytes.length - copied, makeSpace());
            System.arraycopy(bytes, copied, buffer, bufferedBytes, count);
            bufferedBytes += count;
            copied += count;
        }
    }

    /** Copies bytes from the reader's position. */
    void copy(XodusLogReader source, int length) {
        int copied = 0;
        while (copied < length) {
            int count = Math.min(length - copied, makeSpace());
            source.read(buffer, bufferedBytes, count);
            bufferedBytes += count;
            copied += count;
        }
    }

    /** Makes the appended records readable. They are not part of the database until a commit refers to them. */
    void publish() {
        if (isWriting) {
            drainBuffer();
            log.flush(false);
            log.endWrite();
            isWriting = false;
        }
    }

    /** Drains the buffer if it is full, and returns its free space. */
    private int makeSpace() {
        if (bufferedBytes == buffer.length) {
            drainBuffer();
        }
        return buffer.length - bufferedBytes;
    }

    /**
     * Writes the buffer. Xodus would allocate two arrays and make one system call for each page, so it receives only
     * the first and the last page, which lets it open and close the file. The pages between them go directly to the
     * file.
     */
    private void drainBuffer() {
        long start = log.getWrittenHighAddress();
        if (start % XodusLogFiles.FILE_BYTES + bufferedBytes > XodusLogFiles.FILE_BYTES) {
            throw new IllegalStateException("a record is longer than its reserved space");
        }
        int headBytes = PAGE_BYTES - (int) (start % PAGE_BYTES);
        int middleBytes = (bufferedBytes - headBytes - 1) / PAGE_BYTES * PAGE_BYTES;
        if (middleBytes > 0) {
            log.writeContinuously(buffer, headBytes);
            log.flush(false);
            files.write(buffer, headBytes, middleBytes);
            log.ensureWriter().setHighAddress(start + headBytes + middleBytes);
            bufferedBytes -= headBytes + middleBytes;
            System.arraycopy(buffer, headBytes + middleBytes, buffer, 0, bufferedBytes);
        }
        if (bufferedBytes > 0) {
            log.writeContinuously(buffer, bufferedBytes);
        }
        bufferedBytes = 0;
    }
}
