package kvctl.e2e.web;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Builds an animated WebP file from browser screenshots, which must all have the same size. */
final class AnimatedWebp {
    private static final int ANIMATION_FLAG = 2;
    private static final int NO_BLEND_FLAG = 2;
    private static final int CHUNK_HEADER_BYTES = 8;

    private record Frame(byte[] image, int durationMs) {}

    private final List<Frame> frames = new ArrayList<>();

    /**
     * Adds a frame.
     *
     * @param still a complete WebP file with one lossy image
     */
    void addFrame(byte[] still, int durationMs) {
        frames.add(new Frame(extractImageChunk(still), durationMs));
    }

    /** Extracts the VP8 chunk, including its header, from a WebP file. */
    private static byte[] extractImageChunk(byte[] still) {
        ByteBuffer file = ByteBuffer.wrap(still).order(ByteOrder.LITTLE_ENDIAN);
        int offset = 12;
        while (offset < still.length) {
            int next = offset + CHUNK_HEADER_BYTES + (file.getInt(offset + 4) + 1) / 2 * 2;
            if (new String(still, offset, 4, US_ASCII).equals("VP8 ")) {
                return Arrays.copyOfRange(still, offset, next);
            }
            offset = next;
        }
        throw new IllegalArgumentException("no lossy picture");
    }

    /** Returns the complete WebP file. The animation loops forever. */
    byte[] toBytes() {
        ByteBuffer first = ByteBuffer.wrap(frames.get(0).image()).order(ByteOrder.LITTLE_ENDIAN);
        int size = (first.getShort(14) & 0x3fff) - 1 | (first.getShort(16) & 0x3fff) - 1 << 16;
        int bytes = frames.stream().mapToInt(frame -> 24 + frame.image().length).sum();
        ByteBuffer out = ByteBuffer.allocate(12 + 18 + 14 + bytes).order(ByteOrder.LITTLE_ENDIAN);
        out.put("RIFF".getBytes(US_ASCII)).putInt(out.capacity() - CHUNK_HEADER_BYTES);
        out.put("WEBPVP8X".getBytes(US_ASCII)).putInt(10).putInt(ANIMATION_FLAG);
        putWidthAndHeight(out, size);
        out.put("ANIM".getBytes(US_ASCII)).putInt(6).putInt(0).putShort((short) 0);
        for (Frame frame : frames) {
            out.put("ANMF".getBytes(US_ASCII)).putInt(16 + frame.image().length);
            putInt24(out, 0);
            putInt24(out, 0);
            putWidthAndHeight(out, size);
            putInt24(out, frame.durationMs());
            out.put((byte) NO_BLEND_FLAG).put(frame.image());
        }
        return out.array();
    }

    private static void putWidthAndHeight(ByteBuffer out, int size) {
        putInt24(out, size & 0xffff);
        putInt24(out, size >>> 16);
    }

    private static void putInt24(ByteBuffer out, int number) {
        out.putShort((short) number).put((byte) (number >>> 16));
    }
}
