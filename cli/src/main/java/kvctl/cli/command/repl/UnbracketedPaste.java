package kvctl.cli.command.repl;

import java.util.function.BooleanSupplier;
import org.jline.reader.LineReader;
import org.jline.reader.Widget;
import org.jline.reader.impl.LineReaderImpl;

/**
 * Inserts printable characters that arrive together in one step. JLine copies, highlights and redraws the whole line
 * after each key, so a paste without brackets would otherwise take quadratic time.
 */
final class UnbracketedPaste {
    /** The length from which input is certainly pasted, so that waiting for more delays no typed key. */
    private static final int MIN_PASTE_CHARS = 256;

    private static final long PEEK_TIMEOUT_MS = 50;

    private UnbracketedPaste() {}

    static void install(LineReaderImpl reader, BooleanSupplier hasPendingInput) {
        Widget insertKey = reader.getWidgets().get(LineReader.SELF_INSERT);
        reader.getWidgets().put(LineReader.SELF_INSERT, () -> {
            boolean isInserted = insertKey.apply();
            StringBuilder pasted = new StringBuilder();
            while ((pasted.length() >= MIN_PASTE_CHARS || hasPendingInput.getAsBoolean())
                    && isPrintable(reader.peekCharacter(PEEK_TIMEOUT_MS))) {
                pasted.appendCodePoint(reader.readCharacter());
            }
            BracketedPaste.insert(reader, pasted.toString());
            return isInserted;
        });
    }

    private static boolean isPrintable(int character) {
        return character >= 0 && !Character.isISOControl(character);
    }
}
