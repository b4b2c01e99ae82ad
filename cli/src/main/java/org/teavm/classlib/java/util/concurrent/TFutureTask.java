package org.teavm.classlib.java.util.concurrent;

import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * A {@link java.util.concurrent.FutureTask} for the browser build. It cannot block, so it must run before {@link #get}.
 */
public class TFutureTask<T> implements Runnable {
    private final Callable<T> work;
    private boolean isStarted;
    private boolean isDone;
    private @Nullable T result;
    private @Nullable Throwable failure;

    public TFutureTask(Callable<T> work) {
        this.work = work;
    }

    @Override
    public void run() {
        if (isStarted || isDone) {
            return;
        }
        isStarted = true;
        try {
            result = work.call();
            isDone = true;
        } catch (Exception e) {
            setException(e);
        }
    }

    protected void setException(Throwable thrown) {
        failure = thrown;
        isDone = true;
    }

    public boolean isDone() {
        return isDone;
    }

    public T get() throws ExecutionException {
        if (!isDone) {
            throw new IllegalStateException("the task has not run");
        } else if (failure != null) {
            throw new ExecutionException(failure);
        }
        return result;
    }
}
