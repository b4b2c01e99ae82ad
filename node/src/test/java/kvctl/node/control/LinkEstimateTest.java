package kvctl.node.control;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LinkEstimateTest {
    /** A node whose link counts as saturated keeps its leaderships, so a delay must not be mistaken for saturation. */
    @ParameterizedTest
    @CsvSource({"1500, false", "15000, true"})
    void longerRoundTripMeansSaturationOnlyIfThePiecesCanCauseIt(int pieceBytes, boolean isSaturated) {
        LinkEstimate link = new LinkEstimate();
        link.record(pieceBytes, 5, 2);
        for (int i = 0; i < 10; i++) {
            link.record(pieceBytes, 0, 120);
        }
        assertThat(link.isSaturated()).isEqualTo(isSaturated);
    }
}
