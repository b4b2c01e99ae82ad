package kvctl.node.http;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Parses the conditional request headers {@code If-Match} and {@code If-None-Match}, whose entity tags are key versions
 * (RFC 9110, 13.1).
 */
final class ConditionalHeaders {
    /** A pseudo-version that matches any existing key, as in {@code If-Match: *}. */
    static final long ANY_VERSION = -2;

    private static final Pattern ETAG_PATTERN = Pattern.compile("\"([1-9]\\d{0,17})\"");

    private ConditionalHeaders() {}

    /**
     * Parses the precondition of a write into the versions of which the key must have one. Version 0 means that the key
     * must not exist, and {@link #ANY_VERSION} that it must exist.
     *
     * @return an empty list if the write is unconditional
     */
    static List<Long> parseExpectedVersions(HttpHeaders headers, KeyRequest.Operation operation) throws HttpException {
        List<String> match = splitHeaderValues(headers, HttpHeaderNames.IF_MATCH);
        List<String> noneMatch = splitHeaderValues(headers, HttpHeaderNames.IF_NONE_MATCH);
        if (match.isEmpty() && noneMatch.isEmpty()) {
            return List.of();
        } else if (match.isEmpty() && operation == KeyRequest.Operation.SET && noneMatch.equals(List.of("*"))) {
            return List.of(0L);
        }
        boolean isAllowed = noneMatch.isEmpty() && operation != KeyRequest.Operation.APPEND;
        if (isAllowed && match.equals(List.of("*"))) {
            return List.of(ANY_VERSION);
        }
        List<Long> versions = new ArrayList<>();
        for (String tag : match) {
            Matcher version = ETAG_PATTERN.matcher(tag);
            if (version.matches()) {
                versions.add(Long.parseLong(version.group(1)));
            }
        }
        if (!isAllowed || versions.size() != match.size()) {
            throw HttpException.badRequest(
                    "If-Match must be * or versions as in the ETag, and works with all writes but an append; "
                            + "If-None-Match must be *, and works with PUT.");
        }
        return versions;
    }

    /**
     * Returns whether {@code If-None-Match} matches the entity tag, which means that the reading client already has
     * this version.
     */
    static boolean isNotModified(HttpHeaders headers, String tag) {
        return splitHeaderValues(headers, HttpHeaderNames.IF_NONE_MATCH).stream()
                .anyMatch(candidate -> candidate.equals("*") || candidate.equals(tag) || candidate.equals("W/" + tag));
    }

    /** Returns the elements of a comma-separated header, across all of its occurrences. */
    static List<String> splitHeaderValues(HttpHeaders headers, CharSequence name) {
        return headers.contains(name)
                ? headers.getAll(name).stream()
                        .flatMap(line -> Stream.of(line.split(",")))
                        .map(String::strip)
                        .toList()
                : List.of();
    }
}
