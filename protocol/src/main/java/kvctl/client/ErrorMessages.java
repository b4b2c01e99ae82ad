package kvctl.client;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.StringJoiner;
import java.util.concurrent.CompletionException;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Tls;

/**
 * Creates the {@link KvException} for a failed call. Each message is one line that says what happened and where, and a
 * hint may say what to do next.
 */
final class ErrorMessages {
    private static final int KEY_SHOWN = 40;

    private ErrorMessages() {}

    /**
     * Unwraps the {@link KvException} from a failure that a future or callback reported. Any other exception is a bug
     * and is wrapped as an internal error.
     */
    static KvException behind(Throwable thrown) {
        Throwable cause = thrown;
        while (cause instanceof CompletionException && cause.getCause() != null) {
            cause = cause.getCause();
        }
        return cause instanceof KvException known ? known : bug(cause, KvException.Outcome.UNKNOWN, null);
    }

    static KvException bug(Throwable cause, KvException.Outcome outcome, RequestId id) {
        KvException bug = new KvException(KvException.Code.INTERNAL, outcome, "Internal error: " + cause, null, id);
        bug.initCause(cause);
        return bug;
    }

    static KvException interrupted() {
        String message = "Interrupted while waiting for an answer; a write may still be applied.";
        return new KvException(KvException.Code.UNKNOWN, KvException.Outcome.UNKNOWN, message, null, null);
    }

    static KvException of(Call call, KvException.Code code, String message) {
        if (call.write && call.exposed > 0) {
            return unknown(call, open(message) + "; it may still be applied");
        }
        if (call.change && call.exposed > 0) {
            return unknownChange(call, open(message));
        }
        return KvException.definite(code, message);
    }

    private static String keysHint(String problem) {
        return problem.contains(Tls.EXPIRED)
                ? "renew the nodes' certificates with kvctl cluster certs --days 365, and restart the nodes with --at-once"
                : "the user who started the cluster has its token and certificates: --token-file FILE, --tls FOLDER";
    }

    static KvException refused(Call call, NodeLink node, Response.Refused refused) {
        KvException.Code code = codeOf(refused.code());
        if (code == KvException.Code.FORBIDDEN) {
            return new KvException(
                    code, KvException.Outcome.NOT_APPLIED, refused.message(), keysHint(refused.message()), null);
        }
        boolean onlyRefused = code == KvException.Code.CONFLICT && call.exposed <= 1;
        if (call.repeated && (code == KvException.Code.BAD_REQUEST || onlyRefused)) {
            // Any earlier attempt with this id was rejected in the same way.
            return KvException.definite(code, refused.message());
        }
        boolean byTheCluster = code == KvException.Code.BAD_REQUEST || code == KvException.Code.CONFLICT;
        return of(call, code, byTheCluster ? refused.message() : node.name + ": " + refused.message());
    }

    private static KvException.Code codeOf(Response.Code refusal) {
        return switch (refusal) {
            case BAD_REQUEST -> KvException.Code.BAD_REQUEST;
            case FORBIDDEN -> KvException.Code.FORBIDDEN;
            case BUSY -> KvException.Code.BUSY;
            case CONFLICT -> KvException.Code.CONFLICT;
            case NOT_LEADER, WRONG_GROUP, LOST_LEADERSHIP -> KvException.Code.NO_LEADER;
            case EXPIRED, SESSION_EXPIRED -> KvException.Code.TIMED_OUT;
            case STOPPING -> KvException.Code.UNREACHABLE;
            case TOO_OLD -> KvException.Code.TOO_OLD;
        };
    }

    static KvException sessionExpired(Call call) {
        String what = call.repeated
                ? " can't be repeated, because the nodes no longer know its request id; it may have been applied."
                : " was sent again after its session had expired; it may have been applied.";
        return new KvException(
                KvException.Code.UNKNOWN, KvException.Outcome.UNKNOWN, what(call) + what, readHint(call), null);
    }

    static KvException closed(Call call) {
        return of(call, KvException.Code.CLOSED, "The client was closed before " + what(call) + " was answered.");
    }

    static KvException neverTaken(Call call) {
        return of(
                call,
                KvException.Code.BUSY,
                what(call) + " waited " + seconds(call.timeoutMs) + " in this client, behind other requests.");
    }

    /**
     * Returns the error for a call that was not sent because its shared deadline had passed or its caller had cancelled
     * it.
     */
    static KvException tooLate(Call call) {
        return of(call, KvException.Code.TIMED_OUT, what(call) + " was not sent, because its time limit had passed.");
    }

    /** Returns the error for a call that has timed out, or that cannot reach any node that could serve it. */
    static KvException atDeadline(Call call, ConnectionManager nodes, long nowMs) {
        if (call.write && call.exposed > 0) {
            return unknown(
                    call,
                    what(call) + " timed out after " + seconds(nowMs - call.startedMs) + "; it may still be applied");
        }
        if (call.change && call.exposed > 0) {
            return unknownChange(call, what(call) + " timed out after " + seconds(nowMs - call.startedMs));
        }
        if (call.lastCode == Response.Code.TOO_OLD || call.fixed() && call.lastCode != null && call.open.isEmpty()) {
            return notYet(call, nowMs);
        }
        if (call.fixed()) {
            NodeLink node = call.fixedAddress != null ? nodes.at(call.fixedAddress) : nodes.byId(call.fixedNode);
            if (node != null) {
                return oneNode(node, call, nowMs);
            }
        }
        if (nodes.map() == null) {
            return noMap(call, nodes, nowMs);
        }
        if (call.groupId == Call.NO_GROUP) {
            return KvException.definite(
                    KvException.Code.UNREACHABLE,
                    "No node answered" + (call.key == null ? "" : " " + what(call)) + ". " + waited(call, nowMs));
        }
        if (nodes.group(call.groupId) == null) {
            return nobody(call, nodes, nowMs);
        }
        return call.lastCode == Response.Code.WRONG_GROUP && call.shardId >= 0
                ? notServed(call, nodes, nowMs)
                : noLeader(call, nodes, nowMs);
    }

    /**
     * Returns the error for a read that the eligible nodes responded to, but could not serve with the requested
     * consistency.
     */
    private static KvException notYet(Call call, long nowMs) {
        String who = call.fixed() ? "" : "No replica of shard " + call.shardId + " is as fresh as requested: ";
        // Avoid repeating the node's name, which its own messages start with.
        String said = open(call.lastRefusal).replaceFirst("^(\\S+): \\1 ", "$1 ");
        return new KvException(
                codeOf(call.lastCode),
                KvException.Outcome.NOT_APPLIED,
                who + said + ". " + waited(call, nowMs),
                call.fixed()
                        ? "another node may answer: leave out --from"
                        : "allow an older answer with --read stale:TIME, or leave out --read",
                null);
    }

    /**
     * Returns the error for a call whose shard has no owner, or whose group has been removed from the shard map since
     * the call was routed.
     */
    private static KvException nobody(Call call, ConnectionManager nodes, long nowMs) {
        if (call.shardId < 0) {
            return KvException.definite(KvException.Code.BAD_REQUEST, name(call) + " no longer exists.");
        }
        boolean none = nodes.map().dataGroups().isEmpty();
        return new KvException(
                KvException.Code.NO_LEADER,
                KvException.Outcome.NOT_APPLIED,
                name(call) + " belongs to no group" + (none ? ": there are no groups yet" : "") + ". "
                        + waited(call, nowMs),
                none ? "kvctl join GROUP NODE..." : "kvctl shards",
                null);
    }

    /**
     * Returns the error for a call whose last rejection was WRONG_GROUP: either the shard is migrating or the shard map
     * is out of date.
     */
    private static KvException notServed(Call call, ConnectionManager nodes, long nowMs) {
        ShardMap.Group owner = nodes.map().owner(call.shardId);
        ShardMap.Group target = nodes.map().taker(call.shardId);
        boolean moves = target != null;
        boolean owned = owner != null;
        String what = moves
                ? " is moving " + (owned ? "from " + owner.name() + " " : "") + "to " + target.name()
                : " is not served by " + (owned ? owner.name() : "any group");
        return new KvException(
                KvException.Code.NO_LEADER,
                KvException.Outcome.NOT_APPLIED,
                name(call) + what + " (last answer: " + call.lastRefusal + "). " + waited(call, nowMs),
                moves ? "kvctl migrations" : "kvctl shards",
                null);
    }

    private static KvException unknownChange(Call call, String message) {
        return new KvException(
                KvException.Code.UNKNOWN,
                KvException.Outcome.UNKNOWN,
                message + "; it may still take effect.",
                call.verb.equals("migrate") ? "kvctl migrations" : "kvctl query",
                null);
    }

    private static String open(String message) {
        return message.endsWith(".") ? message.substring(0, message.length() - 1) : message;
    }

    private static String name(Call call) {
        return call.shardId >= 0
                ? "Shard " + call.shardId
                : call.groupId == ShardMap.CONTROLLER ? "The controller" : "Group " + call.groupId;
    }

    private static KvException unknown(Call call, String message) {
        if (call.tag == null) {
            throw new IllegalStateException("exposed without a tag");
        }
        if (call.toProgram) {
            return new KvException(
                    KvException.Code.UNKNOWN, KvException.Outcome.UNKNOWN, message + ".", readHint(call), null);
        }
        RequestId id = RequestId.of(call.tag);
        return new KvException(
                KvException.Code.UNKNOWN,
                KvException.Outcome.UNKNOWN,
                message + " (request " + id + ").",
                "repeat with --request-id " + id + " (it takes effect at most once), or check: " + readHint(call),
                id);
    }

    private static String readHint(Call call) {
        return call.key == null ? "kvctl shards" : "kvctl get " + shown(call.key);
    }

    private static KvException noMap(Call call, ConnectionManager nodes, long nowMs) {
        List<NodeLink> endpoints = nodes.endpoints();
        KvException.Code code = KvException.Code.UNREACHABLE;
        for (NodeLink endpoint : endpoints) {
            code = endpoint.problemKind != null && endpoint.problemKind.isFinal() ? codeOf(endpoint) : code;
        }
        if (endpoints.size() == 1 || code == KvException.Code.FORBIDDEN) {
            return oneNode(endpoints.get(0), call, nowMs);
        }
        return KvException.definite(
                code,
                "None of the " + endpoints.size() + " nodes responds: " + problems(endpoints) + ". "
                        + waited(call, nowMs));
    }

    private static KvException.Code codeOf(NodeLink node) {
        if (node.problemKind != null && node.problemKind.isFinal()) {
            boolean forbidden = node.problemKind == Transport.Closed.FORBIDDEN;
            return forbidden ? KvException.Code.FORBIDDEN : KvException.Code.WRONG_CLUSTER;
        }
        boolean gone = node.problem != null
                && node.state == NodeLink.State.IDLE
                && node.problemKind != Transport.Closed.SILENT;
        return gone ? KvException.Code.UNREACHABLE : KvException.Code.TIMED_OUT;
    }

    private static KvException oneNode(NodeLink node, Call call, long nowMs) {
        boolean gone = node.problem != null && node.state == NodeLink.State.IDLE;
        String what = gone ? open(node.problem) : "did not respond within " + seconds(nowMs - call.startedMs);
        KvException.Code code = codeOf(node);
        return new KvException(
                code,
                KvException.Outcome.NOT_APPLIED,
                node.nameAndAddress() + " " + what + ".",
                code == KvException.Code.FORBIDDEN ? keysHint(what) : null,
                null);
    }

    private static KvException noLeader(Call call, ConnectionManager nodes, long nowMs) {
        List<NodeLink> answering = new ArrayList<>();
        List<NodeLink> down = new ArrayList<>();
        ShardMap.Group group = nodes.group(call.groupId);
        List<Integer> replicas = group.nodeIds();
        for (int nodeId : replicas) {
            NodeLink node = nodes.byId(nodeId);
            if (node == null) {
                continue;
            }
            boolean silent = call.hasOpenAttemptAt(node) && node.heardMs < nowMs - call.timeoutMs / 2;
            if (node.state == NodeLink.State.OPEN && node.heardMs >= call.startedMs && !silent) {
                answering.add(node);
            } else if (node.problem != null || node.state == NodeLink.State.CONNECTING || silent) {
                down.add(node);
            }
        }
        String shard = call.toProgram ? "The cluster" : name(call);
        String waited = waited(call, nowMs);
        boolean areGone = down.stream().allMatch(node -> codeOf(node) == KvException.Code.UNREACHABLE);
        if (down.size() == replicas.size() && (areGone || call.lastCode == null)) {
            // A node that rejected the call earlier is only busy.
            return KvException.definite(
                    KvException.Code.UNREACHABLE, shard + " can't be reached: " + problems(down) + ". " + waited);
        }
        if (replicas.size() - down.size() < group.majority()) {
            String up = answering.isEmpty() ? "" : names(answering) + " up; ";
            return KvException.definite(
                    KvException.Code.NO_QUORUM,
                    shard + " has no quorum: " + (replicas.size() - down.size()) + " of " + replicas.size()
                            + " replicas answer (" + up + problems(down) + "). " + waited);
        }
        if (call.lastCode == Response.Code.BUSY) {
            return KvException.definite(
                    KvException.Code.BUSY,
                    shard + " accepts no more requests now (" + call.lastRefusal.replaceAll("\\.$", "") + "). "
                            + waited);
        }
        if (!call.open.isEmpty()) {
            String name = call.open.get(0).node.name;
            return KvException.definite(
                    KvException.Code.TIMED_OUT,
                    what(call) + " timed out after " + seconds(nowMs - call.startedMs) + ": " + name
                            + " did not respond.");
        }
        String last = call.lastRefusal == null ? "" : " (last answer: " + call.lastRefusal + ")";
        return KvException.definite(
                KvException.Code.NO_LEADER,
                shard + " has no leader: " + answering.size() + " of " + replicas.size() + " replicas answer" + last
                        + ". " + waited);
    }

    /**
     * Lists nodes grouped by their connection problem, for example "n1, n5 refused the connection; n2 did not respond".
     */
    private static String problems(List<NodeLink> nodes) {
        Map<String, List<NodeLink>> byProblem = new LinkedHashMap<>();
        for (NodeLink node : nodes) {
            String problem = node.problem == null ? "did not respond" : node.problem;
            byProblem.computeIfAbsent(problem, p -> new ArrayList<>()).add(node);
        }
        StringJoiner all = new StringJoiner("; ");
        byProblem.forEach((problem, having) -> all.add(names(having) + " " + problem));
        return all.toString();
    }

    private static String names(List<NodeLink> nodes) {
        StringJoiner names = new StringJoiner(", ");
        nodes.forEach(node -> names.add(node.name));
        return names.toString();
    }

    private static String what(Call call) {
        return call.key == null ? call.verb : call.verb + " '" + shown(call.key) + "'";
    }

    private static String waited(Call call, long nowMs) {
        return "Waited " + seconds(nowMs - call.startedMs) + ".";
    }

    private static String seconds(long ms) {
        return String.format(Locale.ROOT, "%.1f s", ms / 1000.0);
    }

    /**
     * Formats a key for an error message. Long keys are truncated, control characters are escaped as {@code \xHH}, and
     * a key that is not valid UTF-8 is decoded as ISO-8859-1.
     */
    static String shown(byte[] key) {
        StringBuilder out = new StringBuilder();
        String text;
        try {
            text = StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(key))
                    .toString();
        } catch (CharacterCodingException e) {
            text = new String(key, StandardCharsets.ISO_8859_1);
        }
        for (int i = 0; i < text.length() && i < KEY_SHOWN; i++) {
            char c = text.charAt(i);
            if (c < ' ' || c >= 0x7f && c < 0xa0) {
                out.append(String.format(Locale.ROOT, "\\x%02x", (int) c));
            } else {
                out.append(c);
            }
        }
        return text.length() > KEY_SHOWN ? out + "..." : out.toString();
    }
}
