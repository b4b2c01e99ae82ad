package kvctl.node.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.handler.codec.http.HttpRequest;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import kvctl.protocol.Limits;
import org.jspecify.annotations.Nullable;

/**
 * A request for one page of the keys under a prefix. A page's cursor is its last key in URL-safe Base64, so any node can
 * serve the next page, at any later time.
 *
 * @param lastKey the last key of the previous page, or null for the first page
 * @param limit the maximum number of keys in the page
 */
record ListRequest(byte[] prefix, byte @Nullable [] lastKey, int limit, boolean isKeysOnly) {
    static final List<String> PARAMETERS = List.of("prefix", "cursor", "limit", "keys-only");

    static ListRequest parse(HttpRequest request) throws HttpException {
        Map<String, String> parameters = KeyRequest.parseParameters(request, PARAMETERS);
        byte[] prefix = parameters.getOrDefault("prefix", "").getBytes(ISO_8859_1);
        if (prefix.length > Limits.MAX_KEY_BYTES) {
            throw HttpException.badRequest("The prefix has %d bytes, but a key has at most %d."
                    .formatted(prefix.length, Limits.MAX_KEY_BYTES));
        }
        return new ListRequest(
                prefix,
                parseCursor(parameters.getOrDefault("cursor", ""), prefix),
                parseLimit(parameters.get("limit")),
                parseKeysOnly(parameters.getOrDefault("keys-only", "false")));
    }

    private static byte @Nullable [] parseCursor(String cursor, byte[] prefix) throws HttpException {
        if (cursor.isEmpty()) {
            return null;
        }
        byte[] key;
        try {
            key = Base64.getUrlDecoder().decode(cursor);
        } catch (IllegalArgumentException e) {
            throw invalidCursor();
        }
        if (key.length > Limits.MAX_KEY_BYTES
                || key.length < prefix.length
                || !Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length)) {
            throw invalidCursor();
        }
        return key;
    }

    private static HttpException invalidCursor() {
        return HttpException.badRequest(
                "The cursor is not valid for this prefix. Send the next_cursor of the previous page, with the same prefix.");
    }

    private static int parseLimit(@Nullable String text) throws HttpException {
        int limit = text == null ? Limits.MAX_PAGE_ROWS : text.matches("\\d{1,9}") ? Integer.parseInt(text) : 0;
        if (limit < 1 || limit > Limits.MAX_PAGE_ROWS) {
            throw HttpException.badRequest(
                    "limit must be a number from 1 to " + Limits.MAX_PAGE_ROWS + ", not '" + text + "'.");
        }
        return limit;
    }

    private static boolean parseKeysOnly(String text) throws HttpException {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "", "true" -> true;
            case "false" -> false;
            default -> throw HttpException.badRequest("keys-only must be true or false, not '" + text + "'.");
        };
    }

    static String cursorAfter(byte[] key) {
        return Base64.getUrlEncoder().withoutPadding().encodeToString(key);
    }

    /** Returns the smallest key that the page may contain, or an empty array for the first page. */
    byte[] firstKey() {
        return lastKey == null ? new byte[0] : Arrays.copyOf(lastKey, lastKey.length + 1);
    }
}
