package kvctl.cli.command.repl;

import static kvctl.cli.command.repl.NodeStateNotices.STARTUP_GRACE_MS;
import static kvctl.node.health.NodeCondition.CUT_OFF;
import static kvctl.node.health.NodeCondition.DOWN;
import static kvctl.node.health.NodeCondition.NOT_RESPONDING;
import static kvctl.node.health.NodeCondition.UP;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests which changes of a node's state the REPL reports. */
final class NodeStateNoticesTest {
    private final NodeStateNotices notices = new NodeStateNotices();

    @BeforeEach
    void addNode() {
        notices.updateMembers("demo", List.of("n1"), 0);
        notices.updateMembers("demo", List.of("n1", "n4"), 0);
    }

    @Test
    void existingNodesHaveNoGracePeriod() {
        assertThat(notices.describeChange("n1", UP, NOT_RESPONDING, 1)).isEqualTo("n1 is not responding");
        notices.updateMembers("other", List.of("n4"), 1);
        assertThat(notices.describeChange("n4", UP, NOT_RESPONDING, 2)).isEqualTo("n4 is not responding");
    }

    @Test
    void nodeThatIsCutOffIsReported() {
        assertThat(notices.describeChange("n1", UP, CUT_OFF, 1)).isEqualTo("n1 is cut off");
        assertThat(notices.describeChange("n1", CUT_OFF, CUT_OFF, 2)).isNull();
        assertThat(notices.describeChange("n1", CUT_OFF, UP, 3)).isEqualTo("n1 is back");
    }

    @Test
    void slowStartOfAddedNodeIsNotReported() {
        assertThat(notices.describeChange("n4", DOWN, UP, 1_000)).isNull();
        assertThat(notices.describeChange("n4", UP, NOT_RESPONDING, 2_000)).isNull();
        assertThat(notices.describeChange("n4", NOT_RESPONDING, UP, STARTUP_GRACE_MS))
                .isNull();
        assertThat(notices.describeChange("n4", UP, NOT_RESPONDING, STARTUP_GRACE_MS + 1))
                .isEqualTo("n4 is not responding");
    }

    @Test
    void addedNodeThatNeverStartsIsReportedOnce() {
        assertThat(notices.describeChange("n4", DOWN, DOWN, STARTUP_GRACE_MS)).isEqualTo("n4 is down");
        assertThat(notices.describeChange("n4", DOWN, DOWN, STARTUP_GRACE_MS + 1))
                .isNull();
    }

    @Test
    void exitOfAddedNodeIsReportedImmediately() {
        assertThat(notices.describeChange("n4", UP, DOWN, 1_000)).isEqualTo("n4 is down");
        assertThat(notices.describeChange("n4", DOWN, UP, 2_000)).isEqualTo("n4 is back");
    }
}
