package kvctl.raft;

/**
 * The totals of the commands that a leader has proposed in its term and has not applied yet.
 *
 * @param commands the number of commands, as {@link StateMachine#countCommands} counts them
 */
public record UnappliedProposals(long commands, long bytes) {
    public static final UnappliedProposals NONE = new UnappliedProposals(0, 0);
}
