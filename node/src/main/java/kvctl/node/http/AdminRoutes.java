package kvctl.node.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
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
import kvctl.node.health.ReplicaLag;
import kvctl.node.server.HostMonitor;
import kvctl.protocol.BuildInfo;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * The HTTP endpoints that describe the node and the cluster: the home page, health checks, metrics, status,
 * configuration and the OpenAPI description.
 */
final class AdminRoutes {
    /** The number of committed entries that a replica may have yet to apply while still counting as caught up. */
    private static final long MAX_READY_LAG_ENTRIES = 1000;

    /** The timeout for status requests to other nodes. It is well below Prometheus's ten-second scrape timeout. */
    private static final Duration PEER_STATUS_TIMEOUT = Duration.ofSeconds(1);

    private static final String METRICS_CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";
    private static final String KNOWN_PATHS_HINT =
            "Try /get?key=KEY, /set?key=KEY&value=VALUE, /append, /delete, /incr, /expire, /persist,"
                    + " /v1/kv/KEY, /v1/keys, /v1/txn, /v1/watch, /v1/status, /v1/config, /v1/events,"
                    + " /v1/openapi.yaml, /metrics, /healthz or /readyz.";

    private AdminRoutes() {}

    /**
     * Returns the response to a request for one of these endpoints.
     *
     * @param route the request's route, or null if its path has none
     * @throws HttpException if the path does not exist
     */
    static CompletableFuture<HttpReply> serve(HttpRequest request, @Nullable Route route, Gateway gateway)
            throws HttpException {
        if (route == null) {
            throw notFound(request);
        }
        return switch (route) {
            case HOME -> withLocalStatus(gateway, status -> HomePage.render(gateway.cluster(), status));
            case HEALTH -> CompletableFuture.completedFuture(HttpReply.textLine(HttpResponseStatus.OK, "ok"));
            case READINESS ->
                withLocalStatus(
                        gateway,
                        status -> readinessResponse(status, gateway.cluster().shardMap()));
            case METRICS -> serveMetrics(gateway);
            case STATUS ->
                withLocalStatus(
                        gateway,
                        status -> statusResponse(status, gateway.cluster().shardMap()));
            case CONFIG ->
                CompletableFuture.completedFuture(jsonResponse(gateway.cluster().shardMap()));
            case OPENAPI ->
                CompletableFuture.completedFuture(
                        HttpReply.of(HttpResponseStatus.OK, "application/yaml", StaticAsset.read("openapi.yaml")));
            case ASSET -> CompletableFuture.completedFuture(assetResponse(request));
            default -> throw notFound(request);
        };
    }

    private static HttpException notFound(HttpRequest request) {
        String path = new QueryStringDecoder(request.uri()).rawPath();
        return new HttpException(HttpResponseStatus.NOT_FOUND, "There is no " + path + ". " + KNOWN_PATHS_HINT);
    }

    private static HttpReply assetResponse(HttpRequest request) throws HttpException {
        StaticAsset asset = StaticAsset.find(Route.ASSET.pathParameter(request));
        if (asset == null) {
            throw notFound(request);
        }
        return HttpReply.of(HttpResponseStatus.OK, asset.contentType() + "; charset=utf-8", asset.bytes());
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
                            map, peerStatuses.join(), monitor.hostMonitor().peerLinkStates(), monitor.activeFaults()),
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
     * Returns the readiness response. The node is ready if it is a member, and each replica in use knows its leader,
     * is not copying data, and has applied nearly all committed entries.
     */
    static HttpReply readinessResponse(NodeStatus status, ShardMap map) {
        List<String> problems = new ArrayList<>();
        if (map.nodes().stream().noneMatch(node -> node.nodeId() == status.nodeId())) {
            problems.add(status.name() + " is not a member of the cluster");
        }
        for (NodeStatus.Replica replica : status.replicasInUse(map)) {
            if (replica.is(Role.DIVERGED)) {
                problems.add(replica.group() + " has a log here that conflicts with its leader's");
            } else if (replica.leaderId() == 0) {
                problems.add(replica.group() + " has no leader");
            } else if (ReplicaLag.isCopying(status, replica.groupId(), null)
                    || replica.commitIndex() - replica.lastApplied() > MAX_READY_LAG_ENTRIES) {
                problems.add(replica.group() + " is catching up");
            }
        }
        return problems.isEmpty()
                ? HttpReply.textLine(HttpResponseStatus.OK, "ready")
                : HttpReply.textLine(HttpResponseStatus.SERVICE_UNAVAILABLE, String.join(", ", problems));
    }
}
