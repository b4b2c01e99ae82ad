package kvctl.cli.command.repl;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import kvctl.cli.core.syntax.PastePrefix;
import kvctl.cli.core.syntax.Tokenizer;
import picocli.CommandLine;

/**
 * Translates command names that users know from other shells, such as {@code GET}, {@code ?} and {@code clear}, to
 * kvctl's command names. Stateless.
 */
final class InputAliases {
    /** Maps commands that are common in other shells to their equivalents in this REPL. */
    static final Map<String, String> ELSEWHERE = Map.of("?", "help", "clear", "\\clear", "history", "\\history");

    private InputAliases() {}

    /**
     * Returns the line with its command and subcommand names in canonical form: {@code GET a} becomes {@code get a},
     * and {@code ?} becomes {@code help}. Keys, values and all other text are left as typed.
     */
    static String meant(CommandLine root, String text) {
        List<Tokenizer.Token> tokens = Tokenizer.split(text).tokens();
        int first =
                PastePrefix.before(tokens.stream().map(Tokenizer.Token::text).toArray(String[]::new));
        StringBuilder meant = new StringBuilder(text);
        int longer = 0;
        CommandLine command = root;
        for (int i = first; i < tokens.size() && !command.getSubcommands().isEmpty(); i++) {
            Tokenizer.Token token = tokens.get(i);
            String name = token.quote() != 0 ? null : name(command, token.text());
            if (name == null) {
                break;
            }
            meant.replace(token.start() + longer, token.end() + longer, name);
            longer += name.length() - token.text().length();
            command = command.getSubcommands().get(name);
            if (command == null) {
                break; // The alias names a backslash command, which is not in the command tree.
            }
        }
        return meant.toString();
    }

    /**
     * Returns the subcommand of {@code parent} that the token names, directly or through an alias, or null if there is
     * none.
     */
    static CommandLine command(CommandLine above, String word) {
        String name = name(above, word);
        return name == null ? null : above.getSubcommands().get(name);
    }

    /**
     * Returns the canonical name for a token in the position of a subcommand of {@code parent}, or null if the token is
     * neither a subcommand nor an alias.
     */
    static String name(CommandLine above, String word) {
        // A command with positional arguments, as in "check FILE", accepts only exact subcommand names.
        boolean takesWords = !above.getCommandSpec().positionalParameters().isEmpty();
        if (takesWords || above.getSubcommands().containsKey(word)) {
            return above.getSubcommands().containsKey(word) ? word : null;
        }
        String lower = word.toLowerCase(Locale.ROOT);
        return above.getSubcommands().containsKey(lower)
                ? lower
                : above.getParent() == null ? ELSEWHERE.get(lower) : null;
    }
}
