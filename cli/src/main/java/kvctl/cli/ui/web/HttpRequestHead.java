package kvctl.cli.ui.web;

import java.net.ProtocolException;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The request line and headers of an HTTP/1.1 request to the web UI.
 *
 * @param path the decoded path, without the query
 * @param headers the first value of each header, by case-insensitive name
 */
record HttpRequestHead(String method, String path, Map<String, String> headers, int contentLength) {
    private static final int MAX_HEADERS = 200;

    /**
     * Parses the text before the empty line of a request.
     *
     * @throws ProtocolException if the request is malformed, or has a body of unknown length, which browsers never send
     */
    static HttpRequestHead parse(String text) throws ProtocolException {
        String[] lines = text.strip().split("\r?\n");
        String[] requestLine = lines[0].split(" ");
        if (requestLine.length != 3 || !requestLine[2].startsWith("HTTP/1.") || lines.length > 1 + MAX_HEADERS) {
            throw new ProtocolException("This is not an HTTP/1.1 request with at most " + MAX_HEADERS + " headers.");
        }
        Map<String, String> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        for (int i = 1; i < lines.length; i++) {
            String[] nameAndValue = lines[i].split(":", 2);
            if (nameAndValue.length != 2) {
                throw new ProtocolException("A header has no colon.");
            }
            headers.putIfAbsent(nameAndValue[0], nameAndValue[1].strip());
        }
        String length = headers.getOrDefault("Content-Length", "0");
        if (!length.matches("\\d{1,9}") || headers.containsKey("Transfer-Encoding")) {
            throw new ProtocolException("A request with a body needs a valid Content-Length.");
        }
        return new HttpRequestHead(requestLine[0], parsePath(requestLine[1]), headers, Integer.parseInt(length));
    }

    private static String parsePath(String target) throws ProtocolException {
        try {
            String path = new URI(target).getPath();
            return path == null ? "" : path;
        } catch (URISyntaxException | NumberFormatException e) { // An IPv6 literal may have a number that overflows.
            throw new ProtocolException("The address is not valid.");
        }
    }

    @Nullable
    String header(String name) {
        return headers.get(name);
    }
}
