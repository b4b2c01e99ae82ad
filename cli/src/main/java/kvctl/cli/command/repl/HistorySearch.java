package kvctl.cli.command.repl;

import org.jline.reader.History;
import org.jline.reader.LineReader;
import org.jspecify.annotations.Nullable;

/**
 * Implements prefix search in the REPL's history: the Up and Down keys step through the entries that start with the
 * text typed so far.
 */
final class HistorySearch {
    private final LineReader reader;
    private String prefix;
    private @Nullable String shownEntry;
    private int historyIndex;

    HistorySearch(LineReader reader) {
        this.reader = reader;
    }

    /** Discards the current history search. Called before each new prompt. */
    void reset() {
        shownEntry = null;
    }

    /**
     * Handles the Up key: moves the cursor up within a multi-line command, or else shows the previous matching history
     * entry.
     */
    boolean handleUpKey() {
        return reader.getBuffer().up() || showNextMatch(-1);
    }

    /**
     * Handles the Down key: moves the cursor down within a multi-line command, or else shows the next matching history
     * entry. After the newest match, restores the text that the user typed.
     */
    boolean handleDownKey() {
        return reader.getBuffer().down() || showNextMatch(1);
    }

    private boolean showNextMatch(int step) {
        History history = reader.getHistory();
        String text = reader.getBuffer().toString();
        if (!text.equals(shownEntry)) {
            prefix = text;
            historyIndex = history.last() + 1;
        }
        for (historyIndex += step;
                historyIndex >= history.first() && historyIndex <= history.last();
                historyIndex += step) {
            String line = history.get(historyIndex);
            if (line.startsWith(prefix) && !line.equals(text)) {
                return replaceInputLine(line);
            }
        }
        historyIndex = step < 0 ? history.first() : history.last() + 1;
        return step < 0 || replaceInputLine(prefix);
    }

    private boolean replaceInputLine(String line) {
        reader.getBuffer().clear();
        reader.getBuffer().write(line);
        shownEntry = line;
        return true;
    }
}
