package kvctl.cli.command.repl;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import kvctl.cli.core.syntax.PastePrefix;
import kvctl.cli.core.syntax.Tokenizer;
import picocli.CommandLine;

/** What people type at any prompt, in the words of this one. Stateless. */
final class InputAliases {
    /** Commands of other prompts. */
    static final Map<String, String> ELSEWHERE = Map.of("?", "help", "clear", "\\clear", "history", "\\history");

    private InputAliases() {}

    /**
     * The same line with its command as it is called here: {@code GET a} is {@code get a}, and {@code ?} is {@code help}. Keys,
     * values and all else stay as they were typed.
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
                break; // One of the prompt's own.
            }
        }
        return meant.toString();
    }

    /** The command that a word names; null if it names none. */
    static CommandLine command(CommandLine above, String word) {
        String name = name(above, word);
        return name == null ? null : above.getSubcommands().get(name);
    }

    /** What a word is called here that stands where a command does; null if it is none. */
    static String name(CommandLine above, String word) {
        boolean takesWords = !above.getCommandSpec().positionalParameters().isEmpty(); // check FILE
        if (takesWords || above.getSubcommands().containsKey(word)) {
            return above.getSubcommands().containsKey(word) ? word : null;
        }
        String lower = word.toLowerCase(Locale.ROOT);
        return above.getSubcommands().containsKey(lower)
                ? lower
                : above.getParent() == null ? ELSEWHERE.get(lower) : null;
    }
}
