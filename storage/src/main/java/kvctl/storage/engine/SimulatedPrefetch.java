package kvctl.storage.engine;

import kvctl.storage.common.Prefetch;

/** A prefetch that reads nothing, and makes its caller wait once, so that simulations cover the waiting. */
public final class SimulatedPrefetch implements Prefetch {
    private int polls;

    @Override
    public boolean isDone() {
        return ++polls > 1;
    }
}
