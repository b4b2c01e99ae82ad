package kvctl.sim;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.function.IntFunction;
import java.util.function.Supplier;

/**
 * The event trace of a simulation run. Events are always mixed into a hash, and are also kept as rows of text if
 * recording is enabled. The columns are explained in {@code node/docs/test-reference.md}.
 */
public final class Trace {
    /** The maximum number of text rows that the trace retains. The oldest rows are discarded first. */
    private static final int MAX_ROWS = 20_000;

    private final ArrayDeque<String> rows = new ArrayDeque<>();
    private long hash = 1;
    private boolean recording;
    private int nodes;
    private IntFunction<String> stateFormatter = nodeId -> "";
    private String[] lastShownStates = new String[0];

    /** Returns a hash of all events so far. Two runs with the same hash executed the same events. */
    public long hash() {
        return hash;
    }

    /**
     * Starts recording the trace as rows of text. Each node has a column that shows the result of
     * {@code nodeStateFormatter} whenever it changes.
     */
    public void startRecording(int nodeCount, IntFunction<String> nodeStateFormatter) {
        recording = true;
        nodes = nodeCount;
        stateFormatter = nodeStateFormatter;
        lastShownStates = new String[nodeCount + 1];
    }

    /**
     * Mixes an event into the hash and, if recording is enabled, adds a row for it. A {@code nodeId} of 0 means that
     * the event belongs to no particular node.
     */
    public void addEvent(long timeUs, int nodeId, long digest, Supplier<String> text) {
        hash = mixIntoHash(mixIntoHash(mixIntoHash(hash, timeUs), nodeId), digest);
        if (recording) {
            recordTextRow(timeUs, text.get());
        }
    }

    /**
     * Adds a text row to the trace without changing the trace hash, if recording is enabled. Used for information that
     * follows from events that are already hashed.
     */
    public void addComment(long timeUs, Supplier<String> text) {
        if (recording) {
            recordTextRow(timeUs, text.get());
        }
    }

    private void recordTextRow(long timeUs, String text) {
        StringBuilder row = new StringBuilder(String.format("%6d.%03d ", timeUs / 1000, timeUs % 1000));
        for (int nodeId = 1; nodeId <= nodes; nodeId++) {
            String state = stateFormatter.apply(nodeId);
            row.append(String.format(" %-12s", state.equals(lastShownStates[nodeId]) ? "." : state));
            lastShownStates[nodeId] = state;
        }
        rows.add(row.append(' ').append(text).toString());
        if (rows.size() > MAX_ROWS) {
            rows.remove();
        }
    }

    /** Returns the recorded rows of the trace, preceded by a header line with the column names. */
    public String format() {
        StringBuilder text = new StringBuilder(String.format("%10s ", "ms"));
        for (int nodeId = 1; nodeId <= nodes; nodeId++) {
            text.append(String.format(" %-12s", "S" + nodeId));
        }
        text.append(" event\n");
        rows.forEach(row -> text.append(row).append('\n'));
        return text.toString();
    }

    /** Removes and returns the trace rows recorded since the last call, without a header line. */
    String drainTextRows() {
        StringBuilder text = new StringBuilder();
        rows.forEach(row -> text.append(row).append('\n'));
        rows.clear();
        return text.toString();
    }

    /** Discards all but the last {@code count} rows of the trace and returns those, preceded by the header line. */
    public String keepLastRowsAndFormat(int count) {
        while (rows.size() > count) {
            rows.remove();
        }
        return format();
    }

    /** Mixes a value into a running hash, using the finalizer of MurmurHash3. */
    public static long mixIntoHash(long hash, long value) {
        long mixed = hash * 0x9E3779B97F4A7C15L + value;
        mixed = (mixed ^ (mixed >>> 33)) * 0xFF51AFD7ED558CCDL;
        mixed = (mixed ^ (mixed >>> 33)) * 0xC4CEB9FE1A85EC53L;
        return mixed ^ (mixed >>> 33);
    }

    /** Mixes bytes into a running hash. */
    public static long mixIntoHash(long hash, byte[] bytes) {
        long mixed = mixIntoHash(hash, bytes.length);
        ByteBuffer buffer = ByteBuffer.wrap(bytes);
        int i = 0;
        for (; i + 8 <= bytes.length; i += 8) {
            mixed = mixIntoHash(mixed, buffer.getLong(i));
        }
        for (; i < bytes.length; i++) {
            mixed = mixIntoHash(mixed, bytes[i]);
        }
        return mixed;
    }
}
