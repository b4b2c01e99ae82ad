package kvctl.ops.output;

/** Shows long text in the user's pager. */
public final class Pager {
    private static final int DEFAULT_HEIGHT = 24;

    /** A program that shows text one screen at a time. */
    public interface Program {
        /** Returns false if there is no such program, or if it has failed. */
        boolean show(Iterable<String> chunks);
    }

    private Pager() {}

    /**
     * Prints text to standard output, or shows it in a pager if that is allowed and the text is longer than the screen.
     *
     * @param chunks the text, which may be iterated more than once
     */
    public static void print(Console console, boolean mayUsePager, Iterable<String> chunks) {
        if (!mayUsePager || !tryShow(console, chunks)) {
            chunks.forEach(console::print);
            console.flush();
        }
    }

    /** Returns whether a pager has shown the text. */
    static boolean tryShow(Console console, Iterable<String> chunks) {
        Program program = console.pager();
        return program != null
                && console.isStdoutTty()
                && console.isInteractive()
                && fillsScreen(console, chunks)
                && program.show(chunks);
    }

    /** Counts a long line once for each row that it wraps to, and ignores color sequences. */
    private static boolean fillsScreen(Console console, Iterable<String> chunks) {
        long freeRows = console.height() > 0 ? console.height() : DEFAULT_HEIGHT;
        for (String chunk : chunks) {
            freeRows -= chunk.lines()
                    .limit(freeRows)
                    .map(line -> line.replaceAll("\u001b\\[[0-9;]*m", ""))
                    .mapToLong(line -> Math.max(1, Math.ceilDiv(line.length(), console.widthOrDefault())))
                    .sum();
            if (freeRows <= 0) {
                return true;
            }
        }
        return false;
    }
}
