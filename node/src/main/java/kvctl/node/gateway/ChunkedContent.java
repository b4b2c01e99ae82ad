package kvctl.node.gateway;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.util.ArrayDeque;

/**
 * An outbound message for an HTTP or RESP connection that is encoded one chunk at a time, as the client reads it (see {@link
 * ChunkedWriter}). It refers to its source arrays without copying them, and can be written once. The caller counts those arrays in a
 * memory budget until the write completes.
 */
public final class ChunkedContent {
    /**
     * The size of one encoded chunk, which is all the buffer memory that a connection needs to write content of any
     * size.
     */
    public static final int CHUNK_BYTES = 32 << 10;

    /**
     * The number of source bytes encoded at a time. It is a multiple of three, so that slices can be Base64-encoded
     * separately.
     */
    private static final int SLICE_BYTES = 1536;

    /** The largest factor by which encoding can grow a slice: JSON needs six bytes to escape a control character. */
    private static final int MAX_EXPANSION = 6;

    /** Encodes any slice of an array, independently of the other slices, to at most six times its size. */
    public interface SliceEncoder {
        void encode(byte[] source, int offset, int length, ByteBuf out);
    }

    private record Part(byte[] source, SliceEncoder encoder) {}

    private final ArrayDeque<Part> parts = new ArrayDeque<>();
    private int offset;

    /** Appends bytes that are written unchanged. */
    public ChunkedContent add(byte[] bytes) {
        return add(bytes, (source, from, length, out) -> out.writeBytes(source, from, length));
    }

    public ChunkedContent add(byte[] source, SliceEncoder encoder) {
        parts.add(new Part(source, encoder));
        return this;
    }

    boolean hasNextChunk() {
        return !parts.isEmpty();
    }

    ByteBuf nextChunk(ByteBufAllocator allocator) {
        ByteBuf chunk = allocator.buffer(CHUNK_BYTES);
        while (!parts.isEmpty() && chunk.writableBytes() >= MAX_EXPANSION * SLICE_BYTES) {
            Part part = parts.peek();
            int length = Math.min(SLICE_BYTES, part.source.length - offset);
            part.encoder.encode(part.source, offset, length, chunk);
            offset += length;
            if (offset == part.source.length) {
                parts.remove();
                offset = 0;
            }
        }
        return chunk;
    }
}
