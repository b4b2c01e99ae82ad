package kvctl.text;

/**
 * The exit codes of the command-line tool. Scripts depend on the numbers and on the names, which appear in JSON errors
 * and after {@code expect-error}, so neither may change.
 */
public enum ExitCode {
    /** The command succeeded. A scan that finds no keys is also a success. */
    OK(0, "success, including an empty scan"),
    /** The command hit a bug in kvctl. The error message names a report file. */
    INTERNAL(1, "a bug in kvctl; the message names the report file"),
    /** The command line is invalid. */
    USAGE(2, "invalid command, option, quoting, format or size"),
    /** The key does not exist. */
    NOT_FOUND(3, "the key does not exist (get, delete --must-exist)"),
    /** The command could not reach the cluster or the node that it needed. */
    UNREACHABLE(4, "the cluster or a node can't be reached"),
    /** No leader was available before the timeout, and it is certain that nothing was changed. */
    NO_QUORUM(5, "no leader or majority in time; nothing was applied"),
    /** A write was sent but received no response, so it may or may not have been applied. */
    UNKNOWN_OUTCOME(6, "a write got no response; it may or may not be applied"),
    /**
     * The command failed because of a conflict, such as a version mismatch, a name that is in use, or another change in
     * progress.
     */
    CONFLICT(7, "version mismatch, name in use, or another change in progress"),
    /** The command failed because the topology is invalid, a port is in use, or a file or directory is unusable. */
    CONFIG(8, "invalid topology, port in use, unusable file or directory"),
    /** The command was rejected because the user did not confirm it or does not have the required token. */
    UNSAFE(
            9,
            "refused: not confirmed and no --yes (which 'delete --prefix' needs only on a terminal), or"
                    + " the token or certificate is not accepted"),
    /** An expectation was not met, such as an assertion in a script. */
    EXPECTATION(10, "an expectation or a verify case failed, doctor found a problem, or --max-wait elapsed"),
    /** A consistency check found that the recorded history violates a guarantee. */
    VIOLATED(11, "the client history violates a guarantee (check, verify)"),
    /**
     * The consistency check of a recorded history reached no verdict, because there was too little load or the search
     * was abandoned.
     */
    UNDECIDED(12, "no verdict: too little load, or the search was abandoned"),
    /** All or part of the command's output could not be written. */
    OUTPUT(
            13,
            "incomplete output: the disk is full, a key contains a line feed (keys), or a script's output"
                    + " pipe was closed"),
    /** The command was interrupted by Ctrl-C (SIGINT). */
    INTERRUPTED(130, "interrupted by Ctrl-C (SIGINT)"),
    /** The command was terminated by SIGTERM. */
    TERMINATED(143, "terminated by SIGTERM");

    private final int code;
    private final String meaning;

    ExitCode(int code, String meaning) {
        this.code = code;
        this.meaning = meaning;
    }

    /** Returns the constant for a numeric exit status, or {@link #INTERNAL} if no constant has that status. */
    public static ExitCode of(int code) {
        for (ExitCode each : values()) {
            if (each.code == code) {
                return each;
            }
        }
        return INTERNAL;
    }

    /** Returns the numeric exit status of the process. */
    public int code() {
        return code;
    }

    /** Returns a one-line description of this exit code for help output. */
    public String meaning() {
        return meaning;
    }

    /**
     * Returns whether the same command may succeed if it is retried later, which is true only for {@link #UNREACHABLE}
     * and {@link #NO_QUORUM}.
     */
    public boolean retryable() {
        return this == UNREACHABLE || this == NO_QUORUM;
    }
}
