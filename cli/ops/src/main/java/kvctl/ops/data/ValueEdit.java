package kvctl.ops.data;

import java.util.Arrays;
import java.util.List;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.ops.output.JsonValues;
import kvctl.ops.output.KeyTextCodec;
import kvctl.protocol.DurationFormat;
import kvctl.protocol.Limits;
import kvctl.protocol.Txn;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;

/** An optimistic read-modify-write of one text value, which keeps the key's TTL. */
public final class ValueEdit {
    /** The size of a byte order mark and a line break. */
    public static final int MAX_ADDED_BYTES = 5;

    private static final byte[] BYTE_ORDER_MARK = Bytes.fromText("\ufeff");

    private final KeyOperations keys;
    private final byte[] key;
    private final Result original;
    private long latestVersion;

    /**
     * Reads the key linearizably, because an edit of a stale value could only end in a conflict.
     *
     * @throws UserException if the key does not exist, or its value is not text
     */
    public ValueEdit(KeyOperations keys, MissingKeyHints missingKeys, byte[] key) {
        this.keys = keys;
        this.key = key;
        this.original = keys.get(key, Reads.LINEARIZABLE);
        this.latestVersion = original.version();
        if (!original.done()) {
            UserException missing = missingKeys.keyNotFoundError(key, original);
            Text create = Text.of("to create it: ", suggestPut().with(""));
            Text similar = missing.hintText();
            throw new UserException(
                    missing.code(), missing.messageText(), similar == null ? create : similar.append("\n", create));
        }
        if (!isText(original.value())) {
            throw UserException.usage(
                    "The value of " + KeyTextCodec.formatForMessage(key)
                            + " is binary, and an editor could corrupt it.",
                    Text.of(
                            "save the output of get to a file, change it, and store it: ",
                            suggestPut("--from-file", "FILE")));
        }
    }

    public byte[] value() {
        return original.value();
    }

    private static boolean isText(byte[] bytes) {
        String text = Bytes.decodeUtf8OrNull(bytes);
        return text != null && text.indexOf('\0') < 0;
    }

    /** Returns UTF-8 text without the byte order mark and final line break that editors add, unless the value had them. */
    public byte[] stripAdditions(byte[] text) {
        if (!isText(text)) {
            return text;
        }
        int start = hasByteOrderMark(text) && !hasByteOrderMark(value()) ? BYTE_ORDER_MARK.length : 0;
        return stripAddedLineBreak(Arrays.copyOfRange(text, start, text.length));
    }

    private static boolean hasByteOrderMark(byte[] text) {
        return Arrays.equals(Arrays.copyOf(text, BYTE_ORDER_MARK.length), BYTE_ORDER_MARK);
    }

    private byte[] stripAddedLineBreak(byte[] text) {
        if (endsWith(value(), value().length, '\n') || !endsWith(text, text.length, '\n')) {
            return text;
        }
        boolean isCrLf = endsWith(text, text.length - 1, '\r') && !endsWith(value(), value().length, '\r');
        return Arrays.copyOf(text, text.length - (isCrLf ? 2 : 1));
    }

    private static boolean endsWith(byte[] text, int length, char last) {
        return length > 0 && text[length - 1] == last;
    }

    /**
     * Stores the edited value if the key still has the version that was read.
     *
     * @throws UserException if the key has changed, or if the new value is too large, empty, or no longer UTF-8 or JSON
     */
    public Result store(byte[] edited) {
        String problem = Limits.validateValueSize(edited.length);
        if (problem != null) {
            throw UserException.usage(problem, null);
        } else if (edited.length == 0) {
            throw UserException.usage("The text is empty, so nothing was changed.", null);
        } else if (!isText(edited)) {
            throw UserException.usage(
                    "The saved file is not UTF-8 text, so nothing was changed.",
                    "save the file as UTF-8 before you store it");
        } else if (JsonValues.isDocument(value()) && !JsonValues.isDocument(edited)) {
            throw UserException.usage(
                    "The text is no longer a valid JSON object or array, so nothing was changed.",
                    "correct the file before you store it");
        }
        Txn txn =
                Txn.when(Txn.Condition.version(key, original.version())).then(Txn.Write.put(key, edited, Txn.KEEP_TTL));
        Result result = keys.transact("edit", txn, null);
        if (!result.done()) {
            latestVersion = result.version();
            String event = latestVersion == 0 ? " expired or was deleted" : " was written by another client";
            throw new UserException(
                    ExitCode.CONFLICT,
                    "Key " + KeyTextCodec.formatForMessage(key) + event + " while you edited it; nothing was changed.",
                    null);
        }
        return result;
    }

    /** Returns how to store a file with the edited text later. The command fails if the key is written again first. */
    public Text suggestRecovery(String file) {
        List<String> ttl =
                original.ttlMs() == 0 ? List.of() : List.of("--ttl", DurationFormat.formatSeconds(original.ttlMs()));
        Suggestion put = suggestPut("--from-file", file, "--if-version", latestVersion, ttl);
        if (latestVersion == 0) {
            return Text.of("to create the key again with your text: ", put);
        }
        return Text.of(
                "to see the current value: ",
                Suggestion.ofOperand("get", Bytes.toText(key)),
                "\nto overwrite it with the file: ",
                put);
    }

    private Suggestion suggestPut(Object... options) {
        return Suggestion.ofOperand("put", Bytes.toText(key), options);
    }
}
