package org.teavm.classlib.java.util.concurrent;

import java.util.HashSet;

/** The result of {@link java.util.concurrent.ConcurrentHashMap#newKeySet} in the browser build. */
public final class TConcurrentHashMap$KeySetView<K> extends HashSet<K> {}
