package kvctl.node.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LinkEstimateTest {
    /** A node whose link counts as saturated keeps its leaderships, so a delay must not be mistaken for saturation. */
    @ParameterizedTest
    @CsvSource({"1500, false", "15000, true"})
    void longerRoundTripMeansSaturationOnlyIfThePiecesCanCauseIt(int pieceBytes, boolean isSaturated) {
        LinkEstimate link = new LinkEstimate();
        link.record(pieceBytes, 5, 2, 0);
        for (int i = 0; i < 10; i++) {
            link.record(pieceBytes, 0, 120, 0);
        }
        assertThat(link.isSaturated()).isEqualTo(isSaturated);
    }

    @Test
    void A14_messagesSmallerThanAPieceCorrectASampleWithoutAGap() {
        LinkEstimate link = new LinkEstimate();
        link.record(10_000, 0, 120, 0);
        for (int i = 0; i < 3; i++) {
            link.record(10_000, 40, 120, 0);
        }
        assertThat(link.pieceBytes(4)).isEqualTo(6_250);
    }

    @Test
    void wideLinkGetsNoWindowWhenItsRoundTripGrows() {
        LinkEstimate link = new LinkEstimate();
        link.record(10_000, 0, 1, 0);
        link.record(200_000, 0, 1, 0);
        for (int i = 0; i < 30; i++) {
            link.record(200_000, 0, 400, 0);
        }
        assertThat(link.windowBytes()).isEqualTo(Long.MAX_VALUE);
    }

    @Test
    void slowSyncsDoNotKeepThePiecesSmall() {
        LinkEstimate link = new LinkEstimate();
        for (int i = 0; i < 10; i++) {
            link.record(link.pieceBytes(2), 13, 11, 11);
        }
        assertThat(link.pieceBytes(2)).isGreaterThan(BackgroundBudget.SLICE_BYTES);
    }

    /** Both replies can wait behind the peer's own data, and then arrive together. */
    @Test
    void A14_firstLargeValuesWithASmallGapDoNotProveALinkWide() {
        LinkEstimate link = new LinkEstimate();
        for (int i = 0; i < 3; i++) {
            link.record(50_000, 8, 200, 0);
            assertThat(link.pieceBytes(2)).isLessThan(50_000);
        }
        link.record(50_000, 8, 200, 0);
        assertThat(link.pieceBytes(2))
                .as("a wide, distant link is still recognized")
                .isGreaterThan(100_000);
    }
}
