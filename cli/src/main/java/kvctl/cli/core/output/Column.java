package kvctl.cli.core.output;

import java.util.Locale;
import kvctl.protocol.SizeText;
import kvctl.text.Bytes;
import kvctl.text.Durations;

/**
 * One column of a result.
 *
 * @param name as in JSON and in the header row of csv and tsv; frozen once released
 * @param heading as in tables
 * @param kind what stands in it
 * @param ifRoom tables leave it out on terminals that are too narrow for all
 */
public record Column(String name, String heading, Kind kind, boolean ifRoom) {
    /** The time until a key ends. JSON has the field only for keys with an end, so all others keep their released form. */
    public static final Column TTL = ms("ttl_ms", "TTL");

    /** What a column holds, and so how it is shown. */
    public enum Kind {
        /** Text. */
        TEXT,
        /** A whole number. */
        NUMBER,
        /** A key or a value: {@code byte[]}. */
        BYTES,
        /** A number of bytes; tables show KiB and MiB. */
        SIZE,
        /** A number of milliseconds; tables show seconds and minutes. */
        MS,
        /** True or false. */
        FLAG
    }

    public Column(String name, String heading, Kind kind) {
        this(name, heading, kind, false);
    }

    public static Column text(String name) {
        return new Column(name, heading(name), Kind.TEXT);
    }

    public static Column number(String name) {
        return new Column(name, heading(name), Kind.NUMBER);
    }

    public static Column bytes(String name) {
        return new Column(name, heading(name), Kind.BYTES);
    }

    public static Column flag(String name) {
        return new Column(name, heading(name), Kind.FLAG);
    }

    /** @param name ends with {@code _bytes} */
    public static Column size(String name, String heading) {
        return new Column(name, heading, Kind.SIZE);
    }

    /** @param name ends with {@code _ms} */
    public static Column ms(String name, String heading) {
        return new Column(name, heading, Kind.MS);
    }

    /** The same under another heading. */
    public Column as(String newHeading) {
        return new Column(name, newHeading, kind, ifRoom);
    }

    /** The same, but the first to go where there is little room. */
    public Column onlyIfRoom() {
        return new Column(name, heading, kind, true);
    }

    /** The cell of {@link #TTL}. @param ms 0: the key has no end */
    public static Long ttl(long ms) {
        return ms == 0 ? null : ms;
    }

    boolean alignsRight() {
        return kind == Kind.NUMBER || kind == Kind.SIZE || kind == Kind.MS;
    }

    private static String heading(String name) {
        return name.toUpperCase(Locale.ROOT).replace('_', ' ');
    }

    /** A cell of a table. */
    String shown(Object cell) {
        if (cell == null) {
            return "";
        }
        return switch (kind) {
            case BYTES -> Bytes.shown((byte[]) cell, false);
            case SIZE -> SizeText.of(((Number) cell).longValue());
            case MS -> Durations.text(((Number) cell).longValue());
            case TEXT -> Bytes.shown(Bytes.of(cell.toString()), false);
            case NUMBER, FLAG -> cell.toString();
        };
    }
}
