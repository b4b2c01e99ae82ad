package kvctl.cli.command.repl;

import org.jline.reader.LineReader;
import org.jline.reader.impl.LineReaderImpl;

/** What a terminal sends as pasted goes into the line as it is, and waits there for Enter. */
final class Paste {
    private Paste() {}

    static void bind(LineReaderImpl reader) {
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
            reader.getBuffer().write(lines(pasted.substring(0, end)));
            return true;
        });
    }

    /**
     * The text with line feeds. Some terminals send a carriage return for each character that ends a line, so that a
     * text from Windows arrives with two for each: then there is no single one in it, and two at its end.
     */
    static String lines(String pasted) {
        boolean isDoubled = pasted.endsWith("\r\r")
                && pasted.indexOf('\n') < 0
                && pasted.replace("\r\r", "").indexOf('\r') < 0;
        return pasted.replace(isDoubled ? "\r\r" : "\r\n", "\n").replace('\r', '\n');
    }
}
