package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import kvctl.protocol.FileFlaw;
import org.junit.jupiter.api.Test;

/** Tests the error message that a node gives if it cannot use a data file because another user owns it. */
final class DataFileOwnershipTest {
    private static String describeOwnershipProblem(FileFlaw problem) {
        return Node.describeFileOwnershipProblem("n1", Path.of("/data"), List.of(problem));
    }

    @Test
    void ownershipIsReportedOnlyForUnusableFileOfAnotherUser() {
        assertThat(describeOwnershipProblem(new FileFlaw(false, "/data/lock", "root", "kv")))
                .isEqualTo(
                        "/data/lock belongs to root, but n1 runs as kv and may not use it. Run the node as root, or: chown -R kv /data");
        assertThat(describeOwnershipProblem(new FileFlaw(false, "/data", "kv", "kv")))
                .as("a read-only disk")
                .isNull();
        assertThat(describeOwnershipProblem(new FileFlaw(true, "/data", "root", "kv")))
                .isNull();
    }
}
