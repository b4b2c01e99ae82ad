package kvctl.check;

import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/**
 * Detects whether a space-separated history table without a header has a key column before the value. Values may
 * contain spaces too, so the decision is based on invocations that carry no value: {@code get x} or {@code get x nil}
 * has a key, whereas {@code get} or {@code get nil} does not.
 */
final class KeyColumnDetector {
    private static final int LEADING_COLUMNS = 3;

    /** The evidence that a single table row gives about the presence of a key column. */
    private enum KeyColumnEvidence {
        NONE,
        KEY,
        NO_KEY,
        AMBIGUOUS
    }

    private KeyColumnDetector() {}

    static boolean hasKeyColumn(List<TableHistoryReader.Row> rows) throws HistoryFormatException {
        Map<KeyColumnEvidence, TableHistoryReader.Row> firstRowByEvidence = new EnumMap<>(KeyColumnEvidence.class);
        boolean hasEnoughCells = false;
        for (TableHistoryReader.Row row : rows) {
            List<String> cells = TableTokenizer.split(row.text(), ' ');
            hasEnoughCells |= cells.size() > LEADING_COLUMNS + 1;
            firstRowByEvidence.putIfAbsent(classifyRow(cells), row);
        }
        if (!hasEnoughCells
                || !firstRowByEvidence.containsKey(KeyColumnEvidence.KEY)
                        && !firstRowByEvidence.containsKey(KeyColumnEvidence.AMBIGUOUS)) {
            return false;
        }
        TableHistoryReader.Row ambiguousRow = firstRowByEvidence.getOrDefault(
                KeyColumnEvidence.AMBIGUOUS, firstRowByEvidence.get(KeyColumnEvidence.NO_KEY));
        if (ambiguousRow != null) {
            throw new HistoryFormatException(
                            ambiguousRow.line(),
                            ambiguousRow.column(),
                            "it is unclear where the key ends if the columns are separated only by"
                                    + " spaces: put tabs between them, or" + TableHistoryReader.HEADER_HINT)
                    .attachFileIndex(ambiguousRow.source());
        }
        return true;
    }

    private static KeyColumnEvidence classifyRow(List<String> cells) {
        boolean isInvocation = cells.size() >= LEADING_COLUMNS
                && HistoryEvent.normalizeKeyword(cells.get(1)).equals("invoke");
        Operation.Kind kind = isInvocation
                ? EventHistoryBuilder.parseOperationKind(HistoryEvent.normalizeKeyword(cells.get(2)))
                : null;
        if (kind == null) {
            return KeyColumnEvidence.NONE;
        }
        List<String> arguments = cells.subList(LEADING_COLUMNS, cells.size());
        boolean takesNoValue = kind == Operation.Kind.GET || kind == Operation.Kind.DELETE;
        if (arguments.isEmpty()
                || TableTokenizer.isCollection(arguments.get(0))
                || takesNoValue && TableTokenizer.isNullLiteral(TableTokenizer.unquote(arguments.get(0)))) {
            return KeyColumnEvidence.NO_KEY;
        } else if (arguments.size() == 1) {
            return takesNoValue ? KeyColumnEvidence.KEY : KeyColumnEvidence.NO_KEY;
        } else if (takesNoValue) {
            return arguments.size() == 2 && TableTokenizer.isNullLiteral(TableTokenizer.unquote(arguments.get(1)))
                    ? KeyColumnEvidence.KEY
                    : KeyColumnEvidence.AMBIGUOUS;
        }
        return kind == Operation.Kind.CAS && TableTokenizer.isCollection(arguments.get(1))
                ? KeyColumnEvidence.KEY
                : KeyColumnEvidence.NONE;
    }
}
