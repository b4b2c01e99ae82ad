package kvctl.node.resp.command;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBuf;

/** Encodes replies into a buffer in RESP2 or RESP3. */
public final class RespWriter {
    private static final byte[] END = {'\r', '\n'};

    private final ByteBuf out;
    private final boolean three;

    public RespWriter(ByteBuf out, boolean three) {
        this.out = out;
        this.three = three;
    }

    public void simple(String text) {
        line('+', text);
    }

    public void error(String message) {
        line('-', message.replaceAll("[\r\n]+", " "));
    }

    private void line(char kind, String text) {
        out.writeByte(kind);
        out.writeCharSequence(text, UTF_8);
        out.writeBytes(END);
    }

    public void number(long number) {
        head(':', number);
    }

    public void bulk(byte[] value) {
        head('$', value.length);
        out.writeBytes(value).writeBytes(END);
    }

    /** Writes only the header of a bulk string. The caller sends the bytes and the final CRLF. */
    public void bulkHeader(int length) {
        head('$', length);
    }

    public void text(String text) {
        bulk(text.getBytes(UTF_8));
    }

    public void nil() {
        nil('$');
    }

    public void nilArray() {
        nil('*');
    }

    private void nil(char kind) {
        if (three) {
            out.writeByte('_').writeBytes(END);
        } else {
            head(kind, -1);
        }
    }

    /** Writes the header of an array. The caller then writes {@code size} elements. */
    public void array(int size) {
        head('*', size);
    }

    /**
     * Writes the header of a push message with {@code size} elements, which is not the reply to any command. In RESP2
     * it is encoded as an array.
     */
    public void push(int size) {
        head(three ? '>' : '*', size);
    }

    /**
     * Writes the header of a map. The caller then writes {@code size} key-value pairs. In RESP2 it is encoded as a flat
     * array.
     */
    public void map(int size) {
        head(three ? '%' : '*', three ? size : 2L * size);
    }

    private void head(char kind, long number) {
        out.writeByte(kind);
        if (number >= 0 && number < 10) {
            out.writeByte((int) ('0' + number));
        } else {
            out.writeCharSequence(Long.toString(number), UTF_8);
        }
        out.writeBytes(END);
    }
}
