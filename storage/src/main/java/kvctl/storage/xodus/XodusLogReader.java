package kvctl.storage.xodus;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;
import jetbrains.exodus.ExodusException;
import jetbrains.exodus.log.Log;
import org.jspecify.annotations.Nullable;

/**
 * A cursor that reads the Xodus log through a private page cache. Unlike Xodus's own iterators, it does not read the
 * pages that it skips, and it reuses the arrays of evicted pages. It is not thread-safe.
 *
 * <p>The log is a sequence of records. Each has a type, the id of its store, the length of its data, and the data. A
 * record never spans two files, so the end of a file may be padding.
 */
final class XodusLogReader {
    /** The type of a byte of padding, which has no other fields. */
    static final int PADDING_TYPE = 0;

    /** The bit that is inverted in a stored type, and set in the last byte of a variable-length number. */
    static final int HIGH_BIT = 0x80;

    private static final int PAGE_BYTES = CachePageChecksums.CACHE_PAGE_BYTES;

    /** A longer read bypasses the page cache, which needs a system call per page and would lose its other pages. */
    private static final int MAX_CACHED_READ_BYTES = 4 * PAGE_BYTES;

    /** Limits the native buffer that the JDK allocates for a read. */
    private static final int MAX_DIRECT_READ_BYTES = SizeScale.scale(256 << 10);

    /** A reader that visits keys in order returns only to the pages on its current path. */
    private static final int DEFAULT_CACHED_PAGES = 32;

    /** The pages that one system call reads once the reader has moved through consecutive ones. */
    private static final int READ_AHEAD_PAGES = 16;

    private static final long NO_PAGE = -1;

    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private final Log log;
    private final XodusLogFiles files;
    private final @Nullable InnerNodeCache innerNodes;
    private final @Nullable Prefetcher prefetcher;

    /** The size of the largest leaf that this reader adds to the {@link PrefetchCache} whole, or 0 if it adds nothing. */
    private long maxKeptBytes;

    /** A direct-mapped cache of complete pages. Its arrays are allocated on their first use. */
    private final byte[][] pages;

    private final long[] pageAddresses;
    private byte @Nullable [] readAheadBuffer;
    private long waitNs;

    /** The length of the last leaf, which predicts whether the next one continues on a second page. */
    private long lastLeafBytes;

    /**
     * The array that holds the addresses from {@link #windowStart} to {@link #windowEnd}: a page or a cached record.
     */
    private byte[] window = new byte[0];

    private int windowOffset;
    private long windowStart;
    private long windowEnd;
    private long position;
    private long recordEnd;

    XodusLogReader(Log log) {
        this(log, (long) DEFAULT_CACHED_PAGES * PAGE_BYTES, null, null);
    }

    /** Creates a reader that leaves the records that it opens in the {@link PrefetchCache}. */
    static XodusLogReader forPrefetch(Log log, Prefetcher prefetcher, boolean needsValues) {
        XodusLogReader reader = new XodusLogReader(log, (long) DEFAULT_CACHED_PAGES * PAGE_BYTES, null, prefetcher);
        reader.maxKeptBytes = needsValues ? prefetcher.cache().maxRecordBytes() : PrefetchCache.HEAD_BYTES;
        return reader;
    }

    /** Creates a reader that keeps the inner nodes that it opens in the given cache, which no other reader may use. */
    XodusLogReader(Log log, long pageCacheBytes, @Nullable InnerNodeCache innerNodes, @Nullable Prefetcher prefetcher) {
        this.prefetcher = prefetcher;
        this.pages = new byte[(int) (pageCacheBytes / PAGE_BYTES)][];
        this.pageAddresses = new long[pages.length];
        Arrays.fill(pageAddresses, NO_PAGE);
        this.innerNodes = innerNodes;
        this.log = log;
        this.files = (XodusLogFiles) log.getConfig().getReader();
    }

    /** Returns the total time that this reader has spent on reading files. */
    long waitNs() {
        return waitNs;
    }

    long position() {
        return position;
    }

    void seek(long address) {
        position = address;
    }

    /** Reads the header of the record at an address, and returns its type. The cursor is then at the record's data. */
    int openRecord(long address) {
        boolean isUncached = innerNodes == null || !moveWindowToCachedRecord(address);
        boolean isPrefetched = isUncached && moveWindowToPrefetchedRecord(address);
        position = address;
        int type = readByte() ^ HIGH_BIT;
        int dataLength = 0;
        if (type != PADDING_TYPE) {
            readVarLong();
            dataLength = readLength();
        }
        recordEnd = position + dataLength;
        long length = recordEnd - address;
        lastLeafBytes = PatriciaNode.isInnerNodeType(type) ? lastLeafBytes : length;
        boolean isSmallInnerNode = PatriciaNode.isInnerNodeType(type) && length <= InnerNodeCache.MAX_RECORD_BYTES;
        if (innerNodes != null && isUncached && isSmallInnerNode) {
            innerNodes.add(address, copyRecord(address, length));
        } else if (maxKeptBytes > 0 && !isPrefetched) {
            long keptBytes =
                    isSmallInnerNode || length <= maxKeptBytes ? length : Math.min(length, PrefetchCache.HEAD_BYTES);
            byte[] record = copyRecord(address, keptBytes);
            prefetcher.cache().add(address, new PrefetchCache.Entry(record, keptBytes == length));
            setWindow(record, 0, address, record.length);
        }
        return type;
    }

    private byte[] copyRecord(long address, long length) {
        long dataStart = position;
        position = address;
        byte[] record = readBytes((int) length);
        position = dataStart;
        return record;
    }

    /** Returns whether the event loop's reader can read a whole record without the disk. */
    boolean isRecordCached(long address) {
        return moveWindowToCachedRecord(address) || moveWindowToPrefetchedRecord(address);
    }

    /** Moves to a position in a record that was opened earlier. */
    void seekInRecord(long recordAddress, long newPosition) {
        position = newPosition;
        if (!isInWindow()) {
            moveWindowToPrefetchedRecord(recordAddress);
        }
    }

    /** Returns false unless the whole record has been prefetched. */
    private boolean moveWindowToPrefetchedRecord(long address) {
        PrefetchCache.Entry entry =
                prefetcher == null ? null : prefetcher.cache().find(address);
        if (entry != null) {
            setWindow(entry.bytes(), 0, address, entry.bytes().length);
        }
        return entry != null && entry.isComplete();
    }

    private boolean isInWindow() {
        return position >= windowStart && position < windowEnd;
    }

    /** Returns false if the record is not cached. The window is then not in the cache either, which may change. */
    private boolean moveWindowToCachedRecord(long address) {
        boolean isWindowInCache = window == innerNodes.array();
        int offset = innerNodes.find(address);
        if (offset != InnerNodeCache.NOT_FOUND) {
            setWindow(innerNodes.array(), offset, address, innerNodes.lengthAt(offset));
        } else if (isWindowInCache) {
            windowEnd = windowStart;
        }
        return offset != InnerNodeCache.NOT_FOUND;
    }

    private void setWindow(byte[] array, int offset, long address, int length) {
        window = array;
        windowOffset = offset;
        windowStart = address;
        windowEnd = address + length;
    }

    /** Returns the address after the record that was opened last. */
    long recordEnd() {
        return recordEnd;
    }

    /** Reads an unsigned byte. */
    int readByte() {
        int offset = loadWindow();
        position++;
        return window[offset] & 0xff;
    }

    /** Reads a number that is stored in groups of seven bits, least significant first. */
    long readVarLong() {
        long result = 0;
        for (int shift = 0; shift < Long.SIZE; shift += 7) {
            int next = readByte();
            result |= (long) (next & ~HIGH_BIT) << shift;
            if (next >= HIGH_BIT) {
                return result;
            }
        }
        throw newCorruptionError();
    }

    /** Reads a variable-length number that cannot exceed the size of a file. */
    int readLength() {
        long length = readVarLong();
        if (length < 0 || length > XodusLogFiles.FILE_BYTES) {
            throw newCorruptionError();
        }
        return (int) length;
    }

    /** Reads an unsigned big-endian number of one to eight bytes. */
    long readUnsigned(int byteCount) {
        int offset = loadWindow();
        if (position + byteCount <= windowEnd && offset + Long.BYTES <= window.length) {
            position += byteCount;
            return (long) LONG.get(window, offset) >>> (Long.SIZE - Byte.SIZE * byteCount);
        }
        long result = 0;
        for (int i = 0; i < byteCount; i++) {
            result = result << 8 | readByte();
        }
        return result;
    }

    byte[] readBytes(int length) {
        byte[] bytes = new byte[length];
        read(bytes, 0, length);
        return bytes;
    }

    void read(byte[] target, int targetOffset, int length) {
        int copied = 0;
        while (copied < length) {
            int remaining = length - copied;
            int count = length > MAX_CACHED_READ_BYTES && position % PAGE_BYTES == 0 && !isInWindow()
                    ? readPages(position, target, targetOffset + copied, Math.min(remaining, MAX_DIRECT_READ_BYTES))
                    : 0;
            if (count == 0) {
                int offset = loadWindow();
                count = (int) Math.min(remaining, windowEnd - position);
                System.arraycopy(window, offset, target, targetOffset + copied, count);
            }
            copied += count;
            position += count;
        }
    }

    /** Brings the next bytes into the operating system's cache, and leaves the position undefined. */
    void readAndDiscard(int length) {
        for (long end = position + length; position < end; position = windowEnd) {
            loadWindow();
        }
    }

    ExodusException newCorruptionError() {
        return new ExodusException("invalid record near address " + position);
    }

    /** Makes the window contain the current position, and returns the offset of that position in its array. */
    private int loadWindow() {
        if (!isInWindow()) {
            long pageAddress = position & -PAGE_BYTES;
            setWindow(loadPage(pageAddress), 0, pageAddress, PAGE_BYTES);
        }
        return windowOffset + (int) (position - windowStart);
    }

    private byte[] loadPage(long address) {
        if (!hasPage(address)
                && hasPage(address - PAGE_BYTES)
                && hasPage(address - 2L * PAGE_BYTES)
                && hasPage(address - 3L * PAGE_BYTES)) {
            readAhead(address, READ_AHEAD_PAGES);
        } else if (!hasPage(address) && lastLeafBytes < PAGE_BYTES && position + lastLeafBytes > address + PAGE_BYTES) {
            readAhead(address, 2);
        }
        if (!hasPage(address)) {
            if (readPages(address, takeSlot(address), 0, PAGE_BYTES) == 0) {
                return log.getCachedPage(address); // Xodus holds the incomplete last page.
            }
            pageAddresses[slotOf(address)] = address;
        }
        return pages[slotOf(address)];
    }

    private void readAhead(long address, int pageCount) {
        if (readAheadBuffer == null) {
            readAheadBuffer = new byte[READ_AHEAD_PAGES * PAGE_BYTES];
        }
        int count = readPages(address, readAheadBuffer, 0, pageCount * PAGE_BYTES);
        for (int offset = 0; offset < count; offset += PAGE_BYTES) {
            System.arraycopy(readAheadBuffer, offset, takeSlot(address + offset), 0, PAGE_BYTES);
            pageAddresses[slotOf(address + offset)] = address + offset;
        }
    }

    private int slotOf(long address) {
        return (int) (address / PAGE_BYTES & Integer.MAX_VALUE) % pages.length;
    }

    private boolean hasPage(long address) {
        return address >= 0 && pageAddresses[slotOf(address)] == address;
    }

    /** Evicts the page whose slot an address needs, and returns the slot's array. */
    private byte[] takeSlot(long address) {
        int slot = slotOf(address);
        pageAddresses[slot] = NO_PAGE;
        if (pages[slot] == null) {
            pages[slot] = new byte[PAGE_BYTES];
        }
        return pages[slot];
    }

    private int readPages(long address, byte[] target, int offset, int maxBytes) {
        long startNs = System.nanoTime();
        int count = files.readCachePages(address, target, offset, maxBytes);
        long elapsedNs = System.nanoTime() - startNs;
        waitNs += elapsedNs;
        if (prefetcher != null && count > 0) {
            prefetcher.latency().record(elapsedNs, count);
        }
        return count;
    }
}
