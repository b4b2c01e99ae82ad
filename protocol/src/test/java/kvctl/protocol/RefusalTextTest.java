package kvctl.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Pins the phrases of refusals that nodes and clients of earlier releases send or match. */
final class RefusalTextTest {
    @Test
    void releasedPhrasesAreUnchanged() {
        assertThat(RefusalText.ONLY_AT_VERSION).isEqualTo(" only at version ");
        assertThat(RefusalText.BY_PEER).isEqualTo("refused: ");
        assertThat(RefusalText.ofUnknownDirectory("a", "b"))
                .isEqualTo(
                        "a no longer has the data directory that b knows, so it may have forgotten votes and writes");
        assertThat(Txn.NO_INTEGER).isEqualTo("The value is not an integer, so nothing was written.");
        assertThat(Txn.OVERFLOW).isEqualTo("The sum does not fit into 64 bits, so nothing was written.");
    }
}
