package kvctl.ops.importexport;

import java.io.IOException;
import java.io.Reader;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.Predicate;
import kvctl.text.FileErrorMessages;
import kvctl.text.TextDecoder;
import kvctl.text.UserException;

/** Reads the entries of an import in any format, and collects warnings about them. This class is not thread-safe. */
public final class ImportParser {
    /** The text to import. */
    public interface Input {
        Reader open() throws IOException;
    }

    private final boolean keepsLast;
    private final Set<String> warnings = new LinkedHashSet<>();

    /** Creates a parser that accepts a key with several values only if {@code keepsLast} is true. */
    public ImportParser(boolean keepsLast) {
        this.keepsLast = keepsLast;
    }

    /** Returns the warnings about the input that was parsed last. */
    public Set<String> warnings() {
        return warnings;
    }

    /**
     * Parses the input and passes each entry to {@code consumer} until it returns false.
     *
     * @return the number of entries that the consumer accepted
     */
    public long parse(Input input, FormatDetector.FormatOptions options, Predicate<ImportEntry> consumer) {
        warnings.clear();
        DuplicateKeyCheck duplicates = new DuplicateKeyCheck();
        long startMs = System.currentTimeMillis();
        long count = 0;
        try (ImportLexer text = new ImportLexer(options.file(), input.open())) {
            EntryReader entries = FormatDetector.openReader(text, options, warnings);
            for (ImportEntry read = entries.next(); read != null; read = entries.next()) {
                ImportEntry entry = read.withoutIgnoredExpiry(options.overrides());
                if (!keepsLast) {
                    duplicates.check(text, entry);
                }
                if (!consumer.test(entry)) {
                    return count;
                }
                count++;
                if (entry.expiresAtMs() != 0 && entry.expiresAtMs() <= startMs) {
                    warnOnce("Keys whose expiry time has passed expire at once, ", "as in line " + entry.line() + ".");
                }
                if (isSpaceOrTab(entry.key()[0]) || isSpaceOrTab(entry.key()[entry.key().length - 1])) {
                    warnOnce("The spaces ", "around the key in line " + entry.line() + " are part of it.");
                }
            }
            text.rejectTruncatedExport();
            return count;
        } catch (TextDecoder.UnreadableTextException e) {
            throw UserException.usage(
                    options.file() + ":" + e.line() + ":" + e.column() + ": "
                            + Character.toUpperCase(e.getMessage().charAt(0))
                            + e.getMessage().substring(1) + ".",
                    null);
        } catch (IOException e) {
            throw UserException.usage("Cannot read " + options.file() + ": " + FileErrorMessages.reason(e) + ".", null);
        }
    }

    /** Adds a warning unless one that starts with the same {@code prefix} text has already been added. */
    private void warnOnce(String prefix, String rest) {
        if (warnings.stream().noneMatch(each -> each.startsWith(prefix))) {
            warnings.add(prefix + rest);
        }
    }

    private static boolean isSpaceOrTab(byte character) {
        return character == ' ' || character == '\t';
    }
}
