package kvctl.storage.xodus;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import kvctl.platform.PlatformFiles;
import kvctl.storage.common.StorageException;

/**
 * Reads the files of the Xodus log, and verifies every full page against its checksum (HAZARDS D5). The location of a
 * corrupt page is stored, so that the node does not serve again until the page is intact. This class is thread-safe.
 */
final class VerifiedLogReader {
    private static final int PAGE_BYTES = ChecksumTrailer.PAGE_BYTES;
    private static final int CACHE_PAGE_BYTES = CachePageChecksums.CACHE_PAGE_BYTES;

    /** The name of the marker file that records the location of a corrupt page. */
    private static final String CORRUPTION_MARKER_FILE = "damaged";

    private final Path dir;
    private final CachePageChecksums cachePages;
    private final LongSupplier logEnd;
    private final Consumer<StorageException> onCorruption;
    private final ReadChannelCache readers = new ReadChannelCache(this::logFilePath);
    private final Map<Long, ChecksumTrailer> trailers = new ConcurrentHashMap<>();
    private String nodeName = "NODE";

    /**
     * Creates a reader for the files in a directory.
     *
     * @param cachePages the checksums of small pages, which the writer also records
     * @param logEnd supplies the address after the last byte of the log
     * @param onCorruption receives the error before it is thrown
     */
    VerifiedLogReader(
            Path dir, CachePageChecksums cachePages, LongSupplier logEnd, Consumer<StorageException> onCorruption) {
        this.dir = dir;
        this.cachePages = cachePages;
        this.logEnd = logEnd;
        this.onCorruption = onCorruption;
    }

    /** Reads {@code count} bytes of the file that starts at {@code address}, all of which must be part of the log. */
    int read(long address, long position, byte[] output, int offset, int count) {
        int bytesRead = readFully(address, output, position, offset, count);
        if (bytesRead < count) {
            throw failOnCorruption(logFilePath(address) + " is truncated near byte " + (position + bytesRead));
        }
        if (position % CACHE_PAGE_BYTES == 0) {
            for (int start = 0; start + CACHE_PAGE_BYTES <= bytesRead; start += CACHE_PAGE_BYTES) {
                verifyCachePage(address, output, offset + start, position + start);
            }
        }
        return bytesRead;
    }

    void closeFile(long address) {
        readers.close(address);
    }

    void closeAllFiles() {
        readers.closeAll();
    }

    void setTrailer(long address, ChecksumTrailer trailer) {
        trailers.put(address, trailer);
    }

    void forgetTrailer(long address) {
        trailers.remove(address);
    }

    private Path logFilePath(long address) {
        return XodusLogFiles.pathOf(dir, address);
    }

    ChecksumTrailer checksumTrailerOf(long address) {
        return trailers.computeIfAbsent(address, a -> {
            try {
                List<ChecksumTrailer> readable =
                        Files.exists(logFilePath(a)) ? ChecksumTrailer.read(logFilePath(a), a) : List.of();
                return readable.isEmpty() ? new ChecksumTrailer(a) : readable.get(0);
            } catch (IOException e) {
                throw new UncheckedIOException(e.getMessage(), e);
            }
        });
    }

    /** Reads until {@code count} bytes or the end of the file. */
    private int readFully(long address, byte[] output, long position, int offset, int count) {
        try {
            return readers.read(address, position, output, offset, count);
        } catch (IOException e) {
            if (Files.notExists(logFilePath(address))) {
                throw failOnCorruption(logFilePath(address) + " is missing");
            }
            throw new UncheckedIOException("read in " + dir + ": " + e.getMessage(), e);
        }
    }

    /**
     * Verifies a cache page that has just been read into {@code output}. If its own checksum is not known, the
     * enclosing page is read and verified against the trailer, and supplies the content.
     */
    private void verifyCachePage(long address, byte[] output, int offset, long position) {
        CachePageChecksums.Verdict verdict = cachePages.verify(address, position, output, offset);
        if (verdict == CachePageChecksums.Verdict.INTACT) {
            return;
        }
        long pageStart = position - position % PAGE_BYTES;
        if (address + pageStart + PAGE_BYTES > logEnd.getAsLong()) {
            // The last page of the log is incomplete. Its checksums were recorded when it was written or
            // recovered.
            if (verdict == CachePageChecksums.Verdict.CORRUPT) {
                throw failOnCorruption(logFilePath(address) + " is corrupt near byte " + position);
            }
            return;
        }
        byte[] page = new byte[PAGE_BYTES];
        if (verdict == CachePageChecksums.Verdict.CORRUPT || !readAndVerifyPage(address, pageStart, page)) {
            throw failOnCorruptPage(address, pageStart);
        }
        cachePages.recordVerified(address, pageStart, page);
        System.arraycopy(page, (int) (position - pageStart), output, offset, CACHE_PAGE_BYTES);
    }

    /** Reads a page into {@code page}, and returns whether it is complete and matches the file's trailer. */
    private boolean readAndVerifyPage(long address, long position, byte[] page) {
        return readFully(address, page, position, 0, PAGE_BYTES) == PAGE_BYTES
                && checksumTrailerOf(address).pageChecksumMatches((int) (position / PAGE_BYTES), page, 0);
    }

    void setNodeName(String name) {
        nodeName = name;
    }

    private StorageException failOnCorruptPage(long address, long position) {
        try {
            Files.writeString(dir.resolve(CORRUPTION_MARKER_FILE), address + " " + position);
        } catch (IOException e) {
            // If the corruption marker file cannot be written, the corruption is detected again when the page is next
            // read.
        }
        return failOnCorruption(logFilePath(address) + " is corrupt near byte " + position);
    }

    /** Records corruption as a fatal failure for all threads, and returns the exception to throw. */
    StorageException failOnCorruption(String description) {
        StorageException error = new StorageException(description + StorageException.repairHint(nodeName, dir));
        onCorruption.accept(error);
        return error;
    }

    /**
     * Rechecks the page named in the corruption marker file, if there is one. A node that stopped on a corrupt page
     * must not serve again until that page reads correctly.
     */
    void recheckCorruptPage() throws IOException {
        Path marker = dir.resolve(CORRUPTION_MARKER_FILE);
        if (!Files.exists(marker)) {
            return;
        }
        String[] fields = Files.readString(marker, StandardCharsets.ISO_8859_1).split(" ");
        if (fields.length == 2 && fields[0].matches("[0-9]{1,18}") && fields[1].matches("[0-9]{1,9}")) {
            long address = Long.parseLong(fields[0]);
            long position = Long.parseLong(fields[1]);
            if (Files.exists(logFilePath(address)) && !readAndVerifyPage(address, position, new byte[PAGE_BYTES])) {
                closeAllFiles();
                throw failOnCorruptPage(address, position);
            }
        }
        PlatformFiles.delete(marker);
    }
}
