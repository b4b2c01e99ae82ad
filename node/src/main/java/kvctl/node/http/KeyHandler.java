package kvctl.node.http;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Reads;
import kvctl.client.RequestId;
import kvctl.client.Result;
import kvctl.node.gateway.ClusterView;
import kvctl.node.http.KeyRequest.Operation;
import kvctl.protocol.Freshness;
import kvctl.protocol.Op;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/** Executes a {@link KeyRequest} against the cluster and converts the result to an HTTP response. */
final class KeyHandler {
    private static final String VERSION_MISMATCH_MESSAGE = "%s has version %d, so nothing was changed.";

    private KeyHandler() {}

    /**
     * Executes a key request. On an error, the future fails with a {@link KvException}.
     *
     * @param defaultClient a client with the topology's default read and acknowledgement modes
     */
    static CompletableFuture<Result> execute(KeyRequest request, KvClient defaultClient, ClusterView cluster) {
        KvClient client = defaultClient;
        if (isLocalStaleRead(request, cluster)) {
            Reads stale = request.consistency().reads() == null
                    ? Reads.STALE
                    : request.consistency().reads();
            client = client.with(stale.from(cluster.localNode().id()));
        } else if (request.consistency().reads() != null) {
            client = client.with(request.consistency().reads());
        }
        if (request.consistency().ack() != null) {
            client = client.with(request.consistency().ack());
        }
        if (!request.isWrite()) {
            return client.getAsync(request.key());
        } else if (request.expectedVersions().size() < 2) {
            return write(
                    request,
                    client,
                    request.expectedVersions().isEmpty()
                            ? null
                            : request.expectedVersions().get(0));
        }
        KvClient writer = client;
        return client.with(Reads.LINEARIZABLE)
                .getAsync(request.key())
                .thenCompose(found -> writeIfAnyVersionMatches(request, writer, found.version()));
    }

    /**
     * Writes on the condition that the key has one of the expected versions, trying the key's current version first if
     * it is among them. A retry that picks a different version than its first attempt is rejected for reusing the
     * request id, so after such a rejection the other versions are tried.
     */
    private static CompletableFuture<Result> writeIfAnyVersionMatches(
            KeyRequest request, KvClient client, long current) {
        long first = request.expectedVersions().contains(current)
                ? current
                : request.expectedVersions().get(0);
        CompletableFuture<Result> result = write(request, client, first);
        for (long other : request.expectedVersions()) {
            if (other != first && request.id() != null) {
                result = result.exceptionallyCompose(
                        thrown -> KvClient.failure(thrown).code() == KvException.Code.BAD_REQUEST
                                ? write(request, client, other)
                                : CompletableFuture.failedFuture(thrown));
            }
        }
        return result;
    }

    /**
     * Executes a write. A transaction is used only where necessary, so that plain writes also work with nodes of older
     * releases.
     *
     * @param expectedVersion the version that the key must have, or null for an unconditional write
     */
    private static CompletableFuture<Result> write(
            KeyRequest request, KvClient client, @Nullable Long expectedVersion) {
        RequestId id = request.toRequestId(System.currentTimeMillis());
        boolean mustExist = expectedVersion != null && expectedVersion == ConditionalHeaders.ANY_VERSION;
        long version = expectedVersion == null || mustExist ? 0 : expectedVersion;
        byte[] key = request.key();
        List<Txn.Condition> conditions = mustExist
                        || expectedVersion == null
                                && !request.operation().hasValue()
                                && request.operation() != Operation.INCR
                ? List.of(Txn.Condition.exists(key))
                : expectedVersion == null ? List.of() : List.of(Txn.Condition.version(key, version));
        Function<Txn.Write, CompletableFuture<Result>> txn =
                write -> client.txnAsync(new Txn(conditions, List.of(write)), id);
        return switch (request.operation()) {
            case SET ->
                mustExist || request.ttlMs() > 0
                        ? txn.apply(Txn.Write.put(key, request.value(), request.ttlMs()))
                        : client.writeAsync(
                                expectedVersion == null ? Op.PUT : Op.CAS, key, version, request.value(), id);
            case APPEND -> client.appendAsync(key, request.value(), id);
            case DELETE -> version == 0 ? client.deleteAsync(key, id) : client.deleteAsync(key, version, id);
            case INCR -> txn.apply(Txn.Write.incr(key, request.incrementAmount()));
            case EXPIRE, PERSIST -> txn.apply(Txn.Write.expire(key, request.ttlMs()));
            case GET -> throw new IllegalArgumentException("GET is not a write operation");
        };
    }

    /**
     * Returns whether the request is a stale read, which any replica may serve, and this node has a replica of the
     * key's shard.
     */
    static boolean isLocalStaleRead(KeyRequest request, ClusterView cluster) {
        Reads reads = request.consistency().reads();
        Freshness.Level level = reads == null ? cluster.topology().service().read() : reads.level();
        return !request.isWrite() && level == Freshness.Level.STALE && cluster.hasStableLocalReplica(request.key());
    }

    /**
     * Converts the result of a key request to an HTTP response.
     *
     * @param json whether to respond with JSON instead of the raw value or a line of text
     * @param headers the headers of the request
     */
    static HttpReply toReply(KeyRequest request, Result result, ShardMap map, boolean json, HttpHeaders headers)
            throws HttpException {
        String etag = '"' + Long.toString(result.version()) + '"';
        if (!result.done() && !request.expectedVersions().isEmpty()) {
            String message = result.version() == 0
                    ? "There is no key " + request.quotedKey() + ", so nothing was changed."
                    : VERSION_MISMATCH_MESSAGE.formatted(request.quotedKey(), result.version());
            HttpException failed = new HttpException(HttpResponseStatus.PRECONDITION_FAILED, message);
            throw result.version() == 0 ? failed : failed.withHeader(HttpHeaderNames.ETAG, etag);
        }
        if (!result.done()) {
            throw new HttpException(HttpResponseStatus.NOT_FOUND, "There is no key " + request.quotedKey() + ".");
        }
        if (!request.isWrite() && ConditionalHeaders.isNotModified(headers, etag)) {
            return HttpReply.of(HttpResponseStatus.NOT_MODIFIED, HttpReply.TEXT_CONTENT_TYPE, new byte[0])
                    .withHeader(HttpHeaderNames.ETAG, etag);
        }
        HttpResponseStatus status = result.mayBeLost() ? HttpResponseStatus.ACCEPTED : HttpResponseStatus.OK;
        String successText = result.mayBeLost() ? "ok, unless the leader fails now" : "ok";
        String line = request.operation() == Operation.INCR ? Long.toString(result.sum()) : successText;
        HttpReply reply = json
                ? HttpReply.json(status, toJsonFields(request, result, map))
                : request.isWrite() ? HttpReply.textLine(status, line) : HttpReply.rawValue(result.value());
        if (result.relaxed() != null) {
            reply.withHeader(
                    "Kvctl-Read",
                    "%s; term=%d; index=%d; heard-ms=%d"
                            .formatted(
                                    readConsistencyName(result),
                                    result.relaxed().term(),
                                    result.index(),
                                    result.relaxed().heardMs()));
        }
        if (result.ttlMs() > 0) {
            reply.withHeader("Kvctl-Ttl-Ms", result.ttlMs());
        }
        // A PERSIST (TTL removal) gets no ETag, because during a rolling upgrade one that changes nothing still reports
        // the shard's version, not the key's.
        boolean hasEtag = result.version() != 0
                && request.operation() != Operation.DELETE
                && request.operation() != Operation.PERSIST;
        return hasEtag ? reply.withHeader(HttpHeaderNames.ETAG, etag) : reply;
    }

    /** Adds the shard, group and log index on which a result is based to the fields of a JSON response. */
    static void addShardAndLogIndex(Map<String, Object> fields, Result result, ShardMap map) {
        ShardMap.Group group = map.group(result.groupId());
        fields.put("shard", result.shardId());
        fields.put("group", group == null ? null : group.name());
        fields.put("index", result.index());
    }

    private static String readConsistencyName(Result result) {
        return result.relaxed().level().name().toLowerCase(Locale.ROOT);
    }

    private static Map<String, Object> toJsonFields(KeyRequest request, Result result, ShardMap map) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("key", request.key());
        if (result.mayBeLost()) {
            fields.put("may_be_lost", true);
        } else if (request.operation() == Operation.INCR) {
            fields.put("sum", result.sum());
        } else if (!request.isWrite()) {
            fields.put("value", result.value());
        } else if (request.operation() != Operation.EXPIRE && request.operation() != Operation.PERSIST) {
            fields.put("bytes", request.operation() == Operation.SET ? request.value().length : result.valueBytes());
        }
        if (result.ttlMs() > 0) {
            fields.put("ttl_ms", result.ttlMs());
        }
        fields.put("version", result.version());
        addShardAndLogIndex(fields, result, map);
        if (result.relaxed() != null) {
            fields.put("read", readConsistencyName(result));
            fields.put("term", result.relaxed().term());
            fields.put("heard_ms", result.relaxed().heardMs());
        }
        return fields;
    }
}
