package kvctl.cli.command.repl;

import java.util.List;
import kvctl.cli.core.syntax.CommandReader;
import kvctl.cli.core.syntax.PastePrefix;
import kvctl.cli.core.syntax.Tokenizer;
import org.jline.reader.Highlighter;
import org.jline.reader.LineReader;
import org.jline.utils.AttributedString;
import org.jline.utils.AttributedStringBuilder;
import org.jline.utils.AttributedStyle;
import picocli.CommandLine;

/**
 * Provides syntax highlighting for the REPL's input line: known and unknown commands, options, quoted strings and
 * comments.
 */
final class ReplHighlighter implements Highlighter {
    private static final AttributedStyle KNOWN = AttributedStyle.DEFAULT.bold();
    private static final AttributedStyle BAD = AttributedStyle.DEFAULT.foreground(AttributedStyle.RED);
    private static final AttributedStyle OPTION = AttributedStyle.DEFAULT.foreground(AttributedStyle.CYAN);
    private static final AttributedStyle QUOTED = AttributedStyle.DEFAULT.foreground(AttributedStyle.GREEN);
    private static final AttributedStyle COMMENT = AttributedStyle.DEFAULT.faint();

    private final CommandLine root;

    ReplHighlighter(CommandLine root) {
        this.root = root;
    }

    @Override
    public AttributedString highlight(LineReader reader, String buffer) {
        AttributedStyle[] styles = new AttributedStyle[buffer.length()];
        for (CommandReader.Command each : CommandReader.all(buffer)) {
            AttributedStyle[] own = styles(each);
            System.arraycopy(own, 0, styles, each.start(), own.length);
        }
        AttributedStringBuilder out = new AttributedStringBuilder();
        for (int i = 0; i < styles.length; i++) {
            out.style(styles[i] == null ? AttributedStyle.DEFAULT : styles[i]).append(buffer.charAt(i));
        }
        return out.toAttributedString();
    }

    private AttributedStyle[] styles(CommandReader.Command typed) {
        Tokenizer.Line line = typed.parsed();
        int length = typed.text().length();
        AttributedStyle[] styles = new AttributedStyle[length];
        CommandLine command = root;
        boolean values = false;
        List<Tokenizer.Token> tokens = line.tokens();
        int before = PastePrefix.before(line.words());
        for (int i = 0; i < before; i++) {
            boolean ours = tokens.get(i).text().equals("kvctl");
            paint(styles, tokens.get(i).start(), tokens.get(i).end(), ours ? KNOWN : COMMENT);
        }
        for (int i = before; i < tokens.size(); i++) {
            Tokenizer.Token token = tokens.get(i);
            AttributedStyle style = null;
            String name = values ? null : InputAliases.name(command, token.text());
            CommandLine next = values ? null : InputAliases.command(command, token.text());
            boolean typing = token.end() == length;
            if (i == before && token.text().startsWith("\\")) {
                style = MetaCommands.NAMES.contains(token.text()) ? KNOWN : typing ? null : BAD;
                values = true;
            } else if (token.quote() != 0) {
                style = QUOTED;
                values = true;
            } else if (token.text().startsWith("-") && token.text().length() > 1) {
                style = isOption(command, token.text()) ? OPTION : values || typing ? null : BAD;
            } else if (name != null) {
                style = KNOWN;
                command = next == null ? command : next;
                values = next == null;
            } else if (!values && !command.getSubcommands().isEmpty() && !isValueOf(command, tokens, i)) {
                boolean ours = List.of("exit", "quit", "kvctl").contains(token.text());
                style = i == before && ours ? KNOWN : typing ? null : BAD;
            } else {
                values = values || command.getSubcommands().isEmpty();
            }
            paint(styles, token.start(), token.end(), style);
        }
        if (line.comment() >= 0) {
            paint(styles, line.comment(), length, COMMENT);
        }
        if (line.state() == Tokenizer.State.BAD) {
            paint(styles, line.problemAt(), length, BAD);
        }
        return styles;
    }

    private static boolean isOption(CommandLine command, String word) {
        int equals = word.indexOf('=');
        return word.equals("--")
                || command.getCommandSpec().optionsMap().containsKey(equals < 0 ? word : word.substring(0, equals));
    }

    /** Returns whether the token at {@code index} is the value of the option that precedes it. */
    private static boolean isValueOf(CommandLine command, List<Tokenizer.Token> tokens, int at) {
        var option = at == 0
                ? null
                : command.getCommandSpec().optionsMap().get(tokens.get(at - 1).text());
        return option != null && option.arity().max() > 0;
    }

    private static void paint(AttributedStyle[] styles, int start, int end, AttributedStyle style) {
        for (int i = start; i < end; i++) {
            styles[i] = style;
        }
    }
}
