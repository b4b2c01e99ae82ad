package kvctl.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ElectionTimeoutSourceTest {

    @Test
    void eagerSourceShortensOnlyTheFirstTimeoutsOfANewGroup() {
        ElectionTimeoutSource source = ElectionTimeoutSource.createEager((minMs, maxMs) -> maxMs - 1, 500);
        List<Integer> timeoutsMs = new ArrayList<>();
        for (int attempt = 0; attempt < 6; attempt++) {
            assertThat(source.nextTimeoutMs(500, 1_000)).isEqualTo(999);
            timeoutsMs.add(source.nextTimeoutMs(100, 500));
            source.rerandomize();
        }

        assertThat(timeoutsMs).containsExactly(10, 20, 40, 80, 499, 499);
    }
}
