package kvctl.cli.command.repl;

import org.jline.reader.History;
import org.jline.reader.LineReader;

/** Up and down on the prompt: through the lines of the history that begin with what was typed. */
final class HistorySearch {
    private final LineReader reader;
    private String typed;
    private String shown;
    private int at;

    HistorySearch(LineReader reader) {
        this.reader = reader;
    }

    /** A new prompt: what was found before means nothing any more. */
    void begin() {
        shown = null;
    }

    /** To the line above, if there are several; else to an earlier command. */
    boolean up() {
        return reader.getBuffer().up() || find(-1);
    }

    /** To the line below, if there are several; else to a later command, and at last to what was typed. */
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
