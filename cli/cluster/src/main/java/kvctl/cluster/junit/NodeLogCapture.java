package kvctl.cluster.junit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.cluster.process.LogTail;

/** Collects the lines that are appended to log files after its creation, for a failure report. Not thread-safe. */
final class NodeLogCapture {
    private static final int MAX_LINES_PER_FILE = 100;
    private static final int MAX_LINE_LENGTH = 500;

    private final Map<String, LogTail> tails = new LinkedHashMap<>();

    /** Starts capturing a file, whose lines will appear under the given heading. */
    void add(String heading, Path file) {
        LogTail tail = new LogTail(file);
        try {
            tail.skipToEnd();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        tails.put(heading, tail);
    }

    /** Returns the last new lines of each file that has any. */
    String report() {
        StringBuilder report = new StringBuilder();
        tails.forEach((heading, tail) -> {
            try {
                appendNewLines(report, heading, tail);
            } catch (IOException e) {
                report.append("--- " + heading + " cannot be read: " + e + "\n");
            }
        });
        return report.isEmpty() ? "The nodes logged nothing.\n" : report.toString();
    }

    private static void appendNewLines(StringBuilder report, String heading, LogTail tail) throws IOException {
        Deque<String> lastLines = new ArrayDeque<>();
        long omitted = 0;
        for (List<String> lines = tail.readNewLines(); !lines.isEmpty(); lines = tail.readNewLines()) {
            lastLines.addAll(lines);
            while (lastLines.size() > MAX_LINES_PER_FILE) {
                lastLines.removeFirst();
                omitted++;
            }
        }
        if (lastLines.isEmpty()) {
            return;
        }
        report.append("--- " + heading + (omitted == 0 ? "" : " (" + omitted + " earlier lines omitted)") + "\n");
        for (String line : lastLines) {
            report.append(line.length() > MAX_LINE_LENGTH ? line.substring(0, MAX_LINE_LENGTH) + "..." : line)
                    .append('\n');
        }
    }
}
