package kvctl.cli.verify.harness;

/**
 * Thrown when a test case cannot run on this cluster or is interrupted. The message gives the reason for skipping the
 * case.
 */
public final class CaseSkippedException extends RuntimeException {
    public CaseSkippedException(String reason) {
        super(reason);
    }
}
