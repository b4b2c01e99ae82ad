package kvctl.cli.command.importexport;

import java.util.Set;
import kvctl.cli.core.output.CsvFormulas;

/**
 * Removes the apostrophes with which CSV output escapes formulas ({@link CsvFormulas}).
 *
 * <p>kvctl always quotes an escaped cell. A cell of that form without quotes is therefore either data, written by a release that did not
 * escape formulas, or the file was saved again by a spreadsheet, which drops the quotes.
 */
final class FormulaEscapes {
    /** The program that last wrote a table. */
    enum Origin {
        /** The table is not kvctl's CSV, so apostrophes are data. */
        FOREIGN,
        KVCTL,
        /** A spreadsheet saved kvctl's CSV again. */
        SPREADSHEET,
        /** Either of the last two. */
        UNKNOWN
    }

    private final SourceReader text;
    private final Origin origin;
    private final Set<String> remarks;
    private boolean hasWarned;

    FormulaEscapes(SourceReader text, Origin origin, Set<String> remarks) {
        this.text = text;
        this.origin = origin;
        this.remarks = remarks;
    }

    /** Returns the text that a cell stands for. */
    String unescape(SourceReader.Place start, String cell, boolean isQuoted) {
        if (origin == Origin.FOREIGN || !CsvFormulas.isEscaped(cell)) {
            return cell;
        }
        if (isQuoted || origin == Origin.SPREADSHEET) {
            return cell.substring(1);
        }
        if (origin == Origin.UNKNOWN) {
            throw text.error(
                    start,
                    "Is the apostrophe part of the text?",
                    "if a spreadsheet saved this file, --separator ',' removes it; --format csv keeps it");
        }
        if (!hasWarned) {
            hasWarned = true;
            remarks.add("The leading apostrophe in line " + start.line()
                    + " was kept. If a spreadsheet saved this file, import it with --separator ','.");
        }
        return cell;
    }
}
