package kvctl.ops.output;

import java.util.Locale;
import kvctl.protocol.ByteSizeFormat;
import kvctl.text.Bytes;
import kvctl.text.Durations;
import org.jspecify.annotations.Nullable;

/**
 * Describes one column of a command's result.
 *
 * @param name the JSON field name and the CSV and TSV header; it must not change once released
 * @param heading the heading in tables
 * @param kind the type of the column's values
 * @param isOptional whether tables omit the column when the terminal is too narrow for all columns
 */
public record Column(String name, String heading, Kind kind, boolean isOptional) {
    /**
     * The column for the time until a key expires. JSON includes the field only for keys that have a TTL, so the
     * released format of all other keys is unchanged.
     */
    public static final Column TTL = ofDurationMs("ttl_ms", "TTL");

    /** The column for an absolute expiry time, as a Unix time. JSON includes the field only for keys that have one. */
    public static final Column EXPIRES_AT = ofInteger("expires_at_ms");

    /** The type of a column's values, which determines how they are displayed. */
    public enum Kind {
        /** A string column. */
        TEXT,
        /** An integer column. */
        NUMBER,
        /** A column that holds keys or values, given as {@code byte[]}. */
        BYTES,
        /** A size in bytes, which tables display in units such as KiB and MiB. */
        SIZE,
        /** A duration in milliseconds, which tables display in units such as seconds and minutes. */
        MS,
        /** A boolean column. */
        FLAG
    }

    public Column(String name, String heading, Kind kind) {
        this(name, heading, kind, false);
    }

    public static Column ofText(String name) {
        return new Column(name, defaultHeading(name), Kind.TEXT);
    }

    public static Column ofInteger(String name) {
        return new Column(name, defaultHeading(name), Kind.NUMBER);
    }

    public static Column ofKeyOrValue(String name) {
        return new Column(name, defaultHeading(name), Kind.BYTES);
    }

    public static Column ofBoolean(String name) {
        return new Column(name, defaultHeading(name), Kind.FLAG);
    }

    /** Creates a column of sizes in bytes. Its name must end with {@code _bytes}. */
    public static Column ofByteSize(String name, String heading) {
        return new Column(name, heading, Kind.SIZE);
    }

    /** Creates a column of durations in milliseconds. Its name must end with {@code _ms}. */
    public static Column ofDurationMs(String name, String heading) {
        return new Column(name, heading, Kind.MS);
    }

    /** Returns a copy of this column with a different table heading. */
    public Column withHeading(String newHeading) {
        return new Column(name, newHeading, kind, isOptional);
    }

    /** Returns a copy of this column that tables omit when the terminal is too narrow. */
    public Column asOptional() {
        return new Column(name, heading, kind, true);
    }

    /** Returns an empty cell for 0, in a column such as {@link #TTL} where 0 means that there is no value. */
    public static @Nullable Long nullIfZero(long value) {
        return value == 0 ? null : value;
    }

    boolean isRightAligned() {
        return kind == Kind.NUMBER || kind == Kind.SIZE || kind == Kind.MS;
    }

    private static String defaultHeading(String name) {
        return name.toUpperCase(Locale.ROOT).replace('_', ' ');
    }

    /** Formats a value of this column for display in a table. */
    String formatCell(@Nullable Object cell) {
        if (cell == null) {
            return "";
        }
        return switch (kind) {
            case BYTES -> Bytes.toPrintable((byte[]) cell, false);
            case SIZE -> ByteSizeFormat.format(((Number) cell).longValue());
            case MS -> Durations.format(((Number) cell).longValue());
            case TEXT -> Bytes.toPrintable(Bytes.fromText(cell.toString()), false);
            case NUMBER, FLAG -> cell.toString();
        };
    }
}
