package org.teavm.classlib.java.util;

import java.util.ArrayList;
import java.util.List;

/** The part of {@link java.util.StringJoiner} that the browser build uses. */
public final class TStringJoiner {
    private final String delimiter;
    private final List<String> elements = new ArrayList<>();

    public TStringJoiner(CharSequence delimiter) {
        this.delimiter = delimiter.toString();
    }

    public TStringJoiner add(CharSequence element) {
        elements.add(String.valueOf(element));
        return this;
    }

    public int length() {
        return toString().length();
    }

    @Override
    public String toString() {
        return String.join(delimiter, elements);
    }
}
