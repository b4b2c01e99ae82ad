package kvctl.cli.command.repl;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import kvctl.client.KvClient;
import kvctl.client.Scan;
import kvctl.protocol.Response;
import kvctl.text.Bytes;

/** Finds the keys that tab completion offers. */
final class KeySampler {
    private static final int MAX_SCANNED_KEYS = 50;

    private KeySampler() {}

    /**
     * Returns the first keys that start with the prefix, or an empty list if that fails or takes longer than
     * {@code waitMs}. Tab inserts the common prefix of its candidates, so later keys are added until the sample has the
     * same common prefix as all matching keys.
     */
    static List<byte[]> sample(KvClient client, String prefixText, long waitMs) {
        byte[] prefix = Bytes.fromText(prefixText);
        long deadlineNs = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(waitMs);
        try {
            List<byte[]> keys = readKeys(client.scan(prefix, new byte[0], MAX_SCANNED_KEYS), deadlineNs);
            boolean mayHaveMore = keys.size() == MAX_SCANNED_KEYS;
            while (mayHaveMore) {
                byte[] from = successorOfCommonPrefix(keys.get(0), keys.getLast());
                mayHaveMore =
                        from.length > prefix.length && keys.addAll(readKeys(client.scan(prefix, from, 1), deadlineNs));
            }
            return keys;
        } catch (ExecutionException | TimeoutException e) {
            return List.of();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return List.of();
        }
    }

    /** Reads one page of the scan at a time, because the values may be large. */
    private static List<byte[]> readKeys(Scan scan, long deadlineNs)
            throws ExecutionException, TimeoutException, InterruptedException {
        List<byte[]> keys = new ArrayList<>();
        List<Response.Row> page;
        do {
            page = scan.next().get(deadlineNs - System.nanoTime(), TimeUnit.NANOSECONDS);
            page.forEach(row -> keys.add(row.key()));
        } while (!page.isEmpty());
        return keys;
    }

    /**
     * Returns the smallest key above all keys with the common prefix of two different keys, or an empty array if there
     * is none.
     */
    private static byte[] successorOfCommonPrefix(byte[] first, byte[] last) {
        int length = Arrays.mismatch(first, last);
        while (length > 0 && first[length - 1] == (byte) 0xff) {
            length--;
        }
        byte[] successor = Arrays.copyOf(first, length);
        if (length > 0) {
            successor[length - 1]++;
        }
        return successor;
    }
}
