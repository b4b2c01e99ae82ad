package kvctl.cli.verify.program;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Maps a program's message types to their roles in Raft. The names of the types and the fields of the bodies differ
 * between programs, so the roles are inferred from the traffic of a cluster without faults.
 */
final class MessageClassifier {
    /** A classifier that recognizes no type. */
    static final MessageClassifier EMPTY = new MessageClassifier(Map.of());

    /** The types of client requests and replies, which followers may forward to the leader. */
    private static final Set<String> CLIENT_TYPES =
            Set.of("read", "write", "cas", "read_ok", "write_ok", "cas_ok", "error");

    private final Map<String, Kind> kinds;

    /** The role of a message. */
    enum Kind {
        /** A RequestVote, or its counterpart in a pre-vote phase. */
        VOTE_REQUEST,
        /** The reply to a vote request, whether or not it grants the vote. */
        VOTE_REPLY,
        /** An AppendEntries or a heartbeat, which only a leader sends. */
        APPEND,
        OTHER
    }

    /** A message between two nodes, as seen while the types are being learned. */
    record Sample(String from, String to, String type, boolean hasReplyId) {}

    private MessageClassifier(Map<String, Kind> kinds) {
        this.kinds = kinds;
    }

    /**
     * Infers the roles of the message types. A leader sends its types to all other nodes. The types that appear before
     * them belong to the election, in which each type of request is followed by the type of its reply.
     *
     * @param samples all messages since the nodes started, in order
     * @param steadyFrom the index in {@code samples} from which the cluster had a leader
     * @return null if the traffic does not look like that of Raft
     */
    static @Nullable MessageClassifier learn(List<Sample> samples, int steadyFrom, int nodeCount) {
        Map<String, Kind> kinds = new HashMap<>();
        Map<List<String>, Set<String>> receivers = new HashMap<>();
        for (Sample sample : samples.subList(steadyFrom, samples.size())) {
            Set<String> seen = receivers.computeIfAbsent(List.of(sample.from(), sample.type()), key -> new HashSet<>());
            seen.add(sample.to());
            if (seen.size() == nodeCount - 1 && !sample.hasReplyId() && !CLIENT_TYPES.contains(sample.type())) {
                kinds.put(sample.type(), Kind.APPEND);
            }
        }
        boolean isReplyNext = false;
        for (Sample sample : samples) {
            Kind known = kinds.get(sample.type());
            if (known == Kind.APPEND) {
                return kinds.containsValue(Kind.VOTE_REPLY) ? new MessageClassifier(kinds) : null;
            } else if (known == null && !CLIENT_TYPES.contains(sample.type())) {
                boolean isReply = isReplyNext || sample.hasReplyId();
                kinds.put(sample.type(), isReply ? Kind.VOTE_REPLY : Kind.VOTE_REQUEST);
                isReplyNext = !isReply;
            }
        }
        return null;
    }

    Kind classify(String type) {
        return kinds.getOrDefault(type, Kind.OTHER);
    }

    List<String> typesOf(Kind kind) {
        return kinds.keySet().stream()
                .filter(type -> kinds.get(type) == kind)
                .sorted()
                .toList();
    }
}
