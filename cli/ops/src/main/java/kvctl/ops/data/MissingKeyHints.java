package kvctl.ops.data;

import java.util.Arrays;
import java.util.List;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.client.Scan;
import kvctl.ops.ClusterConnection;
import kvctl.ops.OperationContext;
import kvctl.ops.output.KeyTextCodec;
import kvctl.ops.output.ResultOutput;
import kvctl.ops.syntax.InvisibleCharacters;
import kvctl.protocol.Response;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** Explains why a read or a scan found no key: a similar key, an invisible character or a wildcard. */
public record MissingKeyHints(OperationContext context, ResultOutput output) {
    private static final int MAX_SIMILAR_KEYS = 3;

    /** Creates the error for a key that does not exist. On a terminal, its hint lists similar keys. */
    public UserException keyNotFoundError(byte[] key, Result result) {
        CharSequence hint = KeyTextCodec.notFoundHint(key);
        if (hint == null && output.console().isStderrTty()) {
            hint = suggestSimilarKeys(key);
        }
        return new UserException(
                ExitCode.NOT_FOUND,
                "Key " + KeyTextCodec.formatForMessage(key) + " not found (shard " + result.shardId() + ").",
                hint);
    }

    /**
     * Prints a hint if a scan found no keys and its prefix contains an invisible character or a wildcard.
     *
     * @param keyCount the number of keys that the scan found
     */
    public void printHintIfScanEmpty(long keyCount, String prefix) {
        Text hint = keyCount > 0 ? null : explainSuspiciousPrefix(prefix);
        if (hint != null) {
            output.printInfo(Text.of(noKeyMessage(prefix), hint));
        }
    }

    /** Like {@link #printHintIfScanEmpty}, but never leaves an empty list on a terminal unexplained. */
    public void printNoteIfListEmpty(long keyCount, String prefix) {
        if (keyCount == 0 && output.console().isStdoutTty() && explainSuspiciousPrefix(prefix) == null) {
            output.printInfo(prefix.isEmpty() ? "There are no keys." : noKeyMessage(prefix) + ".");
        }
        printHintIfScanEmpty(keyCount, prefix);
    }

    /** Returns how to find the keys with a prefix whose values contain some text. */
    static Text suggestValueSearch(String prefix) {
        Suggestion scan = prefix.isEmpty() ? Suggestion.of("scan") : Suggestion.ofOperand("scan", prefix);
        return Text.of("To search the values: ", scan, " | grep TEXT");
    }

    private static String noKeyMessage(String prefix) {
        return "No key begins with " + KeyTextCodec.formatForMessage(Bytes.fromText(prefix));
    }

    /** Returns the text that continues {@link #noKeyMessage}, or null if the prefix looks normal. */
    private static @Nullable Text explainSuspiciousPrefix(String prefix) {
        String invisibleHint = InvisibleCharacters.describeIfPresent(prefix);
        String literalPrefix = KeyTextCodec.prefixBeforeWildcard(prefix);
        if (invisibleHint != null) {
            return Text.of(": ", invisibleHint);
        } else if (literalPrefix == null) {
            return null;
        }
        Text hint = literalPrefix.isEmpty()
                ? Text.of(
                        ". This takes a prefix, not a pattern. To list all keys, omit the prefix: ",
                        Suggestion.of("keys"))
                : Text.of(". This takes a prefix, not a pattern: ", Suggestion.ofOperand("keys", literalPrefix));
        return prefix.equals(literalPrefix + "*")
                ? hint
                : hint.append("\nTo match the pattern: ", Suggestion.of("keys --match", prefix));
    }

    /** Suggests the keys that begin with the missing key or, if there are none, those that begin like it. */
    private @Nullable CharSequence suggestSimilarKeys(byte[] key) {
        try {
            CharSequence longerKeys = listOtherKeys(key, key);
            return longerKeys == null ? listOtherKeys(prefixForKeySuggestions(key), key) : longerKeys;
        } catch (KvException | UserException e) {
            return null; // A failure to look up similar keys for the hint must not hide the original error.
        }
    }

    private @Nullable CharSequence listOtherKeys(byte[] prefix, byte[] key) {
        ClusterConnection connection = context.keyValueConnection();
        Scan scan = connection.scan(prefix, new byte[0], MAX_SIMILAR_KEYS + 2, null);
        // The key itself can be there, if it was written after the read or the scan is less consistent.
        List<String> others = connection.await(scan.rest()).stream()
                .map(Response.Row::key)
                .filter(other -> !Arrays.equals(other, key))
                .map(KeyTextCodec::quoteForCommand)
                .toList();
        if (others.size() <= MAX_SIMILAR_KEYS) {
            return others.isEmpty() ? null : "similar keys: " + String.join(", ", others);
        }
        return Text.of(
                "similar keys: " + String.join(", ", others.subList(0, MAX_SIMILAR_KEYS)) + "\nto list more: ",
                Suggestion.ofOperand("keys", Bytes.toText(prefix)));
    }

    /**
     * Returns the prefix in which to search for similar keys: the key up to its last separator, or else its first half.
     */
    private static byte[] prefixForKeySuggestions(byte[] key) {
        for (int i = key.length - 1; i > 0; i--) {
            if (KeyPrefixes.isSeparator(key[i])) {
                return Arrays.copyOf(key, i + 1);
            }
        }
        return Arrays.copyOf(key, Math.max(1, key.length / 2));
    }
}
