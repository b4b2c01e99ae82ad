package kvctl.storage;

import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/** Work for a second thread that is done by whoever needs the result, if that thread has not begun. */
public final class BackgroundTask<T> extends FutureTask<T> {
    BackgroundTask(Callable<T> work) {
        super(work);
    }

    /** Keeps a pending interrupt of the caller (HAZARDS D3). */
    T await() {
        run();
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return get();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException known ? known : new IllegalStateException(e.getCause());
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
