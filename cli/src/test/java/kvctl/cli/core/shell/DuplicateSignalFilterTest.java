package kvctl.cli.core.shell;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests which signals count as a second stop request. */
final class DuplicateSignalFilterTest {
    private final DuplicateSignalFilter filter = new DuplicateSignalFilter();

    @Test
    void sigtermIsDuplicateOnlyShortlyAfterFirstSignal() {
        assertThat(filter.isDuplicate("TERM", 0)).isFalse();
        assertThat(filter.isDuplicate("TERM", TimeUnit.MILLISECONDS.toNanos(1_900)))
                .isTrue();
        assertThat(filter.isDuplicate("TERM", TimeUnit.MILLISECONDS.toNanos(2_100)))
                .isFalse();
    }

    @Test
    void secondCtrlCIsNeverDuplicate() {
        assertThat(filter.isDuplicate("INT", 0)).isFalse();
        assertThat(filter.isDuplicate("INT", 1)).isFalse();
    }
}
