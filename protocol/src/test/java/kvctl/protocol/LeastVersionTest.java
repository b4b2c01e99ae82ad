package kvctl.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Field;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that no new feature, operation or fault claims a protocol version whose nodes cannot decode it. */
final class LeastVersionTest {
    private static final int RELEASED_VERSION = Release.previous().protocolVersion();

    // Update these two constants only at a release.
    private static final List<Integer> RELEASED_FEATURE_VERSIONS = List.of(
            2, 3, 3, 4, 5, 6, 6, 7, 7, 7, 8, 9, 9, 10, 11, 11, 12, 12, 12, 13, 13, 13, 14, 14, 14, 15, 15, 15, 15);
    private static final String RELEASED_NAMES =
            "GET|SCAN|PUT|APPEND|DELETE|CAS|CUT|DELAY|DROP|DUPLICATE|REORDER|CLOG|THROTTLE|(SLOW|FULL|FAILING)_DISK|CLOCK_(JUMP|RATE)|SLOW_READS";

    @Test
    void newOperationsAndFaultsNeedAnUnreleasedVersion() {
        Stream.of(Op.values()).forEach(op -> check(op, op.leastVersion()));
        Stream.of(FaultKind.values()).forEach(kind -> check(kind, kind.leastVersion()));
    }

    @Test
    void releasedFeaturesKeepTheirVersionsAndNewOnesNeedAnUnreleasedVersion() {
        List<Integer> versions =
                Stream.of(Feature.values()).map(Feature::version).toList();
        assertThat(versions).isSorted().endsWith(Hello.VERSION);
        assertThat(versions).filteredOn(version -> version <= RELEASED_VERSION).isEqualTo(RELEASED_FEATURE_VERSIONS);
    }

    @Test
    void operationsHaveDistinctCodes() {
        assertThat(Op.values())
                .allMatch(op -> Op.fromWireCode(op.wireCode()) == op && (!op.writes() || Op.ofLog(op.logCode()) == op));
    }

    @Test
    void newOperationsDoNotUseTheWireCodeOfAnotherRequest() throws IllegalAccessException {
        for (Field constant : RequestCodec.class.getDeclaredFields()) {
            constant.setAccessible(true);
            Op op = constant.get(null) instanceof Integer code ? Op.fromWireCode(code) : null;
            assertThat(op == null || op.name().matches(RELEASED_NAMES))
                    .as("%s needs another wire code than RequestCodec.%s", op, constant.getName())
                    .isTrue();
        }
    }

    private static void check(Enum<?> constant, int version) {
        boolean isReleased = constant.name().matches(RELEASED_NAMES);
        assertThat(version)
                .as(
                        "the version of %s; if it is new, give it version %d and make that Hello.VERSION",
                        constant, RELEASED_VERSION + 1)
                .isBetween(
                        isReleased ? Hello.OLDEST_VERSION : RELEASED_VERSION + 1,
                        isReleased ? RELEASED_VERSION : Hello.VERSION);
    }
}
