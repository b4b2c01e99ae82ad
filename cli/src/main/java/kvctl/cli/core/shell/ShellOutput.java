package kvctl.cli.core.shell;

import kvctl.cli.core.diagnosis.Diagnosis;
import kvctl.cli.core.diagnosis.DiagnosisText;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.LargeValues;
import kvctl.cli.core.output.MessageWrapper;
import kvctl.cli.core.output.OutputFormat;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.syntax.CliText;
import kvctl.text.Bytes;

/** Prints the results, notes and hints of a {@link Shell}'s commands, in the format that their settings select. */
public final class ShellOutput {
    private final Console console;
    private final SessionState session;
    private final ClusterSelection selection;
    private boolean outputClosed;

    ShellOutput(Console console, SessionState session, ClusterSelection selection) {
        this.console = console;
        this.session = session;
        this.selection = selection;
    }

    /**
     * Returns whether results are printed as a table, either because the user requested one or because the format is
     * automatic and the output is a terminal.
     */
    public boolean isTableOutput() {
        OutputFormat format = session.settings().outputFormat();
        return format == OutputFormat.TABLE || format == OutputFormat.AUTO && console.isStdoutTty();
    }

    /** Returns whether the reader of the output has exited, in which case the remaining commands need not run. */
    public boolean isOutputClosed() {
        return outputClosed;
    }

    void setOutputClosed(boolean closed) {
        outputClosed = closed;
    }

    /** Prints an informational line to standard error, unless {@code --quiet} is set. */
    public void printInfo(String text) {
        if (!session.settings().isQuiet()) {
            console.printErr(formatInfo(text));
        }
    }

    /** Prints a warning about data to standard error, which {@code --quiet} does not suppress. */
    public void printWarning(String text) {
        console.printErr(formatInfo(text));
    }

    /** Returns the text wrapped and colored as {@link #printInfo} prints it. */
    public String formatInfo(String text) {
        return console.colorizeForStderr(Color.DIM, formatHint(text, 0));
    }

    /** Returns the text with its suggested commands as the user would type them. See {@link HintRenderer}. */
    public String formatHint(String text) {
        HintRenderer renderer = hintRenderer();
        return renderer.spell(renderer.addClusterOptions(text));
    }

    /** Acts like {@link #formatHint(String)}, and wraps the text for a caller that indents it by {@code indent} columns. */
    public String formatHint(String text, int indent) {
        HintRenderer renderer = hintRenderer();
        // The wrapper recognizes a command by the program name, which the REPL omits.
        return renderer.spell(MessageWrapper.wrap(console, renderer.addClusterOptions(text), indent));
    }

    private HintRenderer hintRenderer() {
        return new HintRenderer(
                session.settings(),
                session.isRepl() ? session.baseSettings() : null,
                console.env().get("KVCTL_CLUSTER"));
    }

    /** Echoes a command to standard error before it runs. */
    public void echoCommand(String command) {
        console.printErr(console.colorizeForStderr(
                Color.DIM,
                "> "
                        + Bytes.toPrintable(
                                Bytes.fromText(LargeValues.abbreviate(command).strip()), true)));
    }

    /**
     * Opens a writer for a tabular result in the selected output format.
     *
     * @param kind the name of the result; see {@link RowWriter#forRows}
     */
    public RowWriter openRowWriter(String kind, Column... columns) {
        return RowWriter.forRows(console, session.settings().output(), kind, columns);
    }

    /** Opens a writer for a result with exactly one row; see {@link RowWriter#forSingleRow}. */
    public RowWriter openSingleRowWriter(String kind, Column... columns) {
        return RowWriter.forSingleRow(console, session.settings().output(), kind, columns);
    }

    /**
     * Opens a writer for a row that only confirms what a command did. {@code --quiet} discards the row unless an output
     * format was requested.
     */
    public RowWriter openConfirmationRowWriter(String kind, Column... columns) {
        boolean isPrinted = !session.settings().isQuiet() || session.settings().outputFormat() != OutputFormat.AUTO;
        return isPrinted ? openSingleRowWriter(kind, columns) : RowWriter.nullWriter();
    }

    /**
     * Fails if the output format is {@code raw}, which cannot represent a result that only confirms a change. Call this
     * before making the change, because afterwards it is too late to reject the command.
     *
     * @param kind the name of the command's result
     */
    public void rejectRawFormat(String kind) {
        openRowWriter(kind); // Creating a row writer validates the output format and writes nothing.
    }

    /** Returns the text of a diagnosis, with commands as the user would type them here. */
    public DiagnosisText describe(Diagnosis diagnosis) {
        return new DiagnosisText(
                diagnosis, session.isRepl() ? "" : session.settings().commandPrefix(), selection.colocatedNodeId());
    }

    /**
     * Returns the start of a command line that addresses this shell's cluster: {@code kvctl} or {@code kvctl -c NAME}.
     */
    public String suggestedCommandPrefix() {
        String cluster = session.baseSettings().cluster();
        return cluster == null ? "kvctl" : "kvctl -c " + CliText.quoteForHint(cluster);
    }
}
