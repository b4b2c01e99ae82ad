package kvctl.ops.output;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import kvctl.text.Bytes;
import org.jspecify.annotations.Nullable;

/** Renders a human-readable table whose columns are aligned and separated by two spaces, without borders. */
final class Table {
    private static final int COLUMN_GAP = 2;

    /**
     * The buffered table rows are printed early, before their page is full, once their cells exceed this total size.
     */
    private static final int MAX_PAGE_BYTES = 5 << 20;

    /**
     * Once the rendered table text exceeds this size, it is printed before its page of rows is complete, and therefore
     * bypasses the pager.
     */
    private static final int MAX_BUFFERED_CHARS = 2 << 20;

    private final Console console;
    private final List<Column> columns;
    private final boolean vertical;
    private final List<Row> rows = new ArrayList<>();
    private final StringBuilder out = new StringBuilder();
    private long pageBytes;
    private boolean hasPrinted;
    private int @Nullable [] widths;
    private boolean[] hidden;
    private long rowsWritten;

    /**
     * A buffered table row.
     *
     * @param colors the colour of each cell, or null for the header row
     * @param largeValues for each column, a value that is escaped only while it is printed, or null. Its cell is empty,
     *     so it does not widen the column.
     */
    private record Row(@Nullable List<Color> colors, String[] cells, byte[] @Nullable [] largeValues) {}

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

    void addRow(List<Color> rowColors, Object... cells) {
        String[] row = new String[columns.size()];
        byte[][] largeValues = new byte[row.length][];
        for (int i = 0; i < row.length; i++) {
            boolean isTruncated = !vertical && i == row.length - 1 && console.width() > 0;
            Object cell = isTruncated && cells[i] instanceof byte[] bytes ? LargeValues.firstSlice(bytes) : cells[i];
            if (cell instanceof byte[] bytes && bytes.length > LargeValues.SLICE_BYTES) {
                largeValues[i] = bytes;
                pageBytes += bytes.length;
            }
            row[i] = largeValues[i] == null ? columns.get(i).formatCell(joinIfCollection(cell)) : "";
            if (isTruncated && row[i].length() > 2 * console.width()) {
                row[i] = row[i].substring(0, 2 * console.width()) + '…';
            }
            pageBytes += row[i].length();
        }
        rows.add(new Row(rowColors, row, largeValues));
        if (rows.size() == RowWriter.TABLE_PAGE_ROWS || pageBytes > MAX_PAGE_BYTES) {
            renderPage(false);
            flushBuffer();
        }
    }

    private static Object joinIfCollection(Object cell) {
        if (cell instanceof List<?> list) {
            return String.join(" ", list.stream().map(Object::toString).toList());
        }
        return cell instanceof Map<?, ?> map ? RowWriter.formatMap(map) : cell;
    }

    void finish(boolean mayUsePager) {
        boolean isOnlyPage = rowsWritten == 0;
        renderPage(isOnlyPage);
        if (hasPrinted || !mayUsePager || !Pager.tryShow(console, List.of(out.toString()))) {
            flushBuffer();
        }
    }

    private void flushBuffer() {
        console.print(out.toString());
        console.flush();
        out.setLength(0);
        hasPrinted = true;
    }

    private void appendToBuffer(String text) {
        out.append(text);
        if (out.length() > MAX_BUFFERED_CHARS) {
            flushBuffer();
        }
    }

    private void appendLargeValue(byte[] value) {
        for (byte[] slice : LargeValues.slices(value)) {
            appendToBuffer(Bytes.toPrintable(slice, false));
        }
    }

    /**
     * Renders the buffered rows, preceded by the header if this is the first page.
     *
     * @param isOnlyPage whether this page contains the entire table
     */
    private void renderPage(boolean isOnlyPage) {
        if (vertical) {
            renderVerticalPage();
        } else if (!rows.isEmpty()) {
            boolean first = widths == null;
            updateColumnWidths();
            if (first) {
                hideEmptyAndOverflowingColumns(isOnlyPage);
                String[] headings = columns.stream().map(Column::heading).toArray(String[]::new);
                renderRow(new Row(null, headings, new byte[headings.length][]));
            }
            rows.forEach(this::renderRow);
        }
        rowsWritten += rows.size();
        rows.clear();
        pageBytes = 0;
    }

    private void renderVerticalPage() {
        int width = columns.stream()
                .mapToInt(c -> TextWidth.displayWidth(c.heading().strip()))
                .max()
                .orElse(0);
        for (int i = 0; i < rows.size(); i++) {
            out.append(console.colorize(Color.DIM, "-- " + (rowsWritten + i + 1) + " --"))
                    .append('\n');
            for (int c = 0; c < columns.size(); c++) {
                String heading = columns.get(c).heading().strip();
                out.append(console.colorize(Color.BOLD, heading))
                        .append(" ".repeat(width - TextWidth.displayWidth(heading) + COLUMN_GAP));
                Row row = rows.get(i);
                if (row.largeValues[c] != null) {
                    appendLargeValue(row.largeValues[c]);
                }
                appendToBuffer((columns.get(c).heading().startsWith(" ") ? row.cells[c].strip() : row.cells[c]) + "\n");
            }
        }
    }

    private void updateColumnWidths() {
        if (widths == null) {
            widths = columns.stream()
                    .mapToInt(c -> TextWidth.displayWidth(c.heading()))
                    .toArray();
        }
        for (Row row : rows) {
            for (int i = 0; i < widths.length; i++) {
                widths[i] = Math.max(widths[i], TextWidth.displayWidth(row.cells[i]));
            }
        }
    }

    /** Hides the columns that are empty in every row, then hides optional columns until the table fits the terminal. */
    private void hideEmptyAndOverflowingColumns(boolean isOnlyPage) {
        hidden = new boolean[widths.length];
        for (int i = 1; i < widths.length; i++) {
            int column = i;
            hidden[i] = isOnlyPage
                    // Never hide a key or value column: an empty value is valid data.
                    && columns.get(i).kind() != Column.Kind.BYTES
                    && rows.stream().allMatch(row -> row.cells[column].isEmpty());
        }
        int availableWidth = console.isStdoutTty() ? console.widthOrDefault() : console.width();
        for (int i = 0; i < widths.length && availableWidth > 0 && totalWidth() > availableWidth; i++) {
            hidden[i] |= columns.get(i).isOptional();
        }
    }

    private int totalWidth() {
        return IntStream.range(0, widths.length)
                        .filter(this::isColumnVisible)
                        .map(i -> widths[i] + COLUMN_GAP)
                        .sum()
                - COLUMN_GAP;
    }

    private boolean isColumnVisible(int column) {
        return !hidden[column];
    }

    private void renderRow(Row row) {
        List<Color> rowColors = row.colors;
        String[] cells = row.cells;
        StringBuilder line = new StringBuilder();
        int used = 0;
        int lastColumn = cells.length - 1;
        while (lastColumn > 0 && !isColumnVisible(lastColumn)) {
            lastColumn--;
        }
        for (int i = 0; i < cells.length; i++) {
            if (!isColumnVisible(i)) {
                continue;
            }
            boolean last = i == lastColumn;
            if (row.largeValues[i] != null) {
                appendToBuffer(line.toString());
                appendLargeValue(row.largeValues[i]);
                line = new StringBuilder(" ".repeat(COLUMN_GAP));
                continue;
            }
            String cell = last ? truncateCell(cells[i], console.width() - used) : cells[i];
            String pad = " ".repeat(Math.max(0, widths[i] - TextWidth.displayWidth(cell)));
            Color color = rowColors == null ? Color.BOLD : i < rowColors.size() ? rowColors.get(i) : null;
            String colored = color == null || cell.isEmpty() ? cell : console.colorize(color, cell);
            boolean right = columns.get(i).isRightAligned();
            line.append(right ? pad + colored : colored + (last ? "" : pad)).append(last ? "" : " ".repeat(COLUMN_GAP));
            used += widths[i] + COLUMN_GAP;
        }
        appendToBuffer(line.toString().stripTrailing() + "\n");
    }

    /**
     * Truncates a cell to the remaining width of the terminal. A width below 10 is either unknown or too small to be
     * useful, so the text is then returned unchanged.
     */
    private static String truncateCell(String text, int availableWidth) {
        return availableWidth < 10 ? text : TextWidth.truncate(text, availableWidth);
    }
}
