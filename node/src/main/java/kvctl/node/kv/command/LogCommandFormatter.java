package kvctl.node.kv.command;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.IntFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Request;
import kvctl.protocol.Txn;
import kvctl.raft.Members;
import kvctl.text.Bytes;
import kvctl.text.Durations;
import org.jspecify.annotations.Nullable;

/** Formats the commands in a group's log as short, human-readable summaries. */
public final class LogCommandFormatter {
    /** Matches the end of an append's summary, without its mark. It is too long to be part of a value. */
    private static final Pattern REQUEST_ID =
            Pattern.compile(" \\(sent with request id [0-9a-f]+-[0-9a-f]+-[0-9a-f]+\\)$");

    /** Matches {@code if KEY vN} at the end of a transaction's summary, but not the {@code if vN} of a CAS. */
    private static final Pattern VERSION_CONDITION = Pattern.compile("( if .+)(?<! if) v\\d+$");

    /** Matches the summary of a membership entry. The summary of a write has an equals sign, or begins with a verb. */
    private static final Pattern MEMBERS = Pattern.compile("members: [^=]*");

    private static final int MAX_KEY_BYTES = 24;
    private static final int MAX_VALUE_BYTES = 24;
    private static final int MAX_WRITES_SHOWN = 2;

    private LogCommandFormatter() {}

    /**
     * Returns a summary of an encoded command that is safe to print, such as {@code city=Delhi},
     * {@code delete city} or {@code freeze shard 3}.
     */
    public static String summarize(byte[] command) {
        return summarize(LogCommand.decodeAbridged(command));
    }

    /** Returns the keys and channels that the summary of an encoded command names, as they appear in it. */
    public static List<String> findSummarizedKeys(byte[] command) {
        return findSummarizedKeys(LogCommand.decodeAbridged(command))
                .map(key -> abbreviate(key, MAX_KEY_BYTES))
                .toList();
    }

    private static Stream<byte[]> findSummarizedKeys(LogCommand command) {
        return switch (command) {
            case WriteCommand write -> Stream.of(write.write().key());
            case TxnCommand txn ->
                Stream.concat(
                        txn.txn().writes().stream().limit(MAX_WRITES_SHOWN).map(Txn.Write::key),
                        txn.txn().conditions().stream().limit(1).map(Txn.Condition::key));
            case ShardFormatUpgradeCommand upgrade -> findSummarizedKeys(upgrade.wrapped());
            case PutBatchCommand _,
                    MigrationCommand _,
                    RestoreCommand _,
                    RestoreSessionsCommand _,
                    RaiseKeyVersionsCommand _,
                    EvictSessionsCommand _,
                    ClockTickCommand _ -> Stream.empty();
        };
    }

    private static String summarize(LogCommand command) {
        return switch (command) {
            case WriteCommand write -> summarize(write.write());
            case TxnCommand txn -> summarize(txn.txn());
            case PutBatchCommand batch -> batch.puts().size() + " puts";
            case ShardFormatUpgradeCommand upgrade -> summarize(upgrade.wrapped());
            case MigrationCommand step -> step.op().name().toLowerCase(Locale.ROOT) + " shard " + step.shardId();
            case RestoreCommand _ -> "restore";
            case RestoreSessionsCommand _ -> "restore sessions";
            case RaiseKeyVersionsCommand _ -> "raise versions";
            case EvictSessionsCommand _ -> "evict sessions";
            case ClockTickCommand _ -> "time passes";
        };
    }

    /**
     * Returns a summary of a single write, such as {@code city=Delhi} or {@code delete city}. An append includes its
     * request id, because nothing else tells a retry from a second append.
     */
    public static String summarize(Request.Write write) {
        String key = abbreviate(write.key(), MAX_KEY_BYTES);
        return switch (write.op()) {
            case DELETE -> "delete " + key;
            case APPEND -> key + "+=" + abbreviate(write.value(), MAX_VALUE_BYTES) + describeRequestId(write.tag());
            case CAS -> key + "=" + abbreviate(write.value(), MAX_VALUE_BYTES) + " if v" + write.expectedVersion();
            case PUT -> key + "=" + abbreviate(write.value(), MAX_VALUE_BYTES);
            case GET, SCAN -> throw new IllegalArgumentException(write.op() + " is not a write");
        };
    }

    /** Returns a summary of a membership entry, such as {@code members: n1 n2 n3, learner n4}. */
    public static String summarize(Members members, IntFunction<String> nodeName) {
        return "members: " + joinNames(members.voters(), nodeName)
                + (members.isJoint() ? ", joint with " + joinNames(members.outgoing(), nodeName) : "")
                + (members.learners().isEmpty() ? "" : ", learner " + joinNames(members.learners(), nodeName));
    }

    private static String joinNames(List<Members.Member> members, IntFunction<String> nodeName) {
        return members.stream().map(member -> nodeName.apply(member.nodeId())).collect(Collectors.joining(" "));
    }

    private static String describeRequestId(Request.WriteId tag) {
        // With an idempotency key, the sequence number includes the send time, which differs in a retry.
        long seq = tag.isNamed() ? tag.what() : tag.seq();
        return " (sent with request id " + Long.toHexString(tag.sessionMs()) + "-"
                + Long.toHexString(tag.sessionRandom()) + "-" + Long.toHexString(seq) + ")";
    }

    /**
     * Returns a summary of the first writes of a transaction, such as {@code lock=ann for 30 s if lock v0} or
     * {@code a=1, b=2, …}.
     */
    public static String summarize(Txn txn) {
        String writes = txn.writes().stream()
                .limit(MAX_WRITES_SHOWN)
                .map(LogCommandFormatter::summarize)
                .collect(Collectors.joining(", "));
        String text =
                txn.writes().isEmpty() ? "nothing" : txn.writes().size() > MAX_WRITES_SHOWN ? writes + ", …" : writes;
        if (txn.conditions().isEmpty()) {
            return text;
        }
        Txn.Condition first = txn.conditions().get(0);
        boolean isVersionCheck = txn.conditions().size() == 1 && first.test() == Txn.Test.VERSION_IS;
        return text + " if " + abbreviate(first.key(), MAX_KEY_BYTES) + (isVersionCheck ? " v" + first.number() : " …");
    }

    /** Removes the request id from the summary of an append, but keeps its outcome. */
    public static String withoutRequestId(String summary) {
        EntryOutcome outcome = outcomeOf(summary);
        return REQUEST_ID.matcher(outcome.removeMark(summary)).replaceFirst("") + outcome.mark();
    }

    /** Returns the outcome whose mark ends a summary. An unknown summary has no mark. */
    public static EntryOutcome outcomeOf(@Nullable String summary) {
        for (EntryOutcome outcome : EntryOutcome.values()) {
            if (summary != null
                    && summary.endsWith(outcome.mark())
                    && (outcome != EntryOutcome.DUPLICATE_APPEND
                            || REQUEST_ID.matcher(outcome.removeMark(summary)).find())) {
                return outcome;
            }
        }
        return EntryOutcome.CHANGED;
    }

    /**
     * Converts a summary to the stable form that scripts read, which omits the refusal of a write, the request id of
     * an append, the version that a transaction expects and the nodes in a membership entry.
     */
    public static String toStableSummary(String summary) {
        if (MEMBERS.matcher(summary).matches()) {
            return "members";
        }
        String plain =
                REQUEST_ID.matcher(outcomeOf(summary).removeMark(summary)).replaceFirst("");
        return VERSION_CONDITION.matcher(plain).replaceFirst("$1 …");
    }

    private static String summarize(Txn.Write write) {
        String key = abbreviate(write.key(), MAX_KEY_BYTES);
        String value = abbreviate(write.value(), MAX_VALUE_BYTES);
        String ttlSuffix = describeExpiry(write.number());
        return switch (write.action()) {
            case PUT -> key + "=" + value + ttlSuffix;
            case APPEND -> key + "+=" + value;
            case DELETE -> "delete " + key;
            case INCR -> "incr " + key + (write.number() == 1 ? "" : " " + write.number());
            case EXPIRE -> (write.number() == 0 ? "persist " : "keep ") + key + ttlSuffix;
            case PUBLISH -> "publish " + key + " " + value;
        };
    }

    private static String describeExpiry(long ttlMs) {
        if (AbsoluteExpiry.isAbsolute(ttlMs)) {
            return " until Unix time " + AbsoluteExpiry.decode(ttlMs) / 1000;
        }
        return ttlMs > 0 ? " for " + Durations.format(ttlMs) : "";
    }

    private static String abbreviate(byte[] bytes, int maxBytes) {
        if (bytes.length <= maxBytes) {
            return Bytes.toPrintable(bytes, false);
        }
        int end = maxBytes;
        while (end > maxBytes - 3 && (bytes[end] & 0xc0) == 0x80) { // Do not cut in the middle of a UTF-8 character.
            end--;
        }
        return Bytes.toPrintable(Arrays.copyOf(bytes, end), false) + "…";
    }
}
