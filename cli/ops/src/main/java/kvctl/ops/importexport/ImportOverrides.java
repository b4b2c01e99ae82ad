package kvctl.ops.importexport;

import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import kvctl.text.Quoting;
import kvctl.text.SourceReader;

/**
 * The options with which the user accepts that a part of the input's meaning is not stored. Without them, the readers
 * refuse such input.
 *
 * @param allowsPartial whether the input may say that it does not contain all keys
 * @param ignoredNames the names of the columns and fields to leave out
 * @param keepsVariables whether a variable in a {@code .env} file is stored as text
 */
public record ImportOverrides(boolean allowsPartial, List<String> ignoredNames, boolean keepsVariables) {
    static final ImportOverrides NONE = new ImportOverrides(false, List.of(), false);

    boolean isIgnored(String name) {
        return ignoredNames.stream().anyMatch(name::equalsIgnoreCase);
    }

    /**
     * Refuses columns or fields that cannot be stored, unless the user has chosen to ignore all of them.
     *
     * @param kind {@code column} or {@code field}
     */
    void requireIgnored(ImportLexer text, SourceReader.Position position, String kind, List<String> names) {
        List<String> dropped = names.stream().filter(name -> !isIgnored(name)).toList();
        if (!dropped.isEmpty()) {
            String first = dropped.getFirst();
            String options = dropped.stream()
                    .map(name -> "--ignore " + Quoting.quote(name.toLowerCase(Locale.ROOT)))
                    .collect(Collectors.joining(" "));
            throw text.syntaxError(
                    position,
                    "The " + kind + (first.isEmpty() ? " without a name" : " '" + first + "'")
                            + " would be lost: only key, value, ttl_ms and expires_at_ms are stored.",
                    options + " imports the rest; to keep an expiry time, give it as ttl_ms, in milliseconds from now");
        }
    }
}
