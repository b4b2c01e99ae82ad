package kvctl.cli.command.repl;

import java.util.ArrayList;
import java.util.List;
import kvctl.cli.core.syntax.CommandReader;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.cli.core.syntax.Words;
import org.jline.reader.CompletingParsedLine;
import org.jline.reader.EOFError;
import org.jline.reader.ParsedLine;
import org.jline.reader.Parser;

/** Adapts kvctl's {@link Tokenizer} to JLine's parser interface, for tab completion and multi-line input. */
final class ReplParser implements Parser {
    @Override
    public ParsedLine parse(String line, int cursor, ParseContext context) {
        if (context == ParseContext.ACCEPT_LINE || context == ParseContext.UNSPECIFIED) {
            if (last(line).isOpen()) {
                throw new EOFError(-1, -1, "the command goes on", null);
            }
        }
        return new Line(line, cursor);
    }

    private static CommandReader.Command last(String text) {
        List<CommandReader.Command> all = CommandReader.all(text);
        return all.get(all.size() - 1);
    }

    /** Always returns false, so that JLine treats a backslash as an ordinary character and does not strip it. */
    @Override
    public boolean isEscapeChar(char c) {
        return false;
    }

    /**
     * The tokens of the current command up to the cursor. The last token is the one under the cursor, and may be empty.
     */
    static final class Line implements CompletingParsedLine {
        private final String line;
        private final int cursor;
        private final List<String> words = new ArrayList<>();
        private final Tokenizer.Token last;
        private final int lastLength;

        Line(String line, int cursor) {
            this.line = line;
            this.cursor = cursor;
            CommandReader.Command typed = last(line.substring(0, cursor));
            int length = typed.text().length();
            List<Tokenizer.Token> tokens = typed.text()
                            .strip()
                            .equals(
                                    "\\") // A lone backslash is the start of a backslash command, not a line
                                          // continuation.
                    ? List.of(new Tokenizer.Token("\\", length - 1, length, (char) 0))
                    : typed.parsed().tokens();
            Tokenizer.Token end = tokens.isEmpty() ? null : tokens.get(tokens.size() - 1);
            boolean inside = end != null && end.end() == length;
            last = inside ? end : null;
            lastLength = inside ? length - end.start() : 0;
            tokens.forEach(token -> words.add(token.text()));
            if (!inside) {
                words.add("");
            }
        }

        @Override
        public String word() {
            return words.get(words.size() - 1);
        }

        @Override
        public int wordCursor() {
            return word().length();
        }

        @Override
        public int wordIndex() {
            return words.size() - 1;
        }

        @Override
        public List<String> words() {
            return words;
        }

        @Override
        public String line() {
            return line;
        }

        @Override
        public int cursor() {
            return cursor;
        }

        /**
         * Quotes a completion candidate if it needs quotes or the user has opened one. A partial completion leaves the
         * quote open.
         */
        @Override
        public CharSequence escape(CharSequence candidate, boolean complete) {
            String text = candidate.toString();
            if (text.isEmpty() && !complete && last == null) {
                // The result must stay empty, because JLine deletes that many characters before it shows its menu.
                return text;
            }
            String quoted = Words.quoted(text);
            boolean isQuoted = !quoted.equals(text) || last != null && last.quote() != 0;
            if (!isQuoted) {
                return text;
            }
            String full = quoted.equals(text) ? "'" + text + "'" : quoted;
            return complete ? full : full.substring(0, full.length() - 1);
        }

        @Override
        public int rawWordCursor() {
            return lastLength;
        }

        @Override
        public int rawWordLength() {
            return rawWordCursor();
        }
    }
}
