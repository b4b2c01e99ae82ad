package kvctl.node.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import kvctl.node.net.Gateway;
import kvctl.node.net.HostMetrics;
import kvctl.protocol.Build;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;

/**
 * The HTTP endpoints that describe the node and the cluster: the home page, health checks, metrics, status and
 * configuration.
 */
final class AdminRoutes {
    /** The number of committed entries that a replica may have yet to apply while still counting as caught up. */
    private static final long LITTLE_LAG = 1000;

    /** The timeout for status requests to other nodes. It is well below Prometheus's ten-second scrape timeout. */
    private static final long OTHERS_MS = 1000;

    private static final String METRICS = "text/plain; version=0.0.4; charset=utf-8";
    private static final String PICTURE = "/picture/";
    private static final String PATHS =
            "Try /get?key=KEY, /set?key=KEY&value=VALUE, /append, /delete, /incr, /expire, /persist,"
                    + " /v1/kv/KEY, /v1/txn, /v1/watch, /v1/status, /v1/config, /v1/events, /metrics, /healthz or /readyz.";

    private AdminRoutes() {}

    /** Returns whether the request is a liveness or readiness check. */
    static boolean isHealth(HttpRequest request) {
        String path = path(request);
        return path.equals("/healthz") || path.equals("/readyz");
    }

    /** Returns whether the request is for the status events that {@link StatusEventStream} sends. */
    static boolean isStream(HttpRequest request) {
        return path(request).equals("/v1/events") && request.method().equals(HttpMethod.GET);
    }

    /** Returns whether the request is for a watch, which {@link WatchStream} serves. */
    static boolean isWatch(HttpRequest request) {
        return path(request).equals("/v1/watch") && request.method().equals(HttpMethod.GET);
    }

    static boolean isTxn(HttpRequest request) {
        return path(request).equals("/v1/txn") && request.method().equals(HttpMethod.POST);
    }

    private static String path(HttpRequest request) {
        return request.uri().replaceFirst("\\?.*", "");
    }

    /**
     * Routes a request to its endpoint and returns the response.
     *
     * @throws HttpException if the path does not exist or does not support the request's method
     */
    static CompletableFuture<Answer> answer(HttpRequest request, Gateway node) throws HttpException {
        String path = path(request);
        CompletableFuture<Answer> answer = switch (path) {
            case "/" -> status(node).thenApply(status -> HomePage.page(node, status));
            case "/healthz" -> CompletableFuture.completedFuture(Answer.line(HttpResponseStatus.OK, "ok"));
            case "/readyz" -> status(node).thenApply(AdminRoutes::ready);
            case "/metrics" -> metrics(node);
            case "/v1/status" -> status(node).thenApply(AdminRoutes::json);
            case "/v1/config" -> CompletableFuture.completedFuture(json(node.map()));
            case "/v1/events", "/v1/watch" -> throw KeyRequest.notAllowed(request.method(), "GET");
            case "/v1/txn" -> throw KeyRequest.notAllowed(request.method(), "POST");
            default -> file(path);
        };
        if (answer == null) {
            throw new HttpException(HttpResponseStatus.NOT_FOUND, "There is no " + path + ". " + PATHS);
        }
        if (!request.method().equals(HttpMethod.GET) && !request.method().equals(HttpMethod.HEAD)) {
            throw KeyRequest.notAllowed(request.method(), "GET, HEAD");
        }
        return answer;
    }

    /** Returns a response with the static asset at the given path, or null if there is none. */
    private static CompletableFuture<Answer> file(String path) {
        StaticAsset file = path.startsWith(PICTURE) ? StaticAsset.find(path.substring(PICTURE.length())) : null;
        return file == null
                ? null
                : CompletableFuture.completedFuture(
                        Answer.of(HttpResponseStatus.OK, file.contentType() + "; charset=utf-8", file.bytes()));
    }

    private static CompletableFuture<NodeStatus> status(Gateway node) {
        return node.client().statusAsync(node.node().id());
    }

    private static CompletableFuture<Answer> metrics(Gateway node) {
        ShardMap map = node.map();
        CompletableFuture<List<NodeStatus>> others = others(node, map);
        CompletableFuture<HostMetrics.Costs> costs = node.costs();
        CompletableFuture<Response> shards = node.askSelf(new Request.GetShards());
        CompletableFuture<Response> status = node.askSelf(new Request.GetStatus());
        return CompletableFuture.allOf(others, costs, shards, status).thenApply(done -> {
            if (!(status.join() instanceof Response.StatusReply own
                    && shards.join() instanceof Response.ShardsReply held)) {
                return Answer.line(
                        HttpResponseStatus.SERVICE_UNAVAILABLE, node.node().name() + " is too busy to answer.");
            }
            Runtime memory = Runtime.getRuntime();
            Exposition.Figures figures = new Exposition.Figures(
                    own.status(),
                    held.shards(),
                    node.metrics(),
                    node.waitingRequests(),
                    node.unreadBytes(),
                    new TreeMap<>(Map.of("kvctl", node.ownConnections(), "other", node.connections())),
                    memory.totalMemory() - memory.freeMemory(),
                    new Exposition.Neighbours(map, others.join(), node.machine().links()),
                    new Exposition.Host(
                            costs.join(),
                            node.machine().backupMs(),
                            node.machine().ends(),
                            Build.CURRENT));
            return Answer.of(
                    HttpResponseStatus.OK, METRICS, Exposition.of(figures).getBytes(UTF_8));
        });
    }

    /**
     * Fetches the status of the nodes that share a group with this one, omitting those that do not respond in time.
     * {@code kvctl status} bases its assessment on the same data.
     */
    private static CompletableFuture<List<NodeStatus>> others(Gateway node, ShardMap map) {
        int self = node.node().id();
        List<CompletableFuture<NodeStatus>> asked = map.groups().stream()
                .filter(group -> group.nodeIds().contains(self))
                .flatMap(group -> group.nodeIds().stream())
                .distinct()
                .filter(id -> id != self && node.reaches(id))
                .map(id -> node.client().statusAsync(id, OTHERS_MS).exceptionally(silent -> null))
                .toList();
        return CompletableFuture.allOf(asked.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> asked.stream()
                        .map(CompletableFuture::join)
                        .filter(Objects::nonNull)
                        .toList());
    }

    private static Answer json(Object value) {
        return Answer.of(HttpResponseStatus.OK, Answer.JSON, Json.of(value));
    }

    /**
     * Returns the readiness response. The node is ready if each of its replicas knows its leader and has applied nearly
     * all committed entries.
     */
    private static Answer ready(NodeStatus status) {
        List<String> problems = new ArrayList<>();
        for (NodeStatus.Replica replica : status.replicas()) {
            if (replica.is(Role.DIVERGED)) {
                problems.add(replica.group() + " has a log here that conflicts with its leader's");
            } else if (replica.leaderId() == 0) {
                problems.add(replica.group() + " has no leader");
            } else if (replica.is(Role.FORGETFUL) || replica.commitIndex() - replica.lastApplied() > LITTLE_LAG) {
                problems.add(replica.group() + " is catching up");
            }
        }
        return problems.isEmpty()
                ? Answer.line(HttpResponseStatus.OK, "ready")
                : Answer.line(HttpResponseStatus.SERVICE_UNAVAILABLE, String.join(", ", problems));
    }
}
