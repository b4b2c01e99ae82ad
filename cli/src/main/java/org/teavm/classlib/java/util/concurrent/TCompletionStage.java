package org.teavm.classlib.java.util.concurrent;

/** {@link java.util.concurrent.CompletionStage} for the browser build, where it occurs only in casts. */
public interface TCompletionStage<T> {}
