package kvctl.check;

import java.io.IOException;
import kvctl.text.Confusables;

/**
 * Thrown when input cannot be parsed as a history. The message is a single human-readable line that gives the line and
 * column, both counted from 1.
 */
public final class HistoryFormatException extends IOException {
    private static final long serialVersionUID = 1;

    private int source = -1;

    HistoryFormatException(int line, int column, String message) {
        super("line " + line + ", column " + column + ": " + message + confusableCharHint(message));
    }

    /** Records the index of the file that contains the error, unless one is already set, and returns this exception. */
    HistoryFormatException attachFileIndex(int fileIndex) {
        source = source < 0 ? fileIndex : source;
        return this;
    }

    /** Returns the zero-based index of the input file that contains the error. */
    public int source() {
        return Math.max(0, source);
    }

    /**
     * Returns a message suffix that names an invisible or look-alike character in the message, or an empty string.
     * Without it, the error could appear to contradict what the user sees.
     */
    private static String confusableCharHint(String message) {
        int confusableIndex = Confusables.indexOfConfusable(message);
        boolean needsNoHint = confusableIndex < 0 || message.contains("U+");
        return needsNoHint ? "" : "; it contains " + Confusables.describeCharacter(message.charAt(confusableIndex));
    }
}
