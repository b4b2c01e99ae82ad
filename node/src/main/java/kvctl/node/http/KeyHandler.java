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
import kvctl.node.http.KeyRequest.Verb;
import kvctl.node.net.Gateway;
import kvctl.protocol.Freshness;
import kvctl.protocol.Op;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Txn;

/** Executes a {@link KeyRequest} against the cluster and converts the result to an HTTP response. */
final class KeyHandler {
    private static final String NO_MATCH = "%s has version %d, so nothing was changed.";

    private KeyHandler() {}

    /**
     * Executes a key request. On an error, the future fails with a {@link KvException}.
     *
     * @param defaultClient a client with the topology's default read and acknowledgement modes
     */
    static CompletableFuture<Result> run(KeyRequest ask, KvClient ofTopology, Gateway node) {
        KvClient client = ofTopology;
        if (isForHere(ask, node)) {
            Reads stale = ask.promises().reads() == null
                    ? Reads.STALE
                    : ask.promises().reads();
            client = client.with(stale.from(node.node().id()));
        } else if (ask.promises().reads() != null) {
            client = client.with(ask.promises().reads());
        }
        if (ask.promises().ack() != null) {
            client = client.with(ask.promises().ack());
        }
        if (!ask.changes()) {
            return client.getAsync(ask.key());
        } else if (ask.expected().size() < 2) {
            return write(
                    ask,
                    client,
                    ask.expected().isEmpty() ? null : ask.expected().get(0));
        }
        KvClient writer = client;
        return client.with(Reads.LINEARIZABLE)
                .getAsync(ask.key())
                .thenCompose(found -> writeWithAnyVersion(ask, writer, found.version()));
    }

    /**
     * Writes on the condition that the key has one of the expected versions, preferably the current one. A retry is
     * rejected as a different write unless it picks the same version as its first attempt, so after such a rejection
     * the other versions are tried.
     */
    private static CompletableFuture<Result> writeWithAnyVersion(KeyRequest ask, KvClient client, long current) {
        long first = ask.expected().contains(current) ? current : ask.expected().get(0);
        CompletableFuture<Result> result = write(ask, client, first);
        for (long other : ask.expected()) {
            if (other != first && ask.id() != null) {
                result = result.exceptionallyCompose(
                        thrown -> KvClient.failure(thrown).code() == KvException.Code.BAD_REQUEST
                                ? write(ask, client, other)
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
    private static CompletableFuture<Result> write(KeyRequest ask, KvClient client, Long expected) {
        RequestId id = ask.requestId(System.currentTimeMillis());
        boolean mustExist = expected != null && expected == Conditions.EXISTS;
        long version = expected == null || mustExist ? 0 : expected;
        byte[] key = ask.key();
        List<Txn.Condition> conditions =
                mustExist || expected == null && !ask.verb().hasValue() && ask.verb() != Verb.INCR
                        ? List.of(Txn.Condition.exists(key))
                        : expected == null ? List.of() : List.of(Txn.Condition.version(key, version));
        Function<Txn.Write, CompletableFuture<Result>> txn =
                write -> client.txnAsync(new Txn(conditions, List.of(write)), id);
        return switch (ask.verb()) {
            case SET ->
                mustExist || ask.ttlMs() > 0
                        ? txn.apply(Txn.Write.put(key, ask.value(), ask.ttlMs()))
                        : client.writeAsync(expected == null ? Op.PUT : Op.CAS, key, version, ask.value(), id);
            case APPEND -> client.appendAsync(key, ask.value(), id);
            case DELETE -> client.deleteAsync(key, version, id);
            case INCR -> txn.apply(Txn.Write.incr(key, ask.by()));
            case EXPIRE, PERSIST -> txn.apply(Txn.Write.expire(key, ask.ttlMs()));
            case GET -> throw new IllegalArgumentException("a get writes nothing");
        };
    }

    /**
     * Returns whether the request is a stale read, which any replica may serve, and this node has a replica of the
     * key's shard.
     */
    static boolean isForHere(KeyRequest ask, Gateway node) {
        Reads reads = ask.promises().reads();
        Freshness.Level level = reads == null ? node.topology().service().read() : reads.level();
        return !ask.changes() && level == Freshness.Level.STALE && node.holds(ask.key());
    }

    /**
     * Converts the result of a key request to an HTTP response.
     *
     * @param json whether to respond with JSON instead of the raw value or a line of text
     * @param headers the headers of the request
     */
    static Answer answer(KeyRequest ask, Result result, ShardMap map, boolean json, HttpHeaders headers)
            throws HttpException {
        String tag = '"' + Long.toString(result.version()) + '"';
        if (!result.done() && !ask.expected().isEmpty()) {
            String message = result.version() == 0
                    ? "There is no key " + ask.shownKey() + ", so nothing was changed."
                    : NO_MATCH.formatted(ask.shownKey(), result.version());
            HttpException failed = new HttpException(HttpResponseStatus.PRECONDITION_FAILED, message);
            throw result.version() == 0 ? failed : failed.with(HttpHeaderNames.ETAG, tag);
        }
        if (!result.done()) {
            throw new HttpException(HttpResponseStatus.NOT_FOUND, "There is no key " + ask.shownKey() + ".");
        }
        if (!ask.changes() && Conditions.isKnown(headers, tag)) {
            return Answer.of(HttpResponseStatus.NOT_MODIFIED, Answer.TEXT, new byte[0])
                    .with(HttpHeaderNames.ETAG, tag);
        }
        HttpResponseStatus status = result.mayBeLost() ? HttpResponseStatus.ACCEPTED : HttpResponseStatus.OK;
        String done = result.mayBeLost() ? "ok, unless the leader fails now" : "ok";
        String line = ask.verb() == Verb.INCR ? Long.toString(result.sum()) : done;
        Answer answer = json
                ? Answer.json(status, fields(ask, result, map))
                : ask.changes() ? Answer.line(status, line) : Answer.raw(result.value());
        if (result.relaxed() != null) {
            answer.with(
                    "Kvctl-Read",
                    "%s; term=%d; index=%d; heard-ms=%d"
                            .formatted(
                                    level(result),
                                    result.relaxed().term(),
                                    result.index(),
                                    result.relaxed().heardMs()));
        }
        if (result.ttlMs() > 0) {
            answer.with("Kvctl-Ttl-Ms", result.ttlMs());
        }
        // During a rolling upgrade, a persist that changes nothing still reports the shard's version, not the key's.
        boolean tagged = result.version() != 0 && ask.verb() != Verb.DELETE && ask.verb() != Verb.PERSIST;
        return tagged ? answer.with(HttpHeaderNames.ETAG, tag) : answer;
    }

    /** Adds the shard, group and log index on which a result is based to the fields of a JSON response. */
    static void addPlace(Map<String, Object> fields, Result result, ShardMap map) {
        ShardMap.Group group = map.group(result.groupId());
        fields.put("shard", result.shardId());
        fields.put("group", group == null ? null : group.name());
        fields.put("index", result.index());
    }

    private static String level(Result result) {
        return result.relaxed().level().name().toLowerCase(Locale.ROOT);
    }

    private static Map<String, Object> fields(KeyRequest ask, Result result, ShardMap map) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("key", ask.key());
        if (result.mayBeLost()) {
            fields.put("may_be_lost", true);
        } else if (ask.verb() == Verb.INCR) {
            fields.put("sum", result.sum());
        } else if (!ask.changes()) {
            fields.put("value", result.value());
        } else if (ask.verb() != Verb.EXPIRE && ask.verb() != Verb.PERSIST) {
            fields.put("bytes", ask.verb() == Verb.SET ? ask.value().length : result.valueBytes());
        }
        if (result.ttlMs() > 0) {
            fields.put("ttl_ms", result.ttlMs());
        }
        fields.put("version", result.version());
        addPlace(fields, result, map);
        if (result.relaxed() != null) {
            fields.put("read", level(result));
            fields.put("term", result.relaxed().term());
            fields.put("heard_ms", result.relaxed().heardMs());
        }
        return fields;
    }
}
