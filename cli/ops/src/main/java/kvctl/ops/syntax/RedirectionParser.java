package kvctl.ops.syntax;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import kvctl.ops.syntax.Tokenizer.LineState;
import kvctl.ops.syntax.Tokenizer.OutputFile;
import kvctl.ops.syntax.Tokenizer.Token;
import kvctl.ops.syntax.Tokenizer.TokenizedLine;
import org.jspecify.annotations.Nullable;

/**
 * Parses the operators of a system shell in a tokenized line. An operator is one of {@code | > < & ;} at the start or
 * end of an unquoted token. It never becomes an argument, because {@code delete k | cat} would delete the key {@code cat}.
 *
 * <p>In a line that a person has typed, a token that starts with {@code |}, {@code >} or {@code >>} redirects the output.
 * Every other operator is an error. So are these three in any other line, which a program may have assembled from data.
 *
 * <p>Values are an exception to both rules. A command that stores one takes no redirection, because {@code put rule age >
 * 18} would store {@code age}. In a line that was not typed, a value such as {@code <b>} or {@code red;} is text.
 */
final class RedirectionParser {
    private static final String OPERATORS = "|><&;";
    private static final String REDIRECTIONS = "|>";

    private final String source;
    private final TokenizedLine line;
    private final String[] args;
    private final boolean isTyped;

    private RedirectionParser(String source, TokenizedLine line, boolean isTyped) {
        this.source = source;
        this.line = line;
        this.args = line.args();
        this.isTyped = isTyped;
    }

    /** Returns the line with its redirection or its error, or unchanged if it has no operator. */
    static TokenizedLine parse(String source, TokenizedLine line, boolean isTyped) {
        // The text after a typed pipe is the shell's, so the tokenizer's objections to it do not count.
        boolean isParsed = isTyped || line.state() == LineState.COMPLETE;
        return isParsed && line.tokens().stream().anyMatch(token -> hasOperatorCharacter(token.text()))
                ? new RedirectionParser(source, line, isTyped).parse()
                : line;
    }

    static boolean hasOperatorCharacter(String text) {
        return indexOfAny(text, OPERATORS) >= 0;
    }

    private TokenizedLine parse() {
        int first = PastedPromptDetector.countPastedPrefixTokens(args);
        String command = commandName(first);
        for (int i = first; i < args.length; i++) {
            Token token = line.tokens().get(i);
            if (isQuoted(token) || hasOwnSyntax(command)) {
                command = first > 0 && endsPastedCommand(i) ? commandName(i + 2) : command;
                continue;
            }
            int redirection = isTyped && i > first ? indexOfAny(args[i], REDIRECTIONS) : -1;
            if (redirection >= 0
                    && storesValue(command)
                    && !List.of("-h", "--help").contains(args[i - 1])) {
                return error(describeInValue(command, args[i].charAt(redirection)), token.start() + redirection);
            } else if (redirection == 0) {
                return parseRedirection(i);
            }
            boolean isLast = first > 0 && endsPastedCommand(i);
            int index = indexOfOperator(command, args[i].substring(0, args[i].length() - (isLast ? 1 : 0)));
            if (index >= 0 && (isTyped || !isValue(command, first, i))) {
                return error(describe(args[i].charAt(index)), token.start() + index);
            }
            command = isLast ? commandName(i + 2) : command;
        }
        return line;
    }

    private static boolean storesValue(String name) {
        CommandInfo command = CommandTable.lookup(name);
        return command != null && command.storesValue();
    }

    /** Returns whether a token may be a stored or an expected value, and does not look like a shell's syntax. */
    private boolean isValue(String command, int first, int index) {
        String text = args[index];
        boolean isLast = index == args.length - 1;
        boolean isExpected = isLast && List.of(args).subList(first, index).contains("expect");
        boolean isOperator = text.chars().allMatch(c -> OPERATORS.indexOf(c) >= 0);
        boolean isInputFile = text.startsWith("<") && !text.contains(">");
        boolean endsCommand = text.endsWith(";") && !isLast && CommandTable.isTopLevelCommand(args[index + 1]);
        boolean isDeletedKey = command.equals("txn") && args[index - 1].equals("delete");
        return (storesValue(command) || isExpected) && !isOperator && !isInputFile && !endsCommand && !isDeletedKey;
    }

    /** Returns whether a token ends a command in a pasted hint such as {@code kvctl heal; kvctl status}. */
    private boolean endsPastedCommand(int index) {
        return line.tokens().get(index).quote() == 0
                && args[index].endsWith(";")
                && index + 1 < args.length
                && args[index + 1].equals("kvctl");
    }

    /** Also returns true for an option with a quoted value, as in {@code --from='a|b'}. */
    private boolean isQuoted(Token token) {
        int value =
                token.start() + (token.text().startsWith("--") ? token.text().indexOf('=') + 1 : 0);
        return token.quote() != 0 || source.startsWith("'", value) || source.startsWith("\"", value);
    }

    /** Returns the name of the command that starts at an index, or of the innermost command that it runs. */
    private String commandName(int from) {
        int at = from;
        while (at < args.length) {
            at += CommandTable.indexOfCommand(Arrays.copyOfRange(args, at, Math.min(args.length, at + 32)));
            String name = at < args.length ? args[at].toLowerCase(Locale.ROOT) : "";
            switch (name.startsWith("--field=") ? "expect" : name) {
                case "expect", "--contains" -> at++;
                case "expect-error", "--field" -> at += 2;
                case "\\watch" -> at += at + 1 < args.length && args[at + 1].matches("[0-9.].*") ? 2 : 1;
                default -> {
                    CommandInfo command = lookUp(Arrays.copyOfRange(args, at, Math.min(args.length, at + 32)));
                    return command == null ? name : command.fullName();
                }
            }
        }
        return "";
    }

    /** Returns the command that the words name directly or by a synonym, with or without global options between them. */
    private static @Nullable CommandInfo lookUp(String[] words) {
        String[] resolved = words.length == 0 || CommandTable.isTopLevelCommand(words[0])
                ? words
                : CommandSynonyms.resolve(words, (guess, option) -> CommandTable.lookup(skipOptions(guess, 0)) == null);
        String[] command = skipOptions(resolved, 0);
        String[] rest = skipOptions(command, Math.min(1, command.length));
        return rest.length == 0 ? CommandTable.lookup(command) : CommandTable.lookup(command[0], rest[0]);
    }

    private static String[] skipOptions(String[] words, int from) {
        String[] rest = Arrays.copyOfRange(words, from, words.length);
        return Arrays.copyOfRange(rest, CommandTable.indexOfCommand(rest), rest.length);
    }

    /**
     * Returns whether a command interprets these characters itself. Faults use {@code |} for sides and {@code >} for
     * links, and reject any token that is not a node. The parser has a better error for an unknown prompt.
     */
    private static boolean hasOwnSyntax(String name) {
        CommandInfo command = CommandTable.lookup(name);
        return command == null
                ? name.startsWith("\\!") || name.equals("\\set") || PastedPromptDetector.isPromptOrListMarker(name)
                : command.effect() == ClusterEffect.BREAKS;
    }

    /** Returns the index of the first character that needs quotes in an argument of a command, or -1. */
    private int indexOfOperator(String command, String text) {
        if (text.isEmpty() || command.equals("echo") || command.equals("help")) {
            return -1;
        } else if (command.equals("delete") || command.equals("del")) {
            return indexOfAny(text, OPERATORS); // In "delete k|tee log", the last token would be a key to delete.
        }
        int last = text.length() - 1;
        if (OPERATORS.indexOf(text.charAt(0)) >= 0) {
            return 0;
        } else if (OPERATORS.indexOf(text.charAt(last)) >= 0) {
            return last;
        }
        return isTyped ? indexOfAny(text, REDIRECTIONS) : -1; // Typed as "a|b", it may be a value or a pipe.
    }

    private static int indexOfAny(String text, String characters) {
        for (int i = 0; i < text.length(); i++) {
            if (characters.indexOf(text.charAt(i)) >= 0) {
                return i;
            }
        }
        return -1;
    }

    private TokenizedLine parseRedirection(int index) {
        int start = line.tokens().get(index).start();
        if (countLiteralQuotes(index) % 2 == 1) { // As in: expect get k {"a":"x | y"}
            return error(
                    "an unquoted " + args[index].charAt(0) + " is inside a value: quote the whole argument", start);
        } else if (source.startsWith("||", start)) {
            return error(describe(';').replace(";", "||"), start);
        } else if (source.charAt(start) == '|') {
            String pipe = source.substring(start + 1).strip();
            return pipe.isEmpty() ? error("a shell command is missing after |", start) : redirect(index, pipe, null);
        }
        boolean appends = source.startsWith(">>", start);
        TokenizedLine rest = Tokenizer.split(source, start + (appends ? 2 : 1));
        if (rest.state() != LineState.COMPLETE) {
            return new TokenizedLine(rest.state(), line.tokens(), rest.error(), rest.errorOffset(), -1, null, null);
        }
        Token name =
                rest.tokens().size() == 1 && rest.pipe() == null ? rest.tokens().getFirst() : null;
        return name == null || name.text().isEmpty() || !isQuoted(name) && hasOperatorCharacter(name.text())
                ? error("an unquoted > needs one file name after it: write > FILE, or quote the argument", start)
                : redirect(index, null, new OutputFile(name, appends));
    }

    /** Counts the double quotes inside the unquoted tokens before an index. A shell would take them for quoting. */
    private long countLiteralQuotes(int index) {
        return line.tokens().subList(0, index).stream()
                .filter(token -> !isQuoted(token))
                .flatMapToInt(token -> token.text().chars())
                .filter(c -> c == '"')
                .count();
    }

    private TokenizedLine redirect(int tokenCount, @Nullable String pipe, @Nullable OutputFile file) {
        List<Token> tokens = line.tokens().subList(0, tokenCount);
        return new TokenizedLine(LineState.COMPLETE, tokens, null, -1, -1, pipe, file);
    }

    /** Keeps the state of a line that is incomplete or already invalid. */
    private TokenizedLine error(String message, int offset) {
        return line.state() == LineState.COMPLETE
                ? new TokenizedLine(LineState.INVALID, line.tokens(), message, offset, line.commentOffset(), null, null)
                : line;
    }

    private static String describeInValue(String command, char operator) {
        return "an unquoted " + operator + " does not redirect '" + command + "', because it may be part of the value:"
                + " quote the whole value, or write COMMAND \\| SHELL-COMMAND for a pipe";
    }

    private String describe(char operator) {
        String advice = switch (operator) {
            case '|' ->
                isTyped
                        ? "is a pipe only after a space: write COMMAND | SHELL-COMMAND"
                        : "is a pipe only at the REPL's prompt: in a script, write COMMAND \\| SHELL-COMMAND";
            case '>' ->
                isTyped
                        ? "redirects only after a space: write COMMAND > FILE"
                        : "redirects only at the REPL's prompt: in a script, write COMMAND \\| cat > FILE";
            case '<' -> "does not redirect here: use --from-file FILE for a value";
            default -> "does not end a command here: write one command per line";
        };
        return "an unquoted " + operator + " " + advice + ", or quote the argument";
    }
}
