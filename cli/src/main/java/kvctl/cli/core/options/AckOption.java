package kvctl.cli.core.options;

import kvctl.cli.core.shell.Consistency;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Words;
import kvctl.protocol.Ack;
import kvctl.text.UserException;
import picocli.CommandLine.Option;

/** The option that says when a write is acknowledged; without it the settings of the shell hold. */
public final class AckOption {
    @Option(
            names = "--ack",
            paramLabel = "WHO",
            description =
                    "When the write is acknowledged. quorum: a majority has it on disk. leader: the leader has it, "
                            + "and it may still be lost (KVCTL_ACK).")
    private String who;

    public Ack quorum(String what) {
        return quorum(who, what);
    }

    /** Null: as the cluster's topology says. */
    public Ack of(Shell shell) {
        return who == null ? shell.settings().ack() : Consistency.ack(who);
    }

    /** The same again, as words of a command line with a blank before them. */
    public String words() {
        return who == null ? "" : " --ack " + Words.quoted(who);
    }

    /**
     * For a write that has to know what it finds.
     *
     * @throws UserException (usage) if it is to be acknowledged by the leader alone
     */
    public static Ack quorum(String who, String what) {
        if (who != null && Consistency.ack(who) == Ack.LEADER) {
            throw UserException.usage(
                    what + " needs --ack quorum: the leader alone can't know yet whether it applies.",
                    "leave out --ack leader");
        }
        return Ack.QUORUM;
    }
}
