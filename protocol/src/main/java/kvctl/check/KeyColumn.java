package kvctl.check;

import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/**
 * Detects whether a space-separated history table without a header has a key column before the value. Values may
 * contain spaces too, so the decision is based on invocations that carry no value: {@code get x} or {@code get x nil}
 * has a key, whereas {@code get} or {@code get nil} does not.
 */
final class KeyColumn {
    private static final int CELLS_BEFORE = 3;

    /** The evidence that a single table row gives about the presence of a key column. */
    private enum Said {
        NOTHING,
        KEY,
        NO_KEY,
        UNCLEAR
    }

    private KeyColumn() {}

    static boolean isIn(List<TableHistory.Row> rows) throws HistoryFormatException {
        Map<Said, TableHistory.Row> first = new EnumMap<>(Said.class);
        boolean hasRoom = false;
        for (TableHistory.Row row : rows) {
            List<String> cells = TableTokenizer.of(row.text(), ' ');
            hasRoom |= cells.size() > CELLS_BEFORE + 1;
            first.putIfAbsent(said(cells), row);
        }
        if (!hasRoom || !first.containsKey(Said.KEY) && !first.containsKey(Said.UNCLEAR)) {
            return false;
        }
        TableHistory.Row unclear = first.getOrDefault(Said.UNCLEAR, first.get(Said.NO_KEY));
        if (unclear != null) {
            throw new HistoryFormatException(
                            unclear.line(),
                            unclear.column(),
                            "it is unclear where the key ends if there are only blanks: put tabs between the columns, "
                                    + "or"
                                    + TableHistory.NAME_THEM)
                    .in(unclear.source());
        }
        return true;
    }

    private static Said said(List<String> cells) {
        boolean called =
                cells.size() >= CELLS_BEFORE && Event.plain(cells.get(1)).equals("invoke");
        Operation.Kind kind = called ? EventHistory.kind(Event.plain(cells.get(2))) : null;
        if (kind == null) {
            return Said.NOTHING;
        }
        List<String> given = cells.subList(CELLS_BEFORE, cells.size());
        boolean asks = kind == Operation.Kind.GET || kind == Operation.Kind.DELETE;
        if (given.isEmpty()
                || TableTokenizer.isForm(given.get(0))
                || asks && TableTokenizer.isNothing(TableTokenizer.unquoted(given.get(0)))) {
            return Said.NO_KEY;
        } else if (given.size() == 1) {
            return asks ? Said.KEY : Said.NO_KEY;
        } else if (asks) {
            return given.size() == 2 && TableTokenizer.isNothing(TableTokenizer.unquoted(given.get(1)))
                    ? Said.KEY
                    : Said.UNCLEAR;
        }
        return kind == Operation.Kind.CAS && TableTokenizer.isForm(given.get(1)) ? Said.KEY : Said.NOTHING;
    }
}
