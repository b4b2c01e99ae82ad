package kvctl.node.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.dynatrace.hash4j.hashing.Hashing;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import kvctl.client.RequestId;
import kvctl.client.Result;
import kvctl.protocol.DurationFormat;
import kvctl.protocol.Limits;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Txn;
import kvctl.protocol.Utf8;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.exc.JacksonIOException;

/**
 * A transaction parsed from the JSON body of an HTTP request. Unknown fields are rejected, because a misspelled
 * condition would otherwise be silently ignored.
 *
 * @param id the request id, or null if the client supplied none
 */
record TxnRequest(Txn txn, @Nullable RequestId id) {
    static final List<String> PARAMETERS = List.of("request-id");

    private static final String EXAMPLE = """
            {"if": [{"key": "{a}1", "version": 5}], "then": [{"op": "put", "key": "{a}2", "value": "x"}]}""";

    /**
     * The JSON fields of one condition or write. Reading a field removes it, so that leftover fields can be reported as
     * errors.
     */
    private record TxnStepFields(String location, Map<String, String> remaining) {
        String takeString(String name) throws HttpException {
            String text = remaining.remove(name);
            if (text == null) {
                throw invalidTxn(location + " has no " + name);
            }
            return text;
        }

        boolean has(String name) {
            return remaining.containsKey(name) || remaining.containsKey(name + Json.BASE64_SUFFIX);
        }

        byte[] takeBytes(String name) throws HttpException {
            boolean isBase64 = remaining.containsKey(name + Json.BASE64_SUFFIX);
            try {
                return isBase64
                        ? Base64.getDecoder().decode(takeString(name + Json.BASE64_SUFFIX))
                        : Utf8.encode(takeString(name), name);
            } catch (IllegalArgumentException e) {
                throw invalidTxn(
                        isBase64
                                ? "The " + name + "_base64 of " + location + " is not Base64"
                                : "The %s of %s has an unpaired surrogate: send whole characters, or bytes in %1$s_base64"
                                        .formatted(name, location));
            }
        }

        long takeLong(String name) throws HttpException {
            Long number = Txn.integer(takeString(name).getBytes(UTF_8));
            if (number == null) {
                throw invalidTxn("The " + name + " of " + location + " is not an integer");
            }
            return number;
        }

        long takeTtlMs() throws HttpException {
            long ttlMs = DurationFormat.parseMsDefaultingToSeconds(takeString("ttl"));
            if (ttlMs < 1) {
                throw invalidTxn("The ttl of " + location + " is not a time such as 500ms, 30s or 2h");
            }
            return ttlMs;
        }
    }

    private interface StepParser<T> {
        T parse(TxnStepFields fields) throws HttpException;
    }

    /**
     * Parses a transaction from a request body.
     *
     * @param id the client's idempotency key, or null if there is none
     */
    static TxnRequest parse(byte[] body, @Nullable String id, long epochMs) throws HttpException {
        Txn txn;
        try (JsonParser in = Json.createParser(body)) {
            txn = readTxn(in);
        } catch (JacksonIOException e) {
            throw invalidTxn("The body is not UTF-8 text");
        } catch (JacksonException e) {
            throw invalidTxn("The body is not JSON: "
                    + e.getOriginalMessage().lines().findFirst().orElse(""));
        }
        long fingerprint = Hashing.xxh3_64().hashBytesToLong(body);
        return new TxnRequest(
                txn, id == null ? null : KeyRequest.toRequestId(id, txn.firstKey(), fingerprint, epochMs));
    }

    private static Txn readTxn(JsonParser in) throws HttpException {
        List<Txn.Condition> conditions = new ArrayList<>();
        List<Txn.Write> writes = new ArrayList<>();
        checkValid(in.nextToken() == JsonToken.START_OBJECT, "The body is not an object");
        for (String name = in.nextName(); name != null; name = in.nextName()) {
            switch (name) {
                case "if" -> readConditionsOrWrites(in, name, TxnRequest::parseCondition, conditions);
                case "then" -> readConditionsOrWrites(in, name, TxnRequest::parseWrite, writes);
                default -> throw invalidTxn("A transaction has no field '" + name + "'");
            }
        }
        checkValid(in.nextToken() == null, "The body has extra content after the transaction");
        return new Txn(conditions, writes);
    }

    private static <T> void readConditionsOrWrites(JsonParser in, String arrayName, StepParser<T> parser, List<T> steps)
            throws HttpException {
        checkValid(in.nextToken() == JsonToken.START_ARRAY, "'" + arrayName + "' is not an array");
        while (in.nextToken() != JsonToken.END_ARRAY) {
            TxnStepFields fields = new TxnStepFields(arrayName + "[" + steps.size() + "]", new TreeMap<>());
            checkValid(in.currentToken() == JsonToken.START_OBJECT, fields.location + " is not an object");
            checkValid(
                    steps.size() < Limits.MAX_TXN_STEPS,
                    "'" + arrayName + "' has more than " + Limits.MAX_TXN_STEPS + " items");
            for (String name = in.nextName(); name != null; name = in.nextName()) {
                JsonToken token = in.nextToken();
                checkValid(
                        token.isScalarValue() && token != JsonToken.VALUE_NULL,
                        "The " + name + " of " + fields.location + " is not a string or a number");
                checkValid(
                        fields.remaining.put(name, in.getString()) == null,
                        fields.location + " has the field " + name + " twice");
            }
            steps.add(parser.parse(fields));
            checkValid(
                    fields.remaining.isEmpty(),
                    fields.location + " can't have " + String.join(", ", fields.remaining.keySet()) + " here");
        }
    }

    private static Txn.Condition parseCondition(TxnStepFields fields) throws HttpException {
        byte[] key = fields.takeBytes("key");
        if (fields.has("version")) {
            return Txn.Condition.version(key, fields.takeLong("version"));
        } else if (fields.has("value")) {
            return Txn.Condition.value(key, fields.takeBytes("value"));
        }
        return switch (fields.has("exists") ? fields.takeString("exists") : "") {
            case "true" -> Txn.Condition.exists(key);
            case "false" -> Txn.Condition.absent(key);
            default -> throw invalidTxn(fields.location + " needs a version, a value, or exists with true or false");
        };
    }

    private static Txn.Write parseWrite(TxnStepFields fields) throws HttpException {
        String op = fields.takeString("op");
        byte[] key = fields.takeBytes("key");
        return switch (op) {
            case "put" -> Txn.Write.put(key, fields.takeBytes("value"), fields.has("ttl") ? fields.takeTtlMs() : 0);
            case "append" -> Txn.Write.append(key, fields.takeBytes("value"));
            case "delete" -> Txn.Write.delete(key);
            case "incr" -> Txn.Write.incr(key, fields.has("by") ? fields.takeLong("by") : 1);
            case "expire" -> Txn.Write.expire(key, fields.takeTtlMs());
            case "persist" -> Txn.Write.persist(key);
            default ->
                throw invalidTxn(
                        "The op of " + fields.location + " must be put, append, delete, incr, expire or persist");
        };
    }

    private static void checkValid(boolean isValid, String problem) throws HttpException {
        if (!isValid) {
            throw invalidTxn(problem);
        }
    }

    private static HttpException invalidTxn(String problem) {
        return HttpException.badRequest(problem + ". A transaction looks like " + EXAMPLE);
    }

    HttpReply toReply(Result result, ShardMap map) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("committed", result.done());
        if (result.response() instanceof Response.Unmet unmet) {
            fields.put("condition", unmet.condition());
        } else if (txn.writes().stream().anyMatch(write -> write.action() == Txn.Action.INCR)) {
            fields.put("sum", result.sum());
        }
        fields.put("version", result.version());
        KeyHandler.addShardAndLogIndex(fields, result, map);
        HttpResponseStatus status = result.done() ? HttpResponseStatus.OK : HttpResponseStatus.PRECONDITION_FAILED;
        return HttpReply.of(status, HttpReply.JSON_CONTENT_TYPE, Json.encode(fields));
    }
}
