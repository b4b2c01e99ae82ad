package kvctl.cli.verify.harness;

/** A case turned out not to be possible here, or was interrupted. The message says why. */
public final class Skipped extends RuntimeException {
    public Skipped(String reason) {
        super(reason);
    }
}
