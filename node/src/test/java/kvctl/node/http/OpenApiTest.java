package kvctl.node.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.atlassian.oai.validator.OpenApiInteractionValidator;
import com.atlassian.oai.validator.model.SimpleRequest;
import com.atlassian.oai.validator.model.SimpleResponse;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.swagger.v3.oas.models.OpenAPI;
import io.swagger.v3.oas.models.parameters.Parameter;
import io.swagger.v3.parser.OpenAPIV3Parser;
import io.swagger.v3.parser.core.models.SwaggerParseResult;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import kvctl.node.TestCluster;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks the OpenAPI description that a node serves against the node's routes and its real responses. The validator
 * rejects a field that is not described. The key "b" belongs to g1, and "a" to g2, which is not on n1.
 */
final class OpenApiTest {
    private static final String JSON = "application/json";
    private static final HttpClient HTTP =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    @TempDir
    static Path directory;

    private static TestCluster cluster;
    private static String baseUri;
    private static OpenAPI description;
    private static OpenApiInteractionValidator validator;

    private final Set<String> succeededOperations = new TreeSet<>();

    @BeforeAll
    static void start() throws Exception {
        cluster = new TestCluster(
                        directory, 2, "{ g1: [n1], g2: [n2] }", "{ heartbeat: 50ms, election: 4s }\nanswer_within: 30s")
                .startAll();
        baseUri = "http://" + cluster.node(1).address();
        cluster.awaitLeader(1);
        cluster.awaitLeader(2);
        String yaml = HTTP.send(
                        HttpRequest.newBuilder(URI.create(baseUri + "/v1/openapi.yaml"))
                                .build(),
                        BodyHandlers.ofString())
                .body();
        SwaggerParseResult parsed = new OpenAPIV3Parser().readContents(yaml);
        assertThat(parsed.getMessages()).isEmpty();
        description = parsed.getOpenAPI();
        validator = OpenApiInteractionValidator.createForInlineApiSpecification(yaml)
                .withStrictOperationPathMatching()
                .build();
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    private static Set<String> describedOperations() {
        Set<String> operations = new TreeSet<>();
        description
                .getPaths()
                .forEach((path, item) ->
                        item.readOperationsMap().keySet().forEach(method -> operations.add(method + " " + path)));
        return operations;
    }

    @Test
    void everyPublicRouteIsDescribed() {
        Set<String> served = new TreeSet<>();
        for (Route route : Route.values()) {
            // The assets are parts of the home page, and the description covers HEAD in a sentence.
            route.methods().stream()
                    .filter(method -> route != Route.ASSET && !method.equals(HttpMethod.HEAD))
                    .forEach(method -> served.add(method + " " + route.path() + (route == Route.KEY ? "{key}" : "")));
        }

        assertThat(describedOperations()).isEqualTo(served);
        assertThat(description.getPaths().get("/v1/keys").getGet().getParameters())
                .extracting(Parameter::getName)
                .containsExactlyInAnyOrderElementsOf(ListRequest.PARAMETERS);
    }

    /** Uses the TypeScript compiler that {@code .ci/check-js} installs. */
    @Test
    @Tag("soak")
    void generatedTypeScriptClientWorksUnchanged(@TempDir Path dir) throws Exception {
        Path compiler = Path.of("../target/js/node_modules/.bin/tsc").toAbsolutePath();
        assumeTrue(Files.exists(compiler), "run .ci/check-js first");
        run(
                dir,
                "mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.9.0:copy -DoutputDirectory=. -Dmdep.stripVersion -Dartifact=org.openapitools:openapi-generator-cli:7.16.0");
        run(
                dir,
                "java -XX:TieredStopAtLevel=1 -jar openapi-generator-cli.jar generate -g typescript-fetch -i " + baseUri
                        + "/v1/openapi.yaml");
        Files.writeString(dir.resolve("main.ts"), """
                import { Configuration, KeysApi } from './index';
                const api = new KeysApi(new Configuration({ basePath: '%s' }));
                (async () => {
                  const written = await api.putKey({ key: 'ts/doc', format: 'json', body: '{"version": 700}' });
                  const read = await api.getKey({ key: 'ts/doc', format: 'json', route: 'proxy' });
                  await api.incrementKey({ key: 'ts/n', format: 'json', idempotencyKey: 'once' });
                  const again = await api.incrementKey({ key: 'ts/n', format: 'json', idempotencyKey: 'once' });
                  await api.runTransaction({ transaction: { then: [{ op: 'put', key: 'ts/t', value: 'x' }] } });
                  await api.deleteKey({ key: 'ts/doc', format: 'json' });
                  const keys = (await api.listKeys({ prefix: 'ts/' })).items.map(item => item.key);
                  console.log(read.value, read.version === written.version, again.sum, keys.join());
                })();
                """.formatted(baseUri));
        run(dir, "'" + compiler + "' --target es2020 --module commonjs main.ts");
        assertThat(run(dir, "node main.js")).contains("{\"version\": 700} true 1 ts/n,ts/t");
    }

    private static String run(Path dir, String line) throws Exception {
        Process process = new ProcessBuilder("sh", "-c", line)
                .directory(dir.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        assertThat(process.waitFor()).as("%s%n%s", line, output).isZero();
        return output;
    }

    @Test
    void responsesOfEveryOperationMatchTheDescription() {
        for (String accept : List.of(JSON, "*/*")) {
            writeAndReadKeys(accept);
            for (String path :
                    List.of("/v1/status", "/v1/config", "/v1/openapi.yaml", "/metrics", "/healthz", "/readyz", "/")) {
                check(200, "GET " + path, "", "Accept", accept);
            }
        }
        check(200, "GET /v1/watch?prefix=b&after=0", "", "Accept", "text/event-stream");
        check(200, "GET /v1/events", "", "Accept", "text/event-stream");
        check(200, "POST /v1/txn?request-id=t", """
                {"if": [{"key": "{t}1", "exists": false}, {"key_base64": "e3R9Mg==", "version": 0}],
                 "then": [{"op": "put", "key": "{t}1", "value": "x", "ttl": "1h"},
                          {"op": "append", "key": "{t}1", "value_base64": "/w=="},
                          {"op": "incr", "key": "{t}3", "by": 2}]}""", "Content-Type", JSON);
        check(412, "POST /v1/txn", "{\"if\": [{\"key\": \"{t}1\", \"value\": \"other\"}]}", "Content-Type", JSON);
        check(200, "GET /v1/keys?prefix=%7Bt%7D&limit=1", "");
        check(200, "GET /v1/keys?keys-only=true&cursor=YTI", "");

        assertThat(succeededOperations).isEqualTo(describedOperations());
    }

    private void writeAndReadKeys(String accept) {
        String[] headers = {"Accept", accept};
        String[] bodyHeaders = {"Accept", accept, "Content-Type", "text/plain"};
        for (String method : List.of("GET", "POST")) {
            check(200, method + " /set?key=b&value=1&ttl=1h", "", headers);
            check(200, method + " /append?key=b&value=1", "", headers);
            check(200, method + " /incr?key=b&by=2", "", headers);
            check(200, method + " /expire?key=b&ttl=2h", "", headers);
            check(200, "GET /get?key=b&route=proxy&read=stale", "", headers);
            check(200, method + " /persist?key=b", "", headers);
            check(200, method + " /delete?key=b", "", headers);
            check(404, method + " /expire?key=b&ttl=2h", "", headers);
        }
        check(200, "PUT /v1/kv/a?ttl=1h", "1", bodyHeaders);
        check(200, "POST /v1/kv/a?ack=quorum", "1", bodyHeaders);
        check(200, "GET /v1/kv/a?route=proxy", "", headers);
        check(307, "GET /v1/kv/a?route=redirect", "", headers);
        check(307, "PUT /v1/kv/a?route=redirect", "1", bodyHeaders);
        check(200, "POST /incr?key=n&format=json", "", "Idempotency-Key", accept);
        check(304, "GET /v1/kv/a?route=proxy", "", "Accept", accept, "If-None-Match", "*");
        check(412, "DELETE /v1/kv/a", "", "Accept", accept, "If-Match", "\"999\"");
        check(200, "DELETE /v1/kv/a", "", headers);
        check(404, "GET /v1/kv/a?route=proxy", "", headers);
        check(202, "PUT /v1/kv/c?ack=leader", "1", bodyHeaders);
        check(200, "GET /set?key=%FF&value=%FF", "", headers);
        check(200, "GET /v1/kv/%FF?route=proxy", "", headers);
        check(400, "PUT /v1/kv/a?ttl=never", "1", bodyHeaders);
        check(400, "GET /v1/keys?cursor=*", "", headers);
        check(410, "GET /v1/watch?key=a&after=999", "", headers);
    }

    /**
     * Sends a request, and validates it and its response against the description.
     *
     * @param headers alternating names and values
     */
    private void check(int expectedStatus, String requestLine, String body, String... headers) {
        String method = requestLine.substring(0, requestLine.indexOf(' '));
        String uri = requestLine.substring(method.length() + 1);
        QueryStringDecoder decoded = new QueryStringDecoder(uri);
        HttpRequest.Builder sent =
                HttpRequest.newBuilder(URI.create(baseUri + uri)).method(method, BodyPublishers.ofString(body));
        SimpleRequest.Builder request = new SimpleRequest.Builder(method, decoded.rawPath());
        decoded.parameters().forEach(request::withQueryParam);
        if (!uri.contains("format=") && uri.matches("/v1/kv/.*|/\\w+\\?key=.*")) {
            request.withQueryParam("format", "json"); // Only the description requires it.
        }
        for (int i = 0; i < headers.length; i += 2) {
            sent.header(headers[i], headers[i + 1]);
            request.withHeader(headers[i], headers[i + 1]);
        }
        if (!body.isEmpty()) {
            request.withBody(body);
        }
        SimpleResponse response = await().atMost(Duration.ofMinutes(1))
                .pollDelay(Duration.ZERO)
                .until(() -> send(sent.build()), each -> each.getStatus() != 503);

        assertThat(response.getStatus()).as(requestLine).isEqualTo(expectedStatus);
        assertThat(validator.validate(request.build(), response).getMessages())
                .as(requestLine)
                .isEmpty();
        if (expectedStatus == 200) {
            succeededOperations.add(method + " " + decoded.rawPath().replaceFirst("(?<=^/v1/kv/).*", "{key}"));
        }
    }

    private static SimpleResponse send(HttpRequest request) throws IOException, InterruptedException {
        HttpResponse<InputStream> received = HTTP.send(request, BodyHandlers.ofInputStream());
        SimpleResponse.Builder response = new SimpleResponse.Builder(received.statusCode());
        received.headers().map().forEach(response::withHeader);
        boolean isEndless = received.headers().firstValue("Content-Length").isEmpty();
        try (InputStream in = received.body()) {
            return response.withBody(new String(in.readNBytes(isEndless ? 10 : Integer.MAX_VALUE), UTF_8))
                    .build();
        }
    }
}
