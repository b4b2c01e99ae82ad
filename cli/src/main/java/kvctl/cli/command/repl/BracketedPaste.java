package kvctl.cli.command.repl;

import org.jline.reader.LineReader;
import org.jline.reader.impl.LineReaderImpl;

/**
 * Handles bracketed paste: pasted text is inserted into the line buffer without being interpreted as keys, and does not
 * run until the user presses Enter.
 */
final class BracketedPaste {
    private static final int MAX_SUGGESTION_PREFIX_CHARS = 4096;

    private BracketedPaste() {}

    /**
     * Inserts pasted text. A long line turns off suggestions until the next prompt, because JLine compiles the line as
     * a regular expression to find them, which can take quadratic time.
     */
    static void insert(LineReader reader, String text) {
        reader.getBuffer().write(text);
        if (reader.getBuffer().length() > MAX_SUGGESTION_PREFIX_CHARS) {
            reader.setAutosuggestion(LineReader.SuggestionType.NONE);
            reader.setTailTip("");
        }
    }

    static void install(LineReaderImpl reader) {
        reader.getWidgets().put(LineReader.BEGIN_PASTE, () -> {
            StringBuilder pasted = new StringBuilder();
            int end = -1;
            while (end < 0) {
                int next = reader.readCharacter();
                if (next < 0) {
                    return false;
                }
                pasted.appendCodePoint(next);
                end = pasted.indexOf(
                        LineReaderImpl.BRACKETED_PASTE_END,
                        pasted.length() - LineReaderImpl.BRACKETED_PASTE_END.length());
            }
            insert(reader, normalizeLineEndings(pasted.substring(0, end)));
            return true;
        });
    }

    /**
     * Converts all line endings in pasted text to LF. Some terminals send CR for both CR and LF, so a Windows line
     * ending arrives as two CRs. That case is assumed if the text ends with two CRs and contains no LF and no unpaired
     * CR.
     */
    static String normalizeLineEndings(String pasted) {
        boolean isDoubled = pasted.endsWith("\r\r")
                && pasted.indexOf('\n') < 0
                && pasted.replace("\r\r", "").indexOf('\r') < 0;
        return pasted.replace(isDoubled ? "\r\r" : "\r\n", "\n").replace('\r', '\n');
    }
}
