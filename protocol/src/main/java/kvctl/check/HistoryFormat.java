package kvctl.check;

import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.util.ArrayList;
import java.util.List;
import kvctl.text.SourceReader;
import kvctl.text.TextDecoder;
import org.jspecify.annotations.Nullable;

// cli/docs/history-formats.md describes the formats.
/**
 * The file formats in which a history can be written, and the entry point for reading history files. All methods are
 * thread-safe.
 */
public enum HistoryFormat {
    /** Jepsen's EDN format, with one map for each invocation or completion event. */
    EDN {
        @Override
        public void write(History history, Appendable out) throws IOException {
            EdnHistoryCodec.write(history, out);
        }
    },
    /** kvctl's native format, with one JSON object per operation. */
    JSON {
        @Override
        public void write(History history, Appendable out) throws IOException {
            JsonHistoryCodec.write(history, out);
        }
    };

    private static final int MAX_LOOKAHEAD_CHARS = 1000;

    /**
     * The characters with which EDN input can start. Input that starts with any other character is read as a table or
     * log.
     */
    private static final String EDN_START_CHARS = "[({])}#;";

    /**
     * Writes a history in this format. Only {@link #JSON} is lossless: EDN omits log indexes, and renumbers a process
     * that continues after an unknown outcome.
     *
     * @throws IOException if {@code out} cannot be written
     */
    public abstract void write(History history, Appendable out) throws IOException;

    /**
     * The result of parsing history files: the history and an optional warning.
     *
     * @param history the operations of all files
     * @param remark a sentence that tells the user which event order was chosen when lines and timestamps disagree;
     *     null if they agree
     */
    public record Reading(History history, @Nullable String remark) {}

    /**
     * Reads a complete history. The format is detected from the start of the input: EDN, native JSON, JSON events,
     * Porcupine operations or a table with one event per line. The caller closes the reader.
     *
     * @throws HistoryFormatException if the input is not a valid history; the message gives the line and column
     * @throws IOException if the input cannot be read
     */
    public static History read(Reader reader) throws IOException {
        return read(List.of(new HistoryLexer(reader))).history();
    }

    /**
     * Reads a complete history from bytes in UTF-8, or in UTF-16 as saved by Windows. The format is detected as in
     * {@link #read(Reader)}. The caller closes the stream.
     *
     * @throws HistoryFormatException if the input is not a valid history; the message gives the line and column
     * @throws IOException if the input cannot be read
     */
    public static History read(InputStream bytes) throws IOException {
        return readAll(List.of(bytes)).history();
    }

    /**
     * Reads a single history from several files of the same format, for example one file per client. Each file is
     * decoded as in {@link #read(InputStream)}.
     *
     * @param files at least one stream; the caller closes them
     * @throws HistoryFormatException if the input is not a valid history; {@link HistoryFormatException#source}
     *     identifies the file
     * @throws IOException if the input cannot be read
     */
    public static Reading readAll(List<? extends InputStream> files) throws IOException {
        List<HistoryLexer> sources = new ArrayList<>();
        for (InputStream file : files) {
            sources.add(new HistoryLexer(new TextDecoder(file), sources.size()));
        }
        try {
            return read(sources);
        } catch (HistoryFormatException e) {
            throw e.attachFileIndex(indexOfFileBeingRead(sources));
        } catch (TextDecoder.UnreadableTextException e) {
            throw new HistoryFormatException(e.line(), e.column(), e.getMessage())
                    .attachFileIndex(indexOfFileBeingRead(sources));
        }
    }

    private static int indexOfFileBeingRead(List<HistoryLexer> sources) {
        int last = 0;
        for (HistoryLexer text : sources) {
            last = text.hasStartedReading() ? text.fileIndex() : last;
        }
        return last;
    }

    private static Reading read(List<HistoryLexer> sources) throws IOException {
        HistoryLexer text = sources.get(0);
        if (text.peek() == '\ufeff') {
            text.next();
        }
        // Leading whitespace and Markdown code fences are skipped the same way in all formats.
        new JsonReader(text).skipWhitespace();
        if (GoStructParser.looksLikePrintedGoStruct(text)) {
            return GoStructParser.read(sources);
        }
        int ahead = text.peek() == '[' ? findNonWhitespace(text, 1) : 0;
        boolean isObject = text.peek(ahead) == '{';
        int inside = isObject ? findNonWhitespace(text, ahead + 1) : 0;
        if (isObject && (text.peek(inside) == '"' || ahead == 0 && text.peek(inside) == '}')) {
            return JsonHistoryCodec.read(sources);
        }
        boolean isComment = text.peek() == '#' && Character.isWhitespace(text.peek(1));
        boolean isEdn = text.peek() == SourceReader.EOF || EDN_START_CHARS.indexOf(text.peek()) >= 0 && !isComment;
        return isEdn ? EdnHistoryCodec.read(sources) : TableHistoryReader.read(sources);
    }

    /**
     * Returns the lookahead offset of the first non-whitespace character at or after {@code from}, without consuming
     * input.
     */
    private static int findNonWhitespace(HistoryLexer text, int from) throws IOException {
        int ahead = from;
        while (ahead < MAX_LOOKAHEAD_CHARS
                && text.peek(ahead) != SourceReader.EOF
                && Character.isWhitespace(text.peek(ahead))) {
            ahead++;
        }
        return ahead;
    }
}
