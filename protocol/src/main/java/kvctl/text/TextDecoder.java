package kvctl.text;

import java.io.BufferedInputStream;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.Reader;
import java.io.StringWriter;
import java.nio.charset.Charset;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import kvctl.protocol.SmallFiles;
import org.jspecify.annotations.Nullable;

/**
 * A reader for user-supplied text, which is UTF-8 unless a byte order mark says that it is UTF-16. Invalid bytes are
 * rejected with their line and column. So is a NUL character, which indicates UTF-16 without a mark. It is data only
 * below a first line that has a comma or tab, because exported tables do not escape it. The reader does not wait for more input than is available, so a
 * pipe can be read line by line.
 */
public final class TextDecoder extends Reader {
    /** Marks the position of invalid bytes. In valid text, this character occurs only after a high surrogate. */
    private static final char INVALID = Character.MAX_LOW_SURROGATE;

    /**
     * Thrown when the input is not UTF-8 or UTF-16 text. The message describes the problem and how to fix it, but does
     * not include the position.
     */
    public static final class UnreadableTextException extends IOException {
        private static final long serialVersionUID = 1;

        private final int line;
        private final int column;

        UnreadableTextException(int line, int column, String message) {
            super(message);
            this.line = line;
            this.column = column;
        }

        /** Returns the line number of the error, starting at 1. */
        public int line() {
            return line;
        }

        /** Returns the column number of the error, starting at 1. */
        public int column() {
            return column;
        }
    }

    private final InputStream in;
    private Charset charset;
    private @Nullable Reader decoder;
    private @Nullable UnreadableTextException error;
    private int line = 1;
    private int column = 1;
    private char previous;
    private boolean isTable;

    public TextDecoder(InputStream in) {
        this(in, StandardCharsets.UTF_8);
    }

    /** Creates a reader for a format that has another encoding than UTF-8 if there is no byte order mark. */
    public TextDecoder(InputStream in, Charset defaultCharset) {
        this.in = new BufferedInputStream(in);
        this.charset = defaultCharset;
    }

    /** Returns the encoding, which is known after the first read. */
    public Charset charset() {
        return charset;
    }

    /** Reads and decodes an entire file, which must not be larger than {@code maxBytes}. */
    public static String readFile(Path file, int maxBytes) throws IOException {
        try (Reader reader = new TextDecoder(new ByteArrayInputStream(SmallFiles.read(file, maxBytes)))) {
            StringWriter text = new StringWriter();
            reader.transferTo(text);
            return text.toString();
        }
    }

    /** Reads characters. An error is thrown only after all characters before it have been read. */
    @Override
    public int read(char[] target, int from, int length) throws IOException {
        decoder = decoder == null ? openDecoder() : decoder;
        int count = error == null ? decoder.read(target, from, length) : 0;
        for (int i = 0; i < count; i++) {
            char c = target[from + i];
            if (c > ',' && c != INVALID) { // Most characters need none of the checks.
                column++;
                previous = c;
                continue;
            }
            if (c == 0 && (line == 1 || !isTable) || c == INVALID && !Character.isHighSurrogate(previous)) {
                String problem = c == 0
                        ? "there is a NUL character, as in UTF-16 without a byte order mark or in a binary file"
                        : "this character is not " + charset.name();
                error = new UnreadableTextException(line, column, problem + ": save the text as UTF-8");
                count = i;
            }
            isTable |= (c == ',' || c == '\t') && line == 1;
            line += c == '\r' || c == '\n' && previous != '\r' ? 1 : 0;
            column = c == '\r' || c == '\n' ? 1 : column + 1;
            previous = c;
        }
        if (error != null && count == 0) {
            throw error;
        }
        return count;
    }

    /** Returns whether input is available. If not, the next read may block indefinitely. */
    @Override
    public boolean ready() throws IOException {
        return decoder == null ? in.available() > 0 : error != null || decoder.ready();
    }

    private Reader openDecoder() throws IOException {
        if (startsWith(0x1f, 0x8b)) {
            throw new UnreadableTextException(1, 1, "this file is compressed: unpack it first, with gunzip");
        } else if (startsWith('P', 'K', 3, 4)) {
            throw new UnreadableTextException(
                    1, 1, "this is a zip file, such as a spreadsheet: save it as text, for example as CSV");
        } else if (startsWith(0xff, 0xfe) || startsWith(0xfe, 0xff)) {
            charset = StandardCharsets.UTF_16;
        } else if (startsWith(0xef, 0xbb, 0xbf)) {
            charset = StandardCharsets.UTF_8;
            in.readNBytes(3);
        }
        return new InputStreamReader(
                in,
                charset.newDecoder().onMalformedInput(CodingErrorAction.REPLACE).replaceWith("" + INVALID));
    }

    /** Compares the first bytes without consuming them, and waits for no byte after the first difference. */
    private boolean startsWith(int... prefix) throws IOException {
        in.mark(prefix.length);
        int matched = 0;
        while (matched < prefix.length && in.read() == prefix[matched]) {
            matched++;
        }
        in.reset();
        return matched == prefix.length;
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
