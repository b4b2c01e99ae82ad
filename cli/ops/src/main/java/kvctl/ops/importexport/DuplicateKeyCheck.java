package kvctl.ops.importexport;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.zip.CRC32C;
import kvctl.ops.output.KeyTextCodec;
import kvctl.text.SourceReader;

/** Refuses an entry that would overwrite an earlier entry of the same input with another value or TTL. */
final class DuplicateKeyCheck {
    /** Bounds the memory. Later keys are compared only with these first ones. */
    private static final int MAX_TRACKED_KEYS = 100_000;

    private record FirstEntry(int line, long valueChecksum, long expiry) {}

    private final Map<ByteBuffer, FirstEntry> firstEntries = new HashMap<>();

    void check(ImportLexer text, ImportEntry entry) {
        ByteBuffer key = ByteBuffer.wrap(entry.key());
        FirstEntry first = firstEntries.get(key);
        if (first == null && firstEntries.size() < MAX_TRACKED_KEYS) {
            firstEntries.put(key, new FirstEntry(entry.line(), checksum(entry.value()), entry.encodedExpiry()));
        } else if (first != null
                && (first.expiry() != entry.encodedExpiry() || first.valueChecksum() != checksum(entry.value()))) {
            throw text.syntaxError(
                    new SourceReader.Position(entry.line(), 1),
                    "Key " + KeyTextCodec.formatForMessage(entry.key()) + " has another value or TTL in line "
                            + first.line() + ".",
                    "--keep-last stores the last entry of each key");
        }
    }

    private static long checksum(byte[] value) {
        CRC32C crc = new CRC32C();
        crc.update(value, 0, value.length);
        return crc.getValue();
    }
}
