package kvctl.node.external;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.List;
import kvctl.text.Bytes;

/**
 * Something that a program did wrong.
 *
 * @param atMs since 1970
 * @param text one sentence or two, which name the node; safe to print
 */
public record ProgramDiagnostic(long atMs, String node, Kind kind, String text) {
    static final String FILE = "remarks.tsv";

    /** The subject of a remark. */
    public enum Kind {
        /** A line of its output is no message. */
        OUTPUT,
        /** It answers nothing, and writes nothing else either. */
        SILENCE,
        /** It writes to somebody who does not exist. */
        DEST,
        /** A reply fits no request. */
        REPLY,
        /** It has ended, or did not start. */
        END,
        /** The program's report of its state can't be read. */
        STATE,
        /** The program's report of its state breaks a rule of Raft. */
        RAFT,
        /** The stage itself has a problem. */
        STAGE
    }

    public ProgramDiagnostic {
        text = Bytes.shown(Bytes.of(text), false);
    }

    /** The first break of a rule of Raft and the latest remarks, since the stage of this folder was started; the oldest first. */
    public static List<ProgramDiagnostic> read(Path folder) {
        try {
            return Files.readAllLines(folder.resolve(FILE), StandardCharsets.UTF_8).stream()
                    .map(line -> line.split("\t", 4))
                    .filter(fields -> fields.length == 4)
                    .map(fields -> new ProgramDiagnostic(
                            Long.parseLong(fields[0]), fields[1], Kind.valueOf(fields[2]), fields[3]))
                    .toList();
        } catch (NoSuchFileException | IllegalArgumentException e) {
            return List.of();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    String line() {
        return atMs + "\t" + node + "\t" + kind + "\t" + text;
    }

    /** The text with its time of day: {@code 14:03:07.215 n2 ...}. */
    public String told() {
        return timeOfDay(atMs) + " " + text;
    }

    public static String timeOfDay(long atMs) {
        return DateTimeFormatter.ofPattern("HH:mm:ss.SSS")
                .format(Instant.ofEpochMilli(atMs).atZone(ZoneId.systemDefault()));
    }
}
