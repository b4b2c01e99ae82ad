package org.teavm.classlib.java.util.concurrent;

/** {@link java.util.concurrent.CompletionException} for the browser build. */
public class TCompletionException extends RuntimeException {
    public TCompletionException(Throwable cause) {
        super(cause);
    }
}
