package kvctl.check;

import java.io.IOException;
import kvctl.text.Confusables;

/** A text is not a history. The message is one line for a human, with line and column from 1. */
public final class HistoryFormatException extends IOException {
    private static final long serialVersionUID = 1;

    private int source = -1;

    HistoryFormatException(int line, int column, String message) {
        super("line " + line + ", column " + column + ": " + message + remark(message));
    }

    /** The same for this file, unless it names one already. */
    HistoryFormatException in(int newSource) {
        source = source < 0 ? newSource : source;
        return this;
    }

    /** Which of the files that were read it is about, from 0. */
    public int source() {
        return Math.max(0, source);
    }

    /** Or a message may contradict what one sees. */
    private static String remark(String message) {
        int odd = Confusables.indexIn(message);
        boolean isTold = odd < 0 || message.contains("U+");
        return isTold ? "" : "; there is " + Confusables.called(message.charAt(odd)) + " in it";
    }
}
