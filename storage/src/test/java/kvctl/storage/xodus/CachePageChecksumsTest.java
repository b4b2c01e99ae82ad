package kvctl.storage.xodus;

import static kvctl.storage.xodus.CachePageChecksums.CACHE_PAGE_BYTES;
import static kvctl.storage.xodus.CachePageChecksums.MAX_FILES;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import kvctl.storage.xodus.CachePageChecksums.Verdict;
import org.junit.jupiter.api.Test;

class CachePageChecksumsTest {
    private final CachePageChecksums checksums = new CachePageChecksums();
    private final byte[] page = new byte[CACHE_PAGE_BYTES];

    @Test
    void pageIsVerifiedOnlyWhileItsChecksumIsKnown() {
        assertThat(checksums.verify(0, CACHE_PAGE_BYTES, page, 0)).isEqualTo(Verdict.UNKNOWN);
        checksums.recordVerified(0, 0, new byte[2 * CACHE_PAGE_BYTES]);
        assertThat(checksums.verify(0, CACHE_PAGE_BYTES, page, 0)).isEqualTo(Verdict.INTACT);
        page[17] = 1;
        assertThat(checksums.verify(0, CACHE_PAGE_BYTES, page, 0)).isEqualTo(Verdict.CORRUPT);
        checksums.removeFile(0);
        assertThat(checksums.verify(0, CACHE_PAGE_BYTES, page, 0)).isEqualTo(Verdict.UNKNOWN);
    }

    @Test
    void numberOfFilesIsBoundedButIncludesTheFileBeingWritten() {
        long newest = 2L * MAX_FILES;
        LongStream.range(0, newest).forEach(file -> checksums.recordVerified(file, 0, page));
        checksums.recordWritten(newest, 0, ChecksumTrailer.computeChecksum(page, 0, page.length));
        assertThat(LongStream.rangeClosed(0, newest)
                        .filter(file -> checksums.verify(file, 0, page, 0) == Verdict.INTACT))
                .hasSizeBetween(MAX_FILES, MAX_FILES + CachePageChecksums.MAX_RECENT_FILES)
                .contains(newest);
    }

    /** Otherwise a scan would read and verify each large page once for every cache page in it. */
    @Test
    void fileBeyondTheLimitKeepsItsChecksumsWhileItIsBeingRead() {
        for (long file = 0; file < 2L * MAX_FILES; file++) {
            checksums.recordVerified(file, 0, new byte[2 * CACHE_PAGE_BYTES]);
            assertThat(checksums.verify(file, CACHE_PAGE_BYTES, page, 0)).isEqualTo(Verdict.INTACT);
        }
        checksums.removeFile(2L * MAX_FILES - 1);
        assertThat(checksums.verify(2L * MAX_FILES - 1, 0, page, 0)).isEqualTo(Verdict.UNKNOWN);
    }
}
