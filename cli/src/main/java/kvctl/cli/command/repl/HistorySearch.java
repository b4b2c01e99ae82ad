package kvctl.cli.command.repl;

import org.jline.reader.History;
import org.jline.reader.LineReader;

/**
 * Implements prefix search in the REPL's history: the Up and Down keys step through the entries that start with the
 * text typed so far.
 */
final class HistorySearch {
    private final LineReader reader;
    private String typed;
    private String shown;
    private int at;

    HistorySearch(LineReader reader) {
        this.reader = reader;
    }

    /** Discards the current search. Called before each new prompt. */
    void begin() {
        shown = null;
    }

    /**
     * Handles the Up key: moves the cursor up within a multi-line command, or else shows the previous matching history
     * entry.
     */
    boolean up() {
        return reader.getBuffer().up() || find(-1);
    }

    /**
     * Handles the Down key: moves the cursor down within a multi-line command, or else shows the next matching history
     * entry. After the newest match, restores the text that the user typed.
     */
    boolean down() {
        return reader.getBuffer().down() || find(1);
    }

    private boolean find(int step) {
        History history = reader.getHistory();
        String text = reader.getBuffer().toString();
        if (!text.equals(shown)) {
            typed = text;
            at = history.last() + 1;
        }
        for (at += step; at >= history.first() && at <= history.last(); at += step) {
            String line = history.get(at);
            if (line.startsWith(typed) && !line.equals(text)) {
                return show(line);
            }
        }
        at = step < 0 ? history.first() : history.last() + 1;
        return step < 0 || show(typed);
    }

    private boolean show(String line) {
        reader.getBuffer().clear();
        reader.getBuffer().write(line);
        shown = line;
        return true;
    }
}
