package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * A copy of the keys under a prefix that uses only the HTTP API, as the manual describes: it lists the keys, and then
 * applies the events after the first page's position. It is not thread-safe.
 */
final class HttpCache {
    private static final ObjectMapper JSON = new ObjectMapper();

    private final HttpClient http;
    private final List<String> addresses;
    private final String prefix;
    private final Map<String, String> entries = new TreeMap<>();
    private String position = "";
    private int requestCount;
    private int loadCount;

    HttpCache(HttpClient http, List<String> addresses, String prefix) {
        this.http = http;
        this.addresses = addresses;
        this.prefix = prefix;
    }

    /** Returns the text with which {@link #entries} represents a key's state. */
    static String describe(String value, long version) {
        return value + "@" + version;
    }

    Map<String, String> entries() {
        return entries;
    }

    int loadCount() {
        return loadCount;
    }

    /** Lists all keys, and asks a different node for each page. */
    void load() throws IOException, InterruptedException {
        loadCount++;
        entries.clear();
        String cursor = "";
        do {
            HttpResponse<Stream<String>> response = get("/v1/keys?limit=100&prefix=" + prefix + "&cursor=" + cursor);
            assertThat(response.statusCode()).isEqualTo(200);
            JsonNode page = JSON.readTree(String.join("", response.body().toList()));
            page.get("items").forEach(this::put);
            position = page.path("position").asString(position);
            cursor = page.path("next_cursor").asString();
        } while (!cursor.isEmpty());
    }

    /** Applies events until the entries satisfy the condition. It lists the keys again if events were discarded. */
    void follow(Predicate<Map<String, String>> isComplete) throws IOException, InterruptedException {
        while (!isComplete.test(entries)) {
            HttpResponse<Stream<String>> response = get("/v1/watch?prefix=" + prefix + "&after=" + position);
            try (Stream<String> lines = response.body()) {
                if (response.statusCode() == 410) {
                    load();
                } else {
                    assertThat(response.statusCode()).isEqualTo(200);
                    applyEvents(lines.iterator(), isComplete);
                }
            } catch (UncheckedIOException nodeHasStopped) {
                // The watch resumes at another node.
            }
        }
    }

    private void applyEvents(Iterator<String> lines, Predicate<Map<String, String>> isComplete) throws IOException {
        String kind = "";
        String id = position;
        while (!isComplete.test(entries) && lines.hasNext()) {
            String line = lines.next();
            String field = line.substring(line.indexOf(' ') + 1);
            if (line.startsWith("event: ")) {
                kind = field;
            } else if (line.startsWith("id: ")) {
                id = field;
            } else if (line.isEmpty()) {
                position = id;
            } else if (kind.equals("put")) {
                put(JSON.readTree(field));
            } else if (kind.equals("delete") || kind.equals("expire")) {
                entries.remove(JSON.readTree(field).get("key").asString());
            }
        }
    }

    private void put(JsonNode item) {
        entries.put(
                item.get("key").asString(),
                describe(item.get("value").asString(), item.get("version").asLong()));
    }

    private HttpResponse<Stream<String>> get(String path) throws InterruptedException {
        while (true) {
            URI uri = URI.create("http://" + addresses.get(requestCount++ % addresses.size()) + path);
            try {
                return HttpRetries.sendWithRetry(
                        http, HttpRequest.newBuilder(uri).build(), BodyHandlers.ofLines());
            } catch (IOException nodeHasStopped) {
                // The next node is asked.
            }
        }
    }
}
