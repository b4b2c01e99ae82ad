package kvctl.node.external;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import kvctl.protocol.Role;

/**
 * What a program says of itself, by a message of the type {@code state} to {@code kvctl}.
 *
 * @param term 0 also if it does not say; no node leads or votes in that term
 * @param commit index of its last committed entry; below {@code first}: none, or it does not say
 * @param first index of the first entry of {@code log}
 * @param log the end of its log, or all of it; null: it does not say
 * @param vote node that has its vote of this term; empty: none; null: it does not say
 */
record ReportedRaftState(Role role, long term, long commit, long first, List<Item> log, String vote) {
    static final ReportedRaftState UNTOLD = new ReportedRaftState(Role.UNTOLD, 0, 0, 1, null, null);

    /** An entry of the log. Many are remembered, so only the beginning of its text is kept, and a hash of all of it. */
    record Item(long term, String text, int hash) {
        private static final int TEXT_CHARS = 60;

        static Item of(long term, String whole) {
            return new Item(term, LoggedMessage.cut(whole, TEXT_CHARS), whole.hashCode());
        }
    }

    /** @throws MaelstromMessage.Malformed if a field is not what it should be */
    static ReportedRaftState of(JsonNode body) throws MaelstromMessage.Malformed {
        Role role = Role.of(body.path("role").asText().toLowerCase(Locale.ROOT).replace('_', '-'));
        if (!List.of(Role.LEADER, Role.FOLLOWER, Role.CANDIDATE, Role.PRE_CANDIDATE)
                .contains(role)) {
            throw new MaelstromMessage.Malformed("\"role\" must be leader, follower or candidate", null);
        }
        JsonNode vote = body.path("vote");
        return new ReportedRaftState(
                role,
                number(body, "term", 0),
                number(body, "commit", -1),
                number(body, "first", 1),
                body.hasNonNull("log") ? log(body.get("log")) : null,
                vote.isMissingNode() ? null : vote.isNull() ? "" : vote.asText());
    }

    /** Programs that count from 0 have -1 for none. */
    private static long number(JsonNode body, String name, long otherwise) throws MaelstromMessage.Malformed {
        JsonNode number = body.path(name);
        if (number.isMissingNode() || number.isNull()) {
            return otherwise;
        }
        if (!number.isIntegralNumber() || !number.canConvertToInt() || number.asInt() < -1) {
            throw new MaelstromMessage.Malformed("\"" + name + "\" must be a whole number, 0 or more", null);
        }
        return name.equals("commit") ? number.asInt() : Math.max(0, number.asInt());
    }

    private static List<Item> log(JsonNode entries) throws MaelstromMessage.Malformed {
        List<Item> log = new ArrayList<>();
        for (JsonNode entry : entries) {
            JsonNode term = entry.isArray() ? entry.path(0) : entry.path("term");
            if (!term.isIntegralNumber() || !term.canConvertToInt() || term.asInt() < 0) {
                break;
            }
            JsonNode content = entry instanceof ObjectNode fields ? fields.without("term") : entry.path(1);
            log.add(Item.of(term.asInt(), content.isValueNode() ? content.asText("") : sorted(content)));
        }
        if (!entries.isArray() || log.size() < entries.size()) {
            throw new MaelstromMessage.Malformed(
                    "\"log\" must be a list of entries such as [3, \"x=1\"], each with its term", null);
        }
        return log;
    }

    /** The same text on every node, in whatever order its maps have their fields. */
    private static String sorted(JsonNode json) {
        if (json.isValueNode() || json.isMissingNode()) {
            return json.toString();
        }
        List<String> parts = new ArrayList<>();
        if (json.isArray()) {
            json.forEach(each -> parts.add(sorted(each)));
            return "[" + String.join(",", parts) + "]";
        }
        json.fieldNames().forEachRemaining(name -> parts.add(name + ":" + sorted(json.get(name))));
        parts.sort(null);
        return "{" + String.join(",", parts) + "}";
    }

    /** Index of its last entry. */
    long last() {
        return log == null ? Math.max(0, commit) : first + log.size() - 1;
    }

    /** Null if it does not tell of that entry. */
    Item at(long index) {
        return log == null || index < first || index > last() ? null : log.get((int) (index - first));
    }
}
