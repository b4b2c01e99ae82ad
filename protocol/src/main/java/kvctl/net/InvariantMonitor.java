package kvctl.net;

/** Implemented by a simulated transport that checks the client's invariants after each of its callbacks. */
public interface InvariantMonitor {
    /** Receives the client's check, which throws an {@link IllegalStateException} if an invariant is violated. */
    void setInvariantCheck(Runnable check);
}
