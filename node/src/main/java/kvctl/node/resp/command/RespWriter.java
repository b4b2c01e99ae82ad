package kvctl.node.resp.command;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBuf;

/** Encodes replies into a buffer in RESP2 or RESP3. */
public final class RespWriter {
    private static final byte[] CRLF = {'\r', '\n'};

    private final ByteBuf out;
    private final boolean isResp3;

    public RespWriter(ByteBuf out, boolean isResp3) {
        this.out = out;
        this.isResp3 = isResp3;
    }

    public void writeSimpleString(String text) {
        writeLine('+', text);
    }

    public void writeError(String message) {
        writeLine('-', message.replaceAll("[\r\n]+", " "));
    }

    private void writeLine(char type, String text) {
        out.writeByte(type);
        out.writeCharSequence(text, UTF_8);
        out.writeBytes(CRLF);
    }

    public void writeInteger(long number) {
        writeHeader(':', number);
    }

    public void writeBulkString(byte[] value) {
        writeHeader('$', value.length);
        out.writeBytes(value).writeBytes(CRLF);
    }

    /** Writes only the header of a bulk string. The caller sends the bytes and the final CRLF. */
    public void writeBulkHeader(int length) {
        writeHeader('$', length);
    }

    public void writeUtf8BulkString(String text) {
        writeBulkString(text.getBytes(UTF_8));
    }

    public void writeNil() {
        writeNil('$');
    }

    public void writeNilArray() {
        writeNil('*');
    }

    private void writeNil(char type) {
        if (isResp3) {
            out.writeByte('_').writeBytes(CRLF);
        } else {
            writeHeader(type, -1);
        }
    }

    /** Writes the header of an array. The caller then writes {@code size} elements. */
    public void writeArrayHeader(int size) {
        writeHeader('*', size);
    }

    /**
     * Writes the header of a push message with {@code size} elements, which is not the reply to any command. In RESP2
     * it is encoded as an array.
     */
    public void writePushHeader(int size) {
        writeHeader(isResp3 ? '>' : '*', size);
    }

    /**
     * Writes the header of a map. The caller then writes {@code size} key-value pairs. In RESP2 it is encoded as a flat
     * array.
     */
    public void writeMapHeader(int size) {
        writeHeader(isResp3 ? '%' : '*', isResp3 ? size : 2L * size);
    }

    private void writeHeader(char type, long number) {
        out.writeByte(type);
        if (number >= 0 && number < 10) {
            out.writeByte((int) ('0' + number));
        } else {
            out.writeCharSequence(Long.toString(number), UTF_8);
        }
        out.writeBytes(CRLF);
    }
}
