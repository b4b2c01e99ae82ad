package kvctl.text;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Locale;
import kvctl.protocol.SmallFiles;
import org.jspecify.annotations.Nullable;

/**
 * A reader for user-supplied text that detects whether it is UTF-8 or, as is common on Windows, UTF-16, with or without
 * a byte order mark. Any other bytes are rejected with their line and column, because a legacy code page could only be
 * guessed. The reader does not wait for more input than is available, so a pipe can be read line by line.
 */
public final class TextDecoder extends Reader {
    private static final char BYTE_ORDER_MARK = '\ufeff';
    private static final int GZIP_MAGIC = 0x1f8b;
    private static final int ZIP_MAGIC = 0x504b0304;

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
    private final ByteBuffer bytes = ByteBuffer.allocate(8192).flip();
    private final CharBuffer chars = CharBuffer.allocate(8192).flip();
    private @Nullable CharsetDecoder decoder;
    private boolean isAtStart = true;
    private boolean isEndOfInput;
    private int line = 1;
    private int column = 1;
    private boolean isAfterCarriageReturn;

    public TextDecoder(InputStream in) {
        this.in = in;
    }

    /** Reads and decodes an entire file, which must not be larger than {@code maxBytes}. */
    public static String readFile(Path file, int maxBytes) throws IOException {
        try (Reader reader = new TextDecoder(new ByteArrayInputStream(SmallFiles.read(file, maxBytes)))) {
            StringWriter text = new StringWriter();
            reader.transferTo(text);
            return text.toString();
        }
    }

    @Override
    public int read(char[] target, int from, int length) throws IOException {
        while (!chars.hasRemaining()) {
            if (!decodeMore()) {
                return -1;
            }
        }
        int count = Math.min(length, chars.remaining());
        chars.get(target, from, count);
        return count;
    }

    /** Returns whether input is available. If not, the next read may block indefinitely. */
    @Override
    public boolean ready() throws IOException {
        return chars.hasRemaining() || in.available() > 0;
    }

    /**
     * Decodes the next batch of characters, or reads more bytes if none can be decoded yet. Returns false at the end of
     * the input.
     */
    private boolean decodeMore() throws IOException {
        if (decoder == null) {
            detectEncoding();
        }
        chars.clear();
        CoderResult result = decoder.decode(bytes, chars, isEndOfInput);
        chars.flip();
        if (isAtStart && chars.hasRemaining()) {
            isAtStart = false;
            chars.position(chars.get(0) == BYTE_ORDER_MARK ? 1 : 0);
        }
        advanceLineAndColumn();
        if (chars.hasRemaining()) {
            // Return the decoded characters first. A decoding error that follows them is reported once they have been
            // read.
            return true;
        }
        if (result.isError()) {
            String value = String.format(Locale.ROOT, "0x%02X", bytes.get(bytes.position()));
            String charset = decoder.charset().name().replaceFirst("[LB]E$", "");
            throw new UnreadableTextException(
                    line, column, "the byte " + value + " is not " + charset + ": save the text as UTF-8");
        }
        if (!isEndOfInput) {
            fillByteBuffer();
            return true;
        }
        return false;
    }

    /**
     * Detects the encoding from the first bytes, and rejects gzip and zip files. UTF-16 without a byte order mark is
     * recognized by the zero byte in its first character.
     */
    private void detectEncoding() throws IOException {
        while (bytes.remaining() < 2 && !isEndOfInput) {
            fillByteBuffer();
        }
        int firstTwoBytes = bytes.remaining() < 2 ? -1 : bytes.getShort(0) & 0xffff;
        if (firstTwoBytes == GZIP_MAGIC) {
            throw new UnreadableTextException(1, 1, "this file is compressed: unpack it first, with gunzip");
        }
        if (bytes.remaining() >= 4 && bytes.getInt(0) == ZIP_MAGIC) {
            throw new UnreadableTextException(
                    1, 1, "this is a zip file, such as a spreadsheet: save it as text, for example as CSV");
        }
        boolean isLittleEndian = firstTwoBytes == 0xfffe || firstTwoBytes > 0xff && (firstTwoBytes & 0xff) == 0;
        boolean isBigEndian = firstTwoBytes == BYTE_ORDER_MARK || firstTwoBytes > 0 && firstTwoBytes <= 0xff;
        decoder = (isLittleEndian
                        ? StandardCharsets.UTF_16LE
                        : isBigEndian ? StandardCharsets.UTF_16BE : StandardCharsets.UTF_8)
                .newDecoder();
    }

    private void fillByteBuffer() throws IOException {
        bytes.compact();
        int count = in.read(bytes.array(), bytes.position(), bytes.remaining());
        isEndOfInput = count < 0;
        bytes.position(bytes.position() + Math.max(0, count)).flip();
    }

    /** Advances the line and column past the newly decoded characters. CR, LF and CRLF each count as one line break. */
    private void advanceLineAndColumn() {
        for (int i = chars.position(); i < chars.limit(); i++) {
            char c = chars.get(i);
            if (c == '\r' || c == '\n' && !isAfterCarriageReturn) {
                line++;
                column = 0;
            } else if (c == '\n') {
                column = 0;
            }
            column++;
            isAfterCarriageReturn = c == '\r';
        }
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
