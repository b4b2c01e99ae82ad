package kvctl.cli.core.output;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import kvctl.text.Bytes;

/** Renders a human-readable table whose columns are aligned and separated by two spaces, without borders. */
final class Table {
    private static final int GAP = 2;

    /** A page of rows is printed early once its cells exceed this total size. */
    private static final int MAX_PAGE_BYTES = 5 << 20;

    /** Rendered text beyond this size is printed before its page is complete, and therefore bypasses the pager. */
    private static final int MAX_BUFFERED_CHARS = 2 << 20;

    private final Console console;
    private final List<Column> columns;
    private final boolean vertical;
    private final List<Row> rows = new ArrayList<>();
    private final StringBuilder out = new StringBuilder();
    private long pageBytes;
    private boolean hasPrinted;
    private int[] widths;
    private boolean[] hidden;
    private long written;

    /**
     * A buffered table row.
     *
     * @param colors the colour of each cell, or null for the header row
     * @param largeValues for each column, a value that is escaped only while it is printed, or null. Its cell is empty,
     *     so it does not widen the column.
     */
    private record Row(List<Color> inks, String[] cells, byte[][] largeValues) {}

    /**
     * Creates an empty table.
     *
     * @param vertical whether to print one line per cell, as enabled by {@code \x}
     */
    Table(Console console, List<Column> columns, boolean vertical) {
        this.console = console;
        this.columns = columns;
        this.vertical = vertical;
    }

    void row(List<Color> rowInks, Object... cells) {
        String[] row = new String[columns.size()];
        byte[][] largeValues = new byte[row.length][];
        for (int i = 0; i < row.length; i++) {
            boolean isCut = !vertical && i == row.length - 1 && console.width() > 0;
            Object cell = isCut && cells[i] instanceof byte[] bytes ? LargeText.firstSlice(bytes) : cells[i];
            if (cell instanceof byte[] bytes && bytes.length > LargeText.SLICE_BYTES) {
                largeValues[i] = bytes;
                pageBytes += bytes.length;
            }
            row[i] = largeValues[i] == null ? columns.get(i).shown(joined(cell)) : "";
            if (isCut && row[i].length() > 2 * console.width()) {
                row[i] = row[i].substring(0, 2 * console.width()) + '…';
            }
            pageBytes += row[i].length();
        }
        rows.add(new Row(rowInks, row, largeValues));
        if (rows.size() == Rows.TABLE_PAGE || pageBytes > MAX_PAGE_BYTES) {
            page(false);
            print();
        }
    }

    private static Object joined(Object cell) {
        if (cell instanceof List<?> list) {
            return String.join(" ", list.stream().map(Object::toString).toList());
        }
        return cell instanceof Map<?, ?> map ? Rows.map(map) : cell;
    }

    void finish(boolean mayPage) {
        boolean whole = written == 0;
        page(whole);
        if (hasPrinted || !mayPage || !Pager.show(console, out.toString())) {
            print();
        }
    }

    private void print() {
        console.print(out.toString());
        console.flush();
        out.setLength(0);
        hasPrinted = true;
    }

    private void append(String text) {
        out.append(text);
        if (out.length() > MAX_BUFFERED_CHARS) {
            print();
        }
    }

    private void appendLarge(byte[] value) {
        for (byte[] slice : LargeText.slices(value)) {
            append(Bytes.toPrintable(slice, false));
        }
    }

    /**
     * Renders the buffered rows, preceded by the header if this is the first page.
     *
     * @param isOnlyPage whether this page contains the entire table
     */
    private void page(boolean isWhole) {
        if (vertical) {
            verticalPage();
        } else if (!rows.isEmpty()) {
            boolean first = widths == null;
            measure();
            if (first) {
                hide(isWhole);
                String[] headings = columns.stream().map(Column::heading).toArray(String[]::new);
                line(new Row(null, headings, new byte[headings.length][]));
            }
            rows.forEach(this::line);
        }
        written += rows.size();
        rows.clear();
        pageBytes = 0;
    }

    private void verticalPage() {
        int width = columns.stream()
                .mapToInt(c -> TextWidth.of(c.heading().strip()))
                .max()
                .orElse(0);
        for (int i = 0; i < rows.size(); i++) {
            out.append(console.paint(Color.DIM, "-- " + (written + i + 1) + " --"))
                    .append('\n');
            for (int c = 0; c < columns.size(); c++) {
                String heading = columns.get(c).heading().strip();
                out.append(console.paint(Color.BOLD, heading)).append(" ".repeat(width - TextWidth.of(heading) + GAP));
                Row row = rows.get(i);
                if (row.largeValues[c] != null) {
                    appendLarge(row.largeValues[c]);
                }
                append((columns.get(c).heading().startsWith(" ") ? row.cells[c].strip() : row.cells[c]) + "\n");
            }
        }
    }

    private void measure() {
        if (widths == null) {
            widths = columns.stream().mapToInt(c -> TextWidth.of(c.heading())).toArray();
        }
        for (Row row : rows) {
            for (int i = 0; i < widths.length; i++) {
                widths[i] = Math.max(widths[i], TextWidth.of(row.cells[i]));
            }
        }
    }

    /** Hides the columns that are empty in every row, then hides optional columns until the table fits the terminal. */
    private void hide(boolean isWhole) {
        hidden = new boolean[widths.length];
        for (int i = 1; i < widths.length; i++) {
            int column = i;
            hidden[i] = isWhole
                    && columns.get(i).kind() != Column.Kind.BYTES // An empty value is still a value.
                    && rows.stream().allMatch(row -> row.cells[column].isEmpty());
        }
        int room = console.outIsTty() ? console.columns() : console.width();
        for (int i = 0; i < widths.length && room > 0 && width() > room; i++) {
            hidden[i] |= columns.get(i).ifRoom();
        }
    }

    private int width() {
        return IntStream.range(0, widths.length)
                        .filter(this::isShown)
                        .map(i -> widths[i] + GAP)
                        .sum()
                - GAP;
    }

    private boolean isShown(int column) {
        return !hidden[column];
    }

    private void line(Row row) {
        List<Color> rowInks = row.inks;
        String[] cells = row.cells;
        StringBuilder line = new StringBuilder();
        int used = 0;
        for (int i = 0; i < cells.length; i++) {
            if (!isShown(i)) {
                continue;
            }
            boolean last = IntStream.range(i + 1, cells.length).noneMatch(this::isShown);
            if (row.largeValues[i] != null) {
                append(line.toString());
                appendLarge(row.largeValues[i]);
                line = new StringBuilder(" ".repeat(GAP));
                continue;
            }
            String cell = last ? cut(cells[i], console.width() - used) : cells[i];
            String pad = " ".repeat(Math.max(0, widths[i] - TextWidth.of(cell)));
            Color ink = rowInks == null ? Color.BOLD : i < rowInks.size() ? rowInks.get(i) : null;
            String painted = ink == null || cell.isEmpty() ? cell : console.paint(ink, cell);
            boolean right = columns.get(i).alignsRight();
            line.append(right ? pad + painted : painted + (last ? "" : pad)).append(last ? "" : " ".repeat(GAP));
            used += widths[i] + GAP;
        }
        append(line.toString().stripTrailing() + "\n");
    }

    /**
     * Truncates a cell to the remaining width of the terminal. A width below 10 is either unknown or too small to be
     * useful, so the text is then returned unchanged.
     */
    private static String cut(String text, int room) {
        return room < 10 ? text : TextWidth.cut(text, room);
    }
}
