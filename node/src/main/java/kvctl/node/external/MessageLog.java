package kvctl.node.external;

import java.io.BufferedWriter;
import java.io.IOException;
import java.io.OutputStreamWriter;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * A rolling log of the most recent messages in a cluster of external programs. It stores one {@link LoggedMessage} per
 * line in files that other commands read. The file {@code messages-N.tsv} is written while the sequence numbers are in
 * the Nth block of {@value #BLOCK}, and only the last two files are retained. Every start of the program host begins a
 * new block. Confined to the program host's thread.
 */
public final class MessageLog {
    public static final int BLOCK = 200_000;

    private final Path folder;
    private long block;
    private long lastNumber;
    private Writer out = Writer.nullWriter();
    private IOException failure;

    MessageLog(Path folder) throws IOException {
        this.folder = folder;
        List<Path> files = files(folder);
        begin(files.isEmpty() ? 0 : block(files.get(files.size() - 1)) + 1);
        lastNumber = block * BLOCK;
    }

    /** Returns the message log files in a program host's directory, oldest first. */
    public static List<Path> files(Path folder) throws IOException {
        try (Stream<Path> all = Files.list(folder)) {
            return all.filter(file -> file.getFileName().toString().matches("messages-[0-9]{1,12}\\.tsv"))
                    .sorted(Comparator.comparingLong(MessageLog::block))
                    .toList();
        } catch (NoSuchFileException e) {
            return List.of();
        }
    }

    /** Returns the block number in the name of a log file returned by {@link #files}. */
    public static long block(Path file) {
        return Long.parseLong(file.getFileName().toString().replaceAll("[^0-9]", ""));
    }

    static long nowUs() {
        Instant now = Instant.now();
        return now.getEpochSecond() * 1_000_000 + now.getNano() / 1000;
    }

    long lastNumber() {
        return lastNumber;
    }

    /** Allocates a message sequence number that has never been used in this cluster. */
    long nextNumber() {
        return ++lastNumber;
    }

    void add(long number, long sentUs, String from, MaelstromMessage packet, LoggedMessage.Fate fate) {
        try {
            if (lastNumber / BLOCK > block) {
                begin(lastNumber / BLOCK);
            }
            out.write(
                    new LoggedMessage(number, sentUs, nowUs(), from, packet.dest(), packet.type(), fate, packet.body())
                            .line());
        } catch (IOException e) {
            failure = e;
        }
    }

    private void begin(long next) throws IOException {
        block = next;
        Writer before = out;
        out = Writer.nullWriter();
        before.close();
        List<Path> files = files(folder);
        for (Path file : files.subList(0, Math.max(0, files.size() - 1))) {
            Files.delete(file);
        }
        Path file = folder.resolve("messages-" + block + ".tsv");
        out = new BufferedWriter(new OutputStreamWriter(Files.newOutputStream(file), StandardCharsets.UTF_8), 1 << 16);
    }

    /**
     * Flushes buffered log lines to the file.
     *
     * @throws IOException if any message could not be logged since the previous flush; messages are delivered
     *     regardless
     */
    void flush() throws IOException {
        IOException before = failure;
        failure = null;
        out.flush();
        if (before != null) {
            throw before;
        }
    }
}
