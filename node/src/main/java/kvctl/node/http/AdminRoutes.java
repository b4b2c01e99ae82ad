package kvctl.node.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import kvctl.node.gateway.Gateway;
import kvctl.node.gateway.NodeStatusProvider;
import kvctl.node.server.HostMonitor;
import kvctl.protocol.BuildInfo;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * The HTTP endpoints that describe the node and the cluster: the home page, health checks, metrics, status and
 * configuration.
 */
final class AdminRoutes {
    /** The number of committed entries that a replica may have yet to apply while still counting as caught up. */
    private static final long MAX_READY_LAG_ENTRIES = 1000;

    /** The timeout for status requests to other nodes. It is well below Prometheus's ten-second scrape timeout. */
    private static final Duration PEER_STATUS_TIMEOUT = Duration.ofSeconds(1);

    private static final String METRICS_CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";
    private static final String ASSET_PATH_PREFIX = "/picture/";
    private static final String KNOWN_PATHS_HINT =
            "Try /get?key=KEY, /set?key=KEY&value=VALUE, /append, /delete, /incr, /expire, /persist,"
                    + " /v1/kv/KEY, /v1/txn, /v1/watch, /v1/status, /v1/config, /v1/events, /metrics, /healthz or /readyz.";

    private AdminRoutes() {}

    /** Returns whether the request is a liveness or readiness check. */
    static boolean isHealthCheck(HttpRequest request) {
        String path = pathOf(request);
        return path.equals("/healthz") || path.equals("/readyz");
    }

    /** Returns whether the request is one that a node answers even at its limit on connections. */
    static boolean isMonitoringRequest(HttpRequest request) {
        String path = pathOf(request);
        return path.equals("/metrics") || path.equals("/v1/status") || path.equals("/v1/config");
    }

    /** Returns whether the request is for the status events that {@link StatusEventStream} sends. */
    static boolean isStatusStreamRequest(HttpRequest request) {
        return pathOf(request).equals("/v1/events") && request.method().equals(HttpMethod.GET);
    }

    /** Returns whether the request is for a watch, which {@link WatchStream} serves. */
    static boolean isWatchRequest(HttpRequest request) {
        return pathOf(request).equals("/v1/watch") && request.method().equals(HttpMethod.GET);
    }

    static boolean isTxnRequest(HttpRequest request) {
        return pathOf(request).equals("/v1/txn") && request.method().equals(HttpMethod.POST);
    }

    private static String pathOf(HttpRequest request) {
        int query = request.uri().indexOf('?');
        return query < 0 ? request.uri() : request.uri().substring(0, query);
    }

    /**
     * Routes a request to its endpoint and returns the response.
     *
     * @throws HttpException if the path does not exist or does not support the request's method
     */
    static CompletableFuture<HttpReply> route(HttpRequest request, Gateway gateway) throws HttpException {
        String path = pathOf(request);
        CompletableFuture<HttpReply> response = switch (path) {
            case "/" -> withLocalStatus(gateway, status -> HomePage.render(gateway.cluster(), status));
            case "/healthz" -> CompletableFuture.completedFuture(HttpReply.textLine(HttpResponseStatus.OK, "ok"));
            case "/readyz" ->
                withLocalStatus(
                        gateway,
                        status -> readinessResponse(status, gateway.cluster().shardMap()));
            case "/metrics" -> serveMetrics(gateway);
            case "/v1/status" ->
                withLocalStatus(
                        gateway,
                        status -> statusResponse(status, gateway.cluster().shardMap()));
            case "/v1/config" ->
                CompletableFuture.completedFuture(jsonResponse(gateway.cluster().shardMap()));
            case "/v1/events", "/v1/watch" -> throw KeyRequest.methodNotAllowed(request.method(), "GET");
            case "/v1/txn" -> throw KeyRequest.methodNotAllowed(request.method(), "POST");
            default -> serveAsset(path);
        };
        if (response == null) {
            throw new HttpException(HttpResponseStatus.NOT_FOUND, "There is no " + path + ". " + KNOWN_PATHS_HINT);
        }
        if (!request.method().equals(HttpMethod.GET) && !request.method().equals(HttpMethod.HEAD)) {
            throw KeyRequest.methodNotAllowed(request.method(), "GET, HEAD");
        }
        return response;
    }

    /** Returns a response with the static asset at the given path, or null if there is none. */
    private static @Nullable CompletableFuture<HttpReply> serveAsset(String path) {
        StaticAsset asset = path.startsWith(ASSET_PATH_PREFIX)
                ? StaticAsset.find(path.substring(ASSET_PATH_PREFIX.length()))
                : null;
        return asset == null
                ? null
                : CompletableFuture.completedFuture(
                        HttpReply.of(HttpResponseStatus.OK, asset.contentType() + "; charset=utf-8", asset.bytes()));
    }

    private static HttpReply statusResponse(NodeStatus status, ShardMap map) {
        Map<String, Object> fields = Json.toMap(status);
        fields.put(
                "zone",
                map.nodes().stream()
                        .filter(node -> node.nodeId() == status.nodeId())
                        .map(ShardMap.Node::zone)
                        .findFirst()
                        .orElse(""));
        return jsonResponse(fields);
    }

    private static CompletableFuture<HttpReply> withLocalStatus(
            Gateway gateway, Function<NodeStatus, HttpReply> render) {
        return gateway.monitor()
                .queryLocalNode(new Request.GetStatus())
                .thenApply(response -> response instanceof Response.StatusReply reply
                        ? render.apply(reply.status())
                        : busyResponse(gateway));
    }

    private static HttpReply busyResponse(Gateway gateway) {
        return HttpReply.textLine(
                HttpResponseStatus.SERVICE_UNAVAILABLE,
                gateway.cluster().localNode().name() + " is too busy to respond.");
    }

    private static CompletableFuture<HttpReply> serveMetrics(Gateway gateway) {
        NodeStatusProvider monitor = gateway.monitor();
        ShardMap map = gateway.cluster().shardMap();
        CompletableFuture<List<NodeStatus>> peerStatuses = fetchPeerStatuses(gateway, map);
        CompletableFuture<HostMonitor.ResourceUsage> usage = monitor.readResourceUsage();
        CompletableFuture<Response> shards = monitor.queryLocalNode(new Request.GetShards());
        CompletableFuture<Response> status = monitor.queryLocalNode(new Request.GetStatus());
        return CompletableFuture.allOf(peerStatuses, usage, shards, status).thenApply(done -> {
            if (!(status.join() instanceof Response.StatusReply statusReply
                    && shards.join() instanceof Response.ShardsReply shardsReply)) {
                return busyResponse(gateway);
            }
            Runtime runtime = Runtime.getRuntime();
            PrometheusFormatter.MetricsSnapshot snapshot = new PrometheusFormatter.MetricsSnapshot(
                    statusReply.status(),
                    shardsReply.shards(),
                    monitor.metrics(),
                    monitor.queuedRequestCount(),
                    monitor.unreadResponseBytes(),
                    new TreeMap<>(Map.of(
                            "kvctl",
                            monitor.nativeConnectionCount(),
                            "other",
                            gateway.connections().count())),
                    monitor.maxConnections(),
                    runtime.totalMemory() - runtime.freeMemory(),
                    monitor.memoryUsage(),
                    new PrometheusFormatter.PeerInfo(
                            map, peerStatuses.join(), monitor.hostMonitor().peerLinkStates()),
                    new PrometheusFormatter.HostInfo(
                            usage.join(),
                            monitor.hostMonitor().lastBackupMs(),
                            monitor.hostMonitor().certificateExpiry(),
                            BuildInfo.CURRENT));
            return HttpReply.of(
                    HttpResponseStatus.OK,
                    METRICS_CONTENT_TYPE,
                    PrometheusFormatter.format(snapshot).getBytes(UTF_8));
        });
    }

    /**
     * Fetches the status of the nodes that share a group with this one, omitting those that do not respond in time.
     * {@code kvctl status} bases its assessment on the same data.
     */
    private static CompletableFuture<List<NodeStatus>> fetchPeerStatuses(Gateway gateway, ShardMap map) {
        int selfId = gateway.cluster().localNode().id();
        List<CompletableFuture<NodeStatus>> queries = map.groups().stream()
                .filter(group -> group.nodeIds().contains(selfId))
                .flatMap(group -> group.nodeIds().stream())
                .distinct()
                .filter(id -> id != selfId && gateway.cluster().isReachable(id))
                .map(id -> gateway.clients()
                        .sharedClient()
                        .admin()
                        .statusAsync(id, PEER_STATUS_TIMEOUT)
                        .exceptionally(failure -> null))
                .toList();
        return CompletableFuture.allOf(queries.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> queries.stream()
                        .map(CompletableFuture::join)
                        .filter(Objects::nonNull)
                        .toList());
    }

    private static HttpReply jsonResponse(Object value) {
        return HttpReply.of(HttpResponseStatus.OK, HttpReply.JSON_CONTENT_TYPE, Json.encode(value));
    }

    /**
     * Returns the readiness response. The node is ready if it is a member, and each of its replicas knows its leader
     * and has applied nearly all committed entries.
     */
    private static HttpReply readinessResponse(NodeStatus status, ShardMap map) {
        List<String> problems = new ArrayList<>();
        if (map.nodes().stream().noneMatch(node -> node.nodeId() == status.nodeId())) {
            problems.add(status.name() + " is not a member of the cluster");
        }
        for (NodeStatus.Replica replica : status.replicas()) {
            if (replica.is(Role.DIVERGED)) {
                problems.add(replica.group() + " has a log here that conflicts with its leader's");
            } else if (replica.leaderId() == 0) {
                problems.add(replica.group() + " has no leader");
            } else if (replica.is(Role.FORGETFUL)
                    || replica.commitIndex() - replica.lastApplied() > MAX_READY_LAG_ENTRIES) {
                problems.add(replica.group() + " is catching up");
            }
        }
        return problems.isEmpty()
                ? HttpReply.textLine(HttpResponseStatus.OK, "ready")
                : HttpReply.textLine(HttpResponseStatus.SERVICE_UNAVAILABLE, String.join(", ", problems));
    }
}
