package kvctl.cli.core.shell;

import kvctl.client.Result;
import kvctl.cluster.local.KvctlHome;
import kvctl.cluster.view.Time;
import kvctl.ops.GlobalSettings;
import kvctl.ops.output.Console;
import kvctl.ops.syntax.CommandInfo;
import org.jspecify.annotations.Nullable;

/** The settings of a {@link Shell}, and where its commands come from. Not thread-safe. */
public final class SessionState {
    private final Console console;
    private GlobalSettings baseSettings;
    private GlobalSettings settings;
    private @Nullable ScriptPosition position;
    private boolean isStdinReserved;
    private boolean isRepl;
    private boolean isConfinedToCluster;
    private boolean isProcessCommandLine;
    private boolean isApplyingTopology;
    private @Nullable ResultWithLatency lastResult;
    private @Nullable ReplListener replListener;
    private @Nullable Long waitDeadlineMs;
    private long waitOptionMs = Time.FOREVER_MS;
    private @Nullable DryRun dryRun;
    private boolean isJsonForced;

    /** The result and latency of a request, for the timing line that the REPL prints. */
    public record ResultWithLatency(Result result, double latencyMs) {}

    SessionState(Console console, GlobalSettings baseSettings) {
        this.console = console;
        this.baseSettings = baseSettings;
        this.settings = baseSettings;
        console.setColorMode(baseSettings.output().color());
    }

    GlobalSettings settings() {
        return settings;
    }

    /** Returns the settings that apply unless a command line overrides them. */
    public GlobalSettings baseSettings() {
        return baseSettings;
    }

    /** Replaces the base settings for subsequent commands. */
    public void setBaseSettings(GlobalSettings newBase) {
        baseSettings = newBase;
        settings = newBase;
        console.setColorMode(newBase.output().color());
    }

    /** Applies a command's settings. Called after its arguments are parsed and before it runs. */
    public void applySettings(GlobalSettings commandSettings) {
        settings = commandSettings;
        console.setColorMode(commandSettings.output().color());
    }

    /** Restores the base settings at the start of a command line, discarding the options of the previous line. */
    public void resetSettings() {
        settings = baseSettings;
        console.setColorMode(baseSettings.output().color());
    }

    /** Returns the time on the {@link Shell#clock} at which the running command's {@code --max-wait} ends, or null. */
    public @Nullable Long waitDeadlineMs() {
        return waitDeadlineMs;
    }

    public void setWaitDeadlineMs(@Nullable Long deadlineMs) {
        waitDeadlineMs = deadlineMs;
    }

    /** Returns the value of the running command's {@code --wait TIME}, or {@link Time#FOREVER_MS} if it has none. */
    public long waitOptionMs() {
        return waitOptionMs;
    }

    public void setWaitOptionMs(long ms) {
        waitOptionMs = ms;
    }

    /** Returns whether standard input supplies the commands, in which case no command may read data from it. */
    public boolean isStdinReservedForCommands() {
        return isStdinReserved;
    }

    public void reserveStdinForCommands() {
        isStdinReserved = true;
    }

    /**
     * Returns whether the running command comes from an untrusted source, such as a lesson file. It then uses the
     * cluster and the credentials of the base settings whatever its options say, and must not leave files behind.
     */
    public boolean isConfinedToCluster() {
        return isConfinedToCluster;
    }

    public void setConfinedToCluster(boolean confined) {
        isConfinedToCluster = confined;
    }

    /**
     * Returns whether the running command is the command line of this process, and not a command from a script, the
     * REPL, a lesson, the web UI or another command.
     */
    public boolean isProcessCommandLine() {
        return isProcessCommandLine && console.ownsProcessStreams();
    }

    public void setProcessCommandLine(boolean value) {
        isProcessCommandLine = value;
    }

    /** Returns whether the commands come from the REPL, so that the process keeps running after each one. */
    public boolean isRepl() {
        return isRepl;
    }

    public void enterReplMode() {
        isRepl = true;
        isStdinReserved = true;
    }

    public void leaveReplMode() {
        isRepl = false;
    }

    /** Returns the listener for the lines entered in the REPL, or null if there is none. */
    public @Nullable ReplListener replListener() {
        return replListener;
    }

    public void setReplListener(@Nullable ReplListener listener) {
        replListener = listener;
    }

    /** Returns the position of the running command in its script, or null outside a script. */
    public @Nullable ScriptPosition scriptPosition() {
        return position;
    }

    public void setScriptPosition(@Nullable ScriptPosition newPosition) {
        position = newPosition;
    }

    /** Returns the dry run that is checking the running command, or null if the command really runs. */
    public @Nullable DryRun dryRun() {
        return dryRun;
    }

    /**
     * Ends the running command if it is part of a {@link DryRun}. A command calls this after checking its arguments if its
     * first effect is not a request to the selected cluster, such as writing a file or starting a process.
     */
    public void stopIfDryRun() {
        if (dryRun != null) {
            DryRun.stopCommand();
        }
    }

    /** Returns whether this is a {@link DryRun} in which an earlier line would have started the background work. */
    public boolean isStartedInDryRun(CommandInfo start) {
        return dryRun != null && dryRun.hasAccepted(start);
    }

    void setDryRun(@Nullable DryRun newDryRun) {
        dryRun = newDryRun;
    }

    /** Returns whether commands print JSON whatever their options say, because {@code expect} reads a field of it. */
    public boolean isJsonForced() {
        return isJsonForced;
    }

    public void setJsonForced(boolean forced) {
        isJsonForced = forced;
    }

    /** Expands a leading tilde in a file name, as a system shell would. */
    public String expandHomeDirectory(String file) {
        return file.equals("~") || file.startsWith("~/") ? KvctlHome.userHome(console.env()) + file.substring(1) : file;
    }

    /** Returns whether the command is a step of {@code cluster up --apply}, so that later steps may outdate its advice. */
    public boolean isApplyingTopology() {
        return isApplyingTopology;
    }

    public void setApplyingTopology(boolean isApplying) {
        isApplyingTopology = isApplying;
    }

    /** Returns and clears the result of the last request, or returns null if there was none since the previous call. */
    public @Nullable ResultWithLatency takeLastResult() {
        ResultWithLatency taken = lastResult;
        lastResult = null;
        return taken;
    }

    public void recordRequestResult(Result result, double latencyMs) {
        lastResult = new ResultWithLatency(result, latencyMs);
    }
}
