package kvctl.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Checks the table of operations. */
final class OpTest {
    @Test
    void operationsHaveDistinctCodes() {
        assertThat(Op.values())
                .allMatch(op -> Op.fromWireCode(op.wireCode()) == op && (!op.writes() || Op.ofLog(op.logCode()) == op));
    }

    @Test
    void everySupportedNodeKnowsAllOperationsAndFaults() {
        String step = "a new %s needs a new Hello.VERSION, which its request must return from leastVersion()";
        assertThat(Op.values()).as(step, "operation").hasSize(6);
        assertThat(FaultKind.values()).as(step, "fault").hasSize(14);
    }
}
