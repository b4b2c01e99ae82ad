package org.teavm.classlib.java.security;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.stream.IntStream;

/**
 * A {@link java.security.MessageDigest} for the browser build, which computes only SHA-256 (FIPS 180-4). The browser's
 * own implementation is asynchronous, so the hash ring cannot use it.
 */
public final class TMessageDigest {
    private static final int BLOCK_BYTES = 64;
    private static final int ROUNDS = 64;
    private static final int[] PRIMES = IntStream.range(2, 312)
            .filter(number -> IntStream.range(2, number).noneMatch(divisor -> number % divisor == 0))
            .toArray();
    private static final int[] INITIAL_STATE = Arrays.stream(PRIMES)
            .limit(8)
            .map(prime -> fractionBits(Math.sqrt(prime)))
            .toArray();
    private static final int[] ROUND_CONSTANTS =
            Arrays.stream(PRIMES).map(prime -> fractionBits(Math.cbrt(prime))).toArray();

    private TMessageDigest() {}

    public static TMessageDigest getInstance(String algorithm) {
        if (!algorithm.equals("SHA-256")) {
            throw new IllegalArgumentException("unsupported algorithm: " + algorithm);
        }
        return new TMessageDigest();
    }

    private static int fractionBits(double value) {
        return (int) (long) (value * 0x1p32);
    }

    public byte[] digest(byte[] message) {
        int blocks = (message.length + Long.BYTES) / BLOCK_BYTES + 1;
        ByteBuffer padded =
                ByteBuffer.allocate(blocks * BLOCK_BYTES).put(message).put((byte) 0x80);
        padded.putLong(padded.capacity() - Long.BYTES, (long) message.length * Byte.SIZE);
        int[] state = INITIAL_STATE.clone();
        for (int block = 0; block < blocks; block++) {
            compress(state, padded, block * BLOCK_BYTES);
        }
        byte[] hash = new byte[state.length * Integer.BYTES];
        ByteBuffer output = ByteBuffer.wrap(hash);
        for (int word : state) {
            output.putInt(word);
        }
        return hash;
    }

    private static void compress(int[] state, ByteBuffer input, int offset) {
        int[] schedule = new int[ROUNDS];
        int[] v = state.clone();
        for (int t = 0; t < ROUNDS; t++) {
            schedule[t] = t < 16
                    ? input.getInt(offset + t * Integer.BYTES)
                    : schedule[t - 16]
                            + smallSigma(schedule[t - 15], 7, 18, 3)
                            + schedule[t - 7]
                            + smallSigma(schedule[t - 2], 17, 19, 10);
            int first = v[7]
                    + bigSigma(v[4], 6, 11, 25)
                    + ((v[4] & v[5]) ^ (~v[4] & v[6]))
                    + ROUND_CONSTANTS[t]
                    + schedule[t];
            int second = bigSigma(v[0], 2, 13, 22) + ((v[0] & v[1]) ^ (v[0] & v[2]) ^ (v[1] & v[2]));
            System.arraycopy(v, 0, v, 1, 7);
            v[4] += first;
            v[0] = first + second;
        }
        for (int i = 0; i < state.length; i++) {
            state[i] += v[i];
        }
    }

    private static int smallSigma(int x, int firstRotation, int secondRotation, int shift) {
        return Integer.rotateRight(x, firstRotation) ^ Integer.rotateRight(x, secondRotation) ^ (x >>> shift);
    }

    private static int bigSigma(int x, int firstRotation, int secondRotation, int thirdRotation) {
        return Integer.rotateRight(x, firstRotation)
                ^ Integer.rotateRight(x, secondRotation)
                ^ Integer.rotateRight(x, thirdRotation);
    }
}
