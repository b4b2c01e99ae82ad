package kvctl.cli.core.shell;

import java.util.List;
import java.util.Locale;
import kvctl.cli.core.output.Column;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.protocol.Response;
import kvctl.text.Durations;
import kvctl.text.UserException;

/** The words of consistency: how users ask for more or less of it, and how answers tell that there was less. */
public final class Consistency {
    public static final List<String> LEVELS = List.of("linearizable", "lease", "stale", "stale:500ms");
    public static final List<String> ACKS = List.of("quorum", "leader");

    private Consistency() {}

    /**
     * Reads {@code linearizable}, {@code lease}, {@code stale} or {@code stale:500ms}.
     *
     * @throws UserException (usage) if it is something else
     */
    public static Reads reads(String word) {
        Reads reads = Reads.of(word);
        if (reads == null) {
            throw UserException.usage(
                    "'" + word + "' is not a way to read.",
                    "linearizable, lease, stale, or with a limit of age stale:500ms");
        }
        return reads;
    }

    /** @throws UserException (usage) if it is neither {@code quorum} nor {@code leader} */
    public static Ack ack(String word) {
        Ack ack = Ack.of(word);
        if (ack == null) {
            throw UserException.usage(
                    "A write is acknowledged by the quorum or by the leader, not by '" + word + "'.",
                    "--ack quorum or --ack leader");
        }
        return ack;
    }

    /** As {@link #reads(String)} takes it; null if nothing was asked for. */
    public static String word(Reads reads) {
        return reads == null
                ? null
                : word(reads.level()) + (reads.maxAgeMs() == 0 ? "" : ":" + reads.maxAgeMs() + "ms");
    }

    /** In small letters; null if nothing was asked for. */
    public static String word(Enum<?> level) {
        return level == null ? null : level.name().toLowerCase(Locale.ROOT);
    }

    /** {@code stale: n3 as of index 1042, term 3, last contact with the leader 84 ms ago}, of an answer that promises less. */
    static String text(Result result) {
        Response.Relaxed relaxed = result.relaxed();
        boolean leads = relaxed.level() == Freshness.Level.LEASE;
        String heard = relaxed.heardMs() < 0
                ? "no contact since it started"
                : "last contact with " + (leads ? "a majority " : "the leader ") + Durations.text(relaxed.heardMs())
                        + " ago";
        return word(relaxed.level()) + ": " + result.node() + " as of index " + result.index() + ", term "
                + relaxed.term() + ", " + heard;
    }

    /** Says beside a result on a terminal what it promises less; nothing if that is nothing. */
    public static void tell(Shell shell, Result result) {
        if (result != null && result.relaxed() != null && shell.console().errIsTty()) {
            shell.note(text(result));
        }
    }

    /** Adds what {@link #text} says to a row; nothing if the answer is linearizable. */
    public static void describe(Result result, List<Column> columns, List<Object> cells) {
        Response.Relaxed relaxed = result.relaxed();
        if (relaxed == null) {
            return;
        }
        columns.addAll(List.of(
                Column.text("read"),
                Column.text("node"),
                Column.number("term"),
                Column.ms("heard_ms", "LAST CONTACT")));
        cells.add(word(relaxed.level()));
        cells.add(result.node());
        cells.add(relaxed.term());
        cells.add(relaxed.heardMs() < 0 ? null : relaxed.heardMs());
    }
}
