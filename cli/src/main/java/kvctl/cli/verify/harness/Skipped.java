package kvctl.cli.verify.harness;

/**
 * Thrown when a test case cannot run on this cluster or is interrupted. The message gives the reason for skipping the
 * case.
 */
public final class Skipped extends RuntimeException {
    public Skipped(String reason) {
        super(reason);
    }
}
