package kvctl.protocol;

/** The phrases of refusals that several classes use. A phrase that is matched is part of the wire format. */
public final class RefusalText {
    /** Precedes a peer's own words in {@link HostHealth.Link#refusal}. */
    public static final String BY_PEER = "refused: ";

    /** Follows the name of a node that refuses a user of its machine who has no token and does not own it. */
    public static final String OTHER_USER = " belongs to another user of this machine";

    /** Ends the message of {@link RefusalFact#QUEUE_FULL}. */
    public static final String QUEUE_FULL = " has too many waiting requests.";

    private RefusalText() {}

    /** Returns why a link was refused, without {@link #BY_PEER}. */
    public static String reasonOf(HostHealth.Link link) {
        return link.refusal().substring(link.refusal().startsWith(BY_PEER) ? BY_PEER.length() : 0);
    }

    /** Returns whether the peer refuses a node's link because it knows that node with another data directory. */
    public static boolean isDirectoryUnknown(String node, HostHealth.Link link) {
        return link.refusal().endsWith(ofUnknownDirectory(node, link.peer()));
    }

    /** Returns the reason why a node refuses a peer that it knows with another data directory. */
    public static String ofUnknownDirectory(String refusedNode, String refusingNode) {
        return refusedNode + " no longer has the data directory that " + refusingNode
                + " knows, so it may have forgotten votes and writes";
    }
}
