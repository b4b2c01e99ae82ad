package kvctl.cli.core.syntax;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.text.Bytes;

/** Adapts the commands that a hint suggests to a system shell, which does not know the escapes of the REPL. */
public final class ShellHints {
    private ShellHints() {}

    /** Rewrites the arguments with escapes, such as {@code "a\n"}, in the notation of bash and zsh: {@code $'a\n'}. */
    public static String requoteEscapes(String hint) {
        int start = hint.indexOf("kvctl ");
        if (start < 0 || hint.indexOf('\\', start) < 0) {
            return hint;
        }
        Matcher quoted = Pattern.compile("(?<= )(?:(?:'[^']*+'|\\\\')++|\"(?:[^\"\\\\]++|\\\\.)*+\")")
                .matcher(hint.substring(start));
        return hint.substring(0, start) + quoted.replaceAll(match -> Matcher.quoteReplacement(requote(match.group())));
    }

    private static String requote(String quoted) {
        String[] args = Tokenizer.tokenize(quoted).args();
        boolean hasEscapes = quoted.startsWith("\"") && quoted.indexOf('\\') >= 0;
        // A shell cannot pass a zero byte, and would silently drop the rest of the argument.
        if (!hasEscapes || args.length != 1 || args[0].indexOf('\0') >= 0) {
            return quoted;
        }
        String escaped = args[0].replace("\\", "\\\\")
                .replace("'", "\\'")
                .replace("\n", "\\n")
                .replace("\t", "\\t");
        return "$'" + Bytes.toPrintable(Bytes.fromText(escaped), false) + "'";
    }
}
