package kvctl.cli.core.shell;

import kvctl.cli.core.syntax.Tokenizer;

/** Is told of each line that is typed at the prompt. */
public interface TypedLines {
    /** It was typed, and runs next. */
    void begins();

    /** @param code with which it ended */
    void ended(String text, Tokenizer.Line line, int code);

    /** The prompt ends. */
    void left();
}
