package kvctl.cli.core.shell;

/**
 * A shutdown hook that is registered until it is closed. It cleans up after background work, which the cancellation of
 * the running command does not reach.
 */
public final class ShutdownAction implements AutoCloseable {
    private final Thread hook;

    /** Registers an action that runs if a signal terminates the process, unless it is terminating already. */
    public ShutdownAction(Runnable action) {
        hook = new Thread(action, "kvctl-cleanup");
        try {
            Runtime.getRuntime().addShutdownHook(hook);
        } catch (IllegalStateException e) {
            // The running command has been cancelled, and its own cleanup applies.
        }
    }

    @Override
    public void close() {
        try {
            Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException e) {
            // The process is terminating, so the action has already been started.
        }
    }
}
