package kvctl.cli.core.syntax;

import java.util.function.UnaryOperator;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Adapts the commands that a hint suggests to the REPL, where they are typed without the program name. */
public final class ReplHints {
    /**
     * Matches a suggested command. The match includes the arguments, so that a quoted value is never mistaken for
     * another command. A command that follows a pipe is for the system shell and does not match.
     */
    private static final Pattern SUGGESTED_COMMAND = Pattern.compile("(;\\s| &&\\s)?(?<![\\w/.-]|\\| )kvctl "
            + "(([a-z-]+)(?: (?:(?:'[^']*'|\"[^\"]*\"|\\\\')++|(?!kvctl |&& )[^\\s;]+))*+)");

    private ReplHints() {}

    /**
     * Removes {@code kvctl} from the commands in a hint. A command that follows a semicolon or {@code &&} gets its own line, because
     * the REPL reads one command per line.
     */
    public static String omitProgramName(String hint) {
        return omitProgramName(hint, UnaryOperator.identity());
    }

    /**
     * Acts like {@link #omitProgramName(String)}.
     *
     * @param adaptRest rewrites the text around those commands, which may suggest commands for a system shell
     */
    public static String omitProgramName(String hint, UnaryOperator<String> adaptRest) {
        StringBuilder text = new StringBuilder();
        int end = 0;
        for (Matcher match = SUGGESTED_COMMAND.matcher(hint); match.find(); ) {
            String rewritten = rewrite(match);
            if (!rewritten.equals(match.group())) {
                text.append(adaptRest.apply(hint.substring(end, match.start()))).append(rewritten);
                end = match.end();
            }
        }
        return text.append(adaptRest.apply(hint.substring(end))).toString();
    }

    private static String rewrite(MatchResult match) {
        String command = match.group(2);
        // Only a system shell can redirect or pipe the output.
        Tokenizer.TokenizedLine line = Tokenizer.tokenize(command);
        boolean isRedirected = line.state() == Tokenizer.LineState.INVALID
                && line.tokens().stream()
                        .anyMatch(token -> token.quote() == 0 && token.text().matches("[|<>]"));
        // "node run" starts a server, usually on another machine, and "lock" is not available in the REPL.
        if (!CommandTable.isTopLevelCommand(match.group(3))
                || command.startsWith("node run")
                || command.startsWith("lock ")
                || isRedirected) {
            return match.group();
        }
        return match.group(1) == null ? command : "\n" + command;
    }
}
