package org.teavm.classlib.java.util.concurrent.locks;

/**
 * A {@link java.util.concurrent.locks.ReentrantLock} for the browser build. It does nothing, because threads switch
 * there only when one blocks, and the simulated nodes never block.
 */
public final class TReentrantLock {
    public void lock() {}

    public void unlock() {}

    public TCondition newCondition() {
        return new UnusedCondition();
    }

    private static final class UnusedCondition implements TCondition {
        @Override
        public void signal() {}
    }
}
