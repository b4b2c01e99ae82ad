package kvctl.check;

import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.util.ArrayList;
import java.util.List;
import kvctl.text.TextDecoder;

/** How a history is written down; {@code protocol/README.md} has both forms. Stateless. */
public enum HistoryFormat {
    /** Jepsen's events. */
    EDN {
        @Override
        public void write(History history, Appendable out) throws IOException {
            EdnHistory.write(history, out);
        }
    },
    /** Our own, a JSON object for each operation. */
    JSON {
        @Override
        public void write(History history, Appendable out) throws IOException {
            JsonHistory.write(history, out);
        }
    };

    private static final int AHEAD_MAX = 1000;

    /** With these begins what is written in EDN. A log begins with anything else. */
    private static final String FORMS = "[({])}#;";

    /** Only {@link #JSON} keeps everything: EDN has no log indexes, and gives processes that went on another number. */
    public abstract void write(History history, Appendable out) throws IOException;

    /**
     * A history as it was read.
     *
     * @param remark what was decided because lines and times disagree, in a sentence; null if they don't
     */
    public record Reading(History history, String remark) {}

    /**
     * Reads a history to the end: in one of these forms, in JSON events, or as lines of a table; which one is seen from its
     * beginning. The caller closes the reader.
     *
     * @throws HistoryFormatException if it is none, with line and column
     */
    public static History read(Reader reader) throws IOException {
        return read(List.of(new SourceReader(reader))).history();
    }

    /** As {@link #read(Reader)}, from a file's bytes: UTF-8, or UTF-16 as Windows saves it. */
    public static History read(InputStream bytes) throws IOException {
        return readAll(List.of(bytes)).history();
    }

    /** As {@link #read(InputStream)}, from files of one form that make one history, such as one of each client. */
    public static Reading readAll(List<? extends InputStream> files) throws IOException {
        List<SourceReader> texts = new ArrayList<>();
        for (InputStream file : files) {
            texts.add(new SourceReader(new TextDecoder(file), texts.size()));
        }
        try {
            return read(texts);
        } catch (HistoryFormatException e) {
            throw e.in(lastBegun(texts));
        } catch (TextDecoder.Unreadable e) {
            throw new HistoryFormatException(e.line(), e.column(), e.getMessage()).in(lastBegun(texts));
        }
    }

    private static int lastBegun(List<SourceReader> texts) {
        int last = 0;
        for (SourceReader text : texts) {
            last = text.isBegun() ? text.source() : last;
        }
        return last;
    }

    private static Reading read(List<SourceReader> texts) throws IOException {
        SourceReader text = texts.get(0);
        if (text.peek() == '\ufeff') {
            text.next();
        }
        new JsonReader(text).skip(); // Blanks and fences are the same in all forms.
        if (GoStructParser.isNext(text)) {
            return GoStructParser.read(texts);
        }
        int ahead = text.peek() == '[' ? blank(text, 1) : 0;
        boolean object = text.peek(ahead) == '{';
        int inside = object ? blank(text, ahead + 1) : 0;
        if (object && (text.peek(inside) == '"' || ahead == 0 && text.peek(inside) == '}')) {
            return JsonHistory.read(texts);
        }
        boolean isComment = text.peek() == '#' && Character.isWhitespace(text.peek(1));
        boolean isForm = text.peek() == SourceReader.END || FORMS.indexOf(text.peek()) >= 0 && !isComment;
        return isForm ? EdnHistory.read(texts) : TableHistory.read(texts);
    }

    /** The next place ahead with something in it. */
    private static int blank(SourceReader text, int from) throws IOException {
        int ahead = from;
        while (ahead < AHEAD_MAX && text.peek(ahead) != SourceReader.END && Character.isWhitespace(text.peek(ahead))) {
            ahead++;
        }
        return ahead;
    }
}
