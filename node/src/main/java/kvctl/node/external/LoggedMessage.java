package kvctl.node.external;

import java.util.Locale;
import java.util.regex.Pattern;
import kvctl.text.Bytes;

/**
 * A message between programs, or between one and a client, and what came of it. Its texts are the program's: whoever shows them
 * has to escape them.
 *
 * @param number counts the messages of a cluster. One that is {@link Fate#HELD} is logged again when it arrives or is lost, and
 *     one that a fault duplicates arrives several times
 * @param sentUs microseconds since 1970
 * @param loggedUs when it met its fate
 * @param from node, client ({@code c1}) or service ({@code lin-kv}) that sent it
 * @param body JSON, cut after {@value #BODY_CHARS} characters
 */
public record LoggedMessage(
        long number, long sentUs, long loggedUs, String from, String to, String type, Fate fate, String body) {
    static final int BODY_CHARS = 400;

    private static final int WORD_CHARS = 40;
    private static final int FIELDS = 8;
    private static final Pattern CLIENT = Pattern.compile("c[0-9]{1,9}");

    /** The outcome of sending a message. */
    public enum Fate {
        /** The receiver can read it; one that is paused does so later. */
        ARRIVED,
        /** A fault delays it. */
        HELD,
        /** Its link was cut. */
        CUT,
        /** A fault dropped it, or there was no room for it. */
        DROPPED,
        /** The receiver does not run, or does not exist. */
        UNHEARD;

        private final String word = name().toLowerCase(Locale.ROOT);

        public String word() {
            return word;
        }
    }

    /** The name is that of a client. */
    public static boolean isClient(String name) {
        return CLIENT.matcher(name).matches();
    }

    /** A line of the log, with its end: the fields with tabs between them. */
    String line() {
        return number + "\t" + sentUs + "\t" + loggedUs + "\t" + cut(from, WORD_CHARS) + "\t" + cut(to, WORD_CHARS)
                + "\t" + cut(type, WORD_CHARS) + "\t" + fate.word + "\t" + cut(body, BODY_CHARS) + "\n";
    }

    /** The beginning of a program's text, on one line and without tabs. */
    static String cut(String text, int most) {
        boolean splitsPair = text.length() > most && Character.isHighSurrogate(text.charAt(most - 1));
        String begin = text.length() <= most ? text : text.substring(0, splitsPair ? most - 1 : most) + "...";
        return begin.replace('\t', ' ').replace('\n', ' ').replace('\r', ' ');
    }

    /** The beginning of a program's text, safe to print. */
    public static String shown(String text, int most) {
        return Bytes.shown(Bytes.of(cut(text, most)), false);
    }

    /** Reads a line of the log, without its end; null if it is damaged. */
    public static LoggedMessage parse(String line) {
        String[] fields = line.split("\t", FIELDS);
        try {
            return fields.length < FIELDS
                    ? null
                    : new LoggedMessage(
                            Long.parseLong(fields[0]),
                            Long.parseLong(fields[1]),
                            Long.parseLong(fields[2]),
                            fields[3],
                            fields[4],
                            fields[5],
                            Fate.valueOf(fields[6].toUpperCase(Locale.ROOT)),
                            fields[7]);
        } catch (IllegalArgumentException e) {
            return null;
        }
    }
}
