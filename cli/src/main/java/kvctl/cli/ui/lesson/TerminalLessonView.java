package kvctl.cli.ui.lesson;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.BooleanSupplier;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.ConfirmPrompt;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.TextWidth;
import kvctl.cli.core.shell.Shell;

/** Presents a lesson as text in a terminal, and reads guesses from the keyboard or from a pipe. */
final class TerminalLessonView implements LessonView {
    private static final long STEP_MS = 30;
    private static final String GO_ON = "Enter: next · b: repeat · a: start over · q: quit";

    private final Shell shell;
    private final Console console;
    private final BooleanSupplier isStopped;

    /** The lines printed during the current step, kept so that the user can repeat them. */
    private final List<String> said = new ArrayList<>();

    /**
     * True if the lesson runs without prompting or waiting for input, because of {@code --auto} or because the input
     * has ended.
     */
    private boolean isAlone;

    /**
     * Creates a view on the shell's console.
     *
     * @param isStopped returns true once the user has asked to stop the lesson
     */
    TerminalLessonView(Shell shell, boolean isAlone, BooleanSupplier isStopped) {
        this.shell = shell;
        this.console = shell.console();
        this.isAlone = isAlone;
        this.isStopped = isStopped;
    }

    /** Asks for permission only on an interactive terminal, because piped input contains nothing but guesses. */
    @Override
    public boolean agreesToMend(String problem) {
        if (isAlone || !console.inIsTty()) {
            line(problem + " It is set right first.\n");
            return true;
        }
        line(problem);
        String typed = typed("Enter: set it right · q: quit");
        return typed == null || !typed.matches("q|no?");
    }

    @Override
    public void begin(String title, int groupId) {
        line(console.paint(Color.BOLD, title));
    }

    @Override
    public void step(int number, int steps) {
        said.clear();
    }

    @Override
    public void say(String text) {
        tell("");
        int columns = console.outIsTty() ? console.columns() : Integer.MAX_VALUE;
        boolean fits = text.lines().allMatch(line -> line.length() <= columns);
        (fits ? text.lines().toList() : TextWidth.wrapped(text, columns)).forEach(this::tell);
    }

    @Override
    public Reply ask(String question, List<String> choices) {
        say(question);
        for (int i = 0; i < choices.size(); i++) {
            tell("  " + (i + 1) + "  " + choices.get(i));
        }
        String typed;
        do {
            typed = typed("Your guess, 1 to " + choices.size() + ":");
        } while (typed != null && console.inIsTty() && isSlip(typed, choices.size()));
        return new Reply(wish(typed), typed == null ? null : number(typed));
    }

    /** Parses the input as a choice number, or returns 0 if it is any other text. */
    private static int number(String typed) {
        return typed.matches("[0-9]{1,3}") ? Integer.parseInt(typed) : 0;
    }

    private static boolean isSlip(String typed, int choices) {
        return wish(typed) == Wish.GO_ON && (number(typed) == 0 || number(typed) > choices);
    }

    private static Wish wish(String typed) {
        return "a".equals(typed) ? Wish.AGAIN : "q".equals(typed) ? Wish.END : Wish.GO_ON;
    }

    @Override
    public void runs(String command) {
        tell("");
        tell("  " + console.paint(Color.CYAN, "kvctl " + command));
    }

    /** Prints only the command's output, because the command has already reported its own error. */
    @Override
    public void ran(String printed, String error) {
        printed.lines().forEach(each -> tell("  " + each));
    }

    @Override
    public void answer(int number, String choice, String verdict) {
        line("");
        String text = (verdict + " The answer is " + number + ": " + choice).strip();
        line(console.paint(verdict.equals(LessonRunner.WRONG) ? Color.YELLOW : Color.GREEN, text));
    }

    @Override
    public Wish next() {
        String typed = typed(GO_ON);
        while ("b".equals(typed)) {
            said.forEach(this::line);
            typed = typed(GO_ON);
        }
        return wish(typed);
    }

    /**
     * Prompts for a line of input. Returns null if the lesson is unattended or the input has ended, and "q" if the
     * lesson was stopped.
     */
    private String typed(String question) {
        if (isStopped.getAsBoolean()) {
            return "q";
        }
        if (isAlone) {
            return null;
        }
        if (console.inIsTty()) {
            shell.note("\n" + question);
        }
        while (console.inIsTty() && !hasTyped()) {
            shell.pause(STEP_MS); // Poll for input, because Ctrl-C cannot interrupt a blocking read.
            if (isStopped.getAsBoolean()) {
                return "q";
            }
        }
        String typed;
        try {
            typed = ConfirmPrompt.line(console);
        } catch (IOException e) {
            typed = null; // An earlier command in the same script consumed standard input and closed it.
        }
        isAlone = typed == null;
        return typed == null ? null : typed.strip().toLowerCase(Locale.ROOT);
    }

    private boolean hasTyped() {
        try {
            return console.in().available() > 0;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void tell(String text) {
        said.add(text);
        line(text);
    }

    private void line(String text) {
        console.line(text);
        console.flush();
    }
}
