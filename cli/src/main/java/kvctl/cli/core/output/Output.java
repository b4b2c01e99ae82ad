package kvctl.cli.core.output;

/**
 * How results are shown.
 *
 * @param header csv and tsv begin with the columns' names
 * @param vertical tables show one line per cell
 * @param color auto, always or never
 * @param quiet results and errors only
 * @param debug errors with their stack traces
 */
public record Output(
        Format format, boolean header, boolean vertical, String color, boolean pager, boolean quiet, boolean debug) {
    /** The same in another format. */
    public Output in(Format other) {
        return new Output(other, header, vertical, color, pager, quiet, debug);
    }

    /** The same with tables of one line per cell, or without. */
    public Output vertical(boolean on) {
        return new Output(format, header, on, color, pager, quiet, debug);
    }
}
