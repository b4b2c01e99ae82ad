package kvctl.text;

import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;

/**
 * Text that people saved: in UTF-8 or, as Windows does, in UTF-16, with a mark at its beginning or without. Other bytes are
 * refused with their place, because which code page they are of can only be guessed. Takes no more of a stream than is there,
 * so that a pipe can be read line by line.
 */
public final class TextDecoder extends Reader {
    private static final char MARK = '\ufeff';
    private static final int GZIP = 0x1f8b;
    private static final int ZIP = 0x504b0304;

    /** The bytes are no text. The message says what they are and what to do, without the place. */
    public static final class Unreadable extends IOException {
        private static final long serialVersionUID = 1;

        private final int line;
        private final int column;

        Unreadable(int line, int column, String message) {
            super(message);
            this.line = line;
            this.column = column;
        }

        /** From 1. */
        public int line() {
            return line;
        }

        /** From 1. */
        public int column() {
            return column;
        }
    }

    private final InputStream in;
    private final ByteBuffer bytes = ByteBuffer.allocate(8192).flip();
    private final CharBuffer chars = CharBuffer.allocate(8192).flip();
    private CharsetDecoder decoder;
    private boolean isStart = true;
    private boolean isEnded;
    private int line = 1;
    private int column = 1;
    private boolean isBehindReturn;

    public TextDecoder(InputStream in) {
        this.in = in;
    }

    /** All of a file. */
    public static String read(Path file) throws IOException {
        try (Reader reader = new TextDecoder(Files.newInputStream(file))) {
            StringWriter text = new StringWriter();
            reader.transferTo(text);
            return text.toString();
        }
    }

    @Override
    public int read(char[] target, int from, int length) throws IOException {
        while (!chars.hasRemaining()) {
            if (!decode()) {
                return -1;
            }
        }
        int count = Math.min(length, chars.remaining());
        chars.get(target, from, count);
        return count;
    }

    /** False: nobody knows when more will come. */
    @Override
    public boolean ready() throws IOException {
        return chars.hasRemaining() || in.available() > 0;
    }

    /** False: that was all. */
    private boolean decode() throws IOException {
        if (decoder == null) {
            begin();
        }
        chars.clear();
        CoderResult result = decoder.decode(bytes, chars, isEnded);
        chars.flip();
        if (isStart && chars.hasRemaining()) {
            isStart = false;
            chars.position(chars.get(0) == MARK ? 1 : 0);
        }
        count();
        if (chars.hasRemaining()) {
            return true; // What is wrong behind it is told when it is its turn.
        }
        if (result.isError()) {
            String value = String.format(Locale.ROOT, "0x%02X", bytes.get(bytes.position()));
            String charset = decoder.charset().name().replaceFirst("[LB]E$", "");
            throw new Unreadable(line, column, "the byte " + value + " is not " + charset + ": save the text as UTF-8");
        }
        if (!isEnded) {
            fill();
            return true;
        }
        return false;
    }

    /** Finds out what the bytes are. Without a mark, every other one of UTF-16 is 0, at least in the first character. */
    private void begin() throws IOException {
        while (bytes.remaining() < 2 && !isEnded) {
            fill();
        }
        int first = bytes.remaining() < 2 ? -1 : bytes.getShort(0) & 0xffff;
        if (first == GZIP) {
            throw new Unreadable(1, 1, "this file is compressed: unpack it first, with gunzip");
        }
        if (bytes.remaining() >= 4 && bytes.getInt(0) == ZIP) {
            throw new Unreadable(
                    1, 1, "this is a zip file, such as a spreadsheet: save it as text, for example as CSV");
        }
        boolean isLittle = first == 0xfffe || first > 0xff && (first & 0xff) == 0;
        boolean isBig = first == MARK || first > 0 && first <= 0xff;
        decoder = (isLittle ? StandardCharsets.UTF_16LE : isBig ? StandardCharsets.UTF_16BE : StandardCharsets.UTF_8)
                .newDecoder();
    }

    private void fill() throws IOException {
        bytes.compact();
        int count = in.read(bytes.array(), bytes.position(), bytes.remaining());
        isEnded = count < 0;
        bytes.position(bytes.position() + Math.max(0, count)).flip();
    }

    /** Where the next character stands, whichever system ended the lines. */
    private void count() {
        for (int i = chars.position(); i < chars.limit(); i++) {
            char c = chars.get(i);
            if (c == '\r' || c == '\n' && !isBehindReturn) {
                line++;
                column = 0;
            } else if (c == '\n') {
                column = 0;
            }
            column++;
            isBehindReturn = c == '\r';
        }
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
