package org.teavm.classlib.java.util.concurrent.locks;

/** A {@link java.util.concurrent.locks.Condition} for the browser build, in which nothing waits for one. */
public interface TCondition {
    void signal();
}
