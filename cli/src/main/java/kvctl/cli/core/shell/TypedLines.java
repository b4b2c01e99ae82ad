package kvctl.cli.core.shell;

import kvctl.cli.core.syntax.Tokenizer;

/** A listener that is notified of each command line entered in the REPL. */
public interface TypedLines {
    /** Called after a line is entered and before it runs. */
    void begins();

    /** Called after a line has run, with its exit code. */
    void ended(String text, Tokenizer.Line line, int code);

    /** Called when the REPL exits. */
    void left();
}
