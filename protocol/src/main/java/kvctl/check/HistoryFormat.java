package kvctl.check;

import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.util.ArrayList;
import java.util.List;
import kvctl.text.TextDecoder;

/**
 * The file formats in which a history can be written, and the entry point for reading history files.
 * {@code protocol/README.md} describes both formats. Stateless.
 */
public enum HistoryFormat {
    /** Jepsen's EDN format, with one map for each invocation or completion event. */
    EDN {
        @Override
        public void write(History history, Appendable out) throws IOException {
            EdnHistory.write(history, out);
        }
    },
    /** kvctl's native format, with one JSON object per operation. */
    JSON {
        @Override
        public void write(History history, Appendable out) throws IOException {
            JsonHistory.write(history, out);
        }
    };

    private static final int AHEAD_MAX = 1000;

    /**
     * The characters with which EDN input can start. Input that starts with any other character is read as a table or
     * log.
     */
    private static final String FORMS = "[({])}#;";

    /**
     * Writes a history in this format. Only {@link #JSON} is lossless: EDN omits log indexes, and renumbers a process
     * that continues after an unknown outcome.
     */
    public abstract void write(History history, Appendable out) throws IOException;

    /**
     * The result of parsing history files: the history and an optional warning.
     *
     * @param remark a sentence that tells the user which event order was chosen when lines and timestamps disagree;
     *     null if they agree
     */
    public record Reading(History history, String remark) {}

    /**
     * Reads a complete history. The format is detected from the start of the input: EDN, native JSON, JSON events,
     * Porcupine operations or a table with one event per line. The caller closes the reader.
     *
     * @throws HistoryFormatException if the input is not a valid history; the message gives the line and column
     */
    public static History read(Reader reader) throws IOException {
        return read(List.of(new SourceReader(reader))).history();
    }

    /** Reads a history like {@link #read(Reader)}, from bytes in UTF-8 or in UTF-16 as saved by Windows. */
    public static History read(InputStream bytes) throws IOException {
        return readAll(List.of(bytes)).history();
    }

    /**
     * Reads a single history from several files of the same format, for example one file per client. Each file is
     * decoded as in {@link #read(InputStream)}.
     */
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
        // Leading whitespace and Markdown code fences are skipped the same way in all formats.
        new JsonReader(text).skip();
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

    /**
     * Returns the lookahead offset of the first non-whitespace character at or after {@code from}, without consuming
     * input.
     */
    private static int blank(SourceReader text, int from) throws IOException {
        int ahead = from;
        while (ahead < AHEAD_MAX && text.peek(ahead) != SourceReader.END && Character.isWhitespace(text.peek(ahead))) {
            ahead++;
        }
        return ahead;
    }
}
