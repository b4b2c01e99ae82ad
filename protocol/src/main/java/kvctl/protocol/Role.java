package kvctl.protocol;

import java.util.Locale;

/** The role of a replica in its Raft group, as reported by the replica's node. */
public enum Role {
    /** The replica accepts the group's writes and replicates them. After a partition, this may be out of date. */
    LEADER(true),
    /** The replica is a voter that copies the leader's log, or waits for a leader. */
    FOLLOWER(true),
    /** The replica has started an election and is requesting votes. */
    CANDIDATE(true),
    /**
     * The replica is in the pre-vote phase: it is checking whether it could win an election, and has not started one
     * yet.
     */
    PRE_CANDIDATE(true),
    /** The replica is a non-voting learner that is catching up with the group before it becomes a voter. */
    LEARNER(false),
    /** The replica is recovering: it has lost data and is copying it from the other replicas. */
    FORGETFUL(false),
    /** The replica has committed different entries than the leader, and therefore does not follow it. */
    DIVERGED(false),
    /** The node's data directory was deleted, and the other nodes have not readmitted it with a new one. */
    WIPED(false),
    /**
     * The node's data directory is empty, and it is waiting for the cluster to bootstrap, which happens once all nodes
     * have been up.
     */
    NEW(false),
    /**
     * The role is unknown, because the node runs a user's external program that does not report roles and may not have
     * any.
     */
    UNTOLD(true),
    /** A role that this release does not recognize, reported by a node of a later release. */
    OTHER(true);

    private final boolean votes;
    private final String word;

    Role(boolean votes) {
        this.votes = votes;
        this.word = name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** Returns the role whose {@link #word} is the given text, or {@link #OTHER} if there is none. */
    public static Role of(String word) {
        for (Role role : values()) {
            if (role.word.equals(word)) {
                return role;
            }
        }
        return OTHER;
    }

    /** Returns the name of this role as it appears in node responses, such as {@code pre-candidate}. */
    public String word() {
        return word;
    }

    /** Returns whether a replica in this role counts toward the group's majority. */
    public boolean votes() {
        return votes;
    }
}
