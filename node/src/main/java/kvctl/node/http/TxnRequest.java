package kvctl.node.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.dynatrace.hash4j.hashing.Hashing;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import kvctl.client.RequestId;
import kvctl.client.Result;
import kvctl.protocol.DurationText;
import kvctl.protocol.Limits;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Txn;

/**
 * A transaction parsed from the JSON body of an HTTP request. Unknown fields are rejected, because a misspelled
 * condition would otherwise be silently ignored.
 *
 * @param id the request id, or null if the client supplied none
 */
record TxnRequest(Txn txn, RequestId id) {
    static final List<String> PARAMETERS = List.of("request-id");

    private static final String EXAMPLE = """
            {"if": [{"key": "{a}1", "version": 5}], "then": [{"op": "put", "key": "{a}2", "value": "x"}]}""";

    /**
     * The JSON fields of one condition or write. Reading a field removes it, so that leftover fields can be reported as
     * errors.
     */
    private record Fields(String place, Map<String, String> left) {
        String text(String name) throws HttpException {
            String text = left.remove(name);
            if (text == null) {
                throw bad(place + " has no " + name);
            }
            return text;
        }

        boolean has(String name) {
            return left.containsKey(name) || left.containsKey(name + "_base64");
        }

        byte[] bytes(String name) throws HttpException {
            try {
                return left.containsKey(name + "_base64")
                        ? Base64.getDecoder().decode(text(name + "_base64"))
                        : text(name).getBytes(UTF_8);
            } catch (IllegalArgumentException e) {
                throw bad("The " + name + "_base64 of " + place + " is not Base64");
            }
        }

        long number(String name) throws HttpException {
            Long number = Txn.integer(text(name).getBytes(UTF_8));
            if (number == null) {
                throw bad("The " + name + " of " + place + " is not an integer");
            }
            return number;
        }

        long ttlMs() throws HttpException {
            long ttlMs = DurationText.parseMsDefaultSeconds(text("ttl"));
            if (ttlMs < 1) {
                throw bad("The ttl of " + place + " is not a time such as 500ms, 30s or 2h");
            }
            return ttlMs;
        }
    }

    private interface Step<T> {
        T of(Fields fields) throws HttpException;
    }

    /**
     * Parses a transaction from a request body.
     *
     * @param id the client's idempotency key, or null if there is none
     */
    static TxnRequest of(byte[] body, String id, long epochMs) throws HttpException {
        Txn txn;
        try (JsonParser in = Json.parser(body)) {
            txn = read(in);
        } catch (JsonProcessingException e) {
            throw bad("The body is not JSON: "
                    + e.getOriginalMessage().lines().findFirst().orElse(""));
        } catch (IOException e) {
            throw bad("The body is not text in UTF-8");
        }
        long what = Hashing.xxh3_64().hashBytesToLong(body);
        return new TxnRequest(txn, id == null ? null : KeyRequest.requestId(id, txn.firstKey(), what, epochMs));
    }

    private static Txn read(JsonParser in) throws IOException, HttpException {
        List<Txn.Condition> conditions = new ArrayList<>();
        List<Txn.Write> writes = new ArrayList<>();
        expect(in.nextToken() == JsonToken.START_OBJECT, "The body is not an object");
        for (String name = in.nextFieldName(); name != null; name = in.nextFieldName()) {
            switch (name) {
                case "if" -> readAll(in, name, TxnRequest::condition, conditions);
                case "then" -> readAll(in, name, TxnRequest::write, writes);
                default -> throw bad("A transaction has no field '" + name + "'");
            }
        }
        expect(in.nextToken() == null, "The body goes on after the transaction");
        return new Txn(conditions, writes);
    }

    private static <T> void readAll(JsonParser in, String list, Step<T> step, List<T> steps)
            throws IOException, HttpException {
        expect(in.nextToken() == JsonToken.START_ARRAY, "'" + list + "' is not an array");
        while (in.nextToken() != JsonToken.END_ARRAY) {
            Fields fields = new Fields(list + "[" + steps.size() + "]", new TreeMap<>());
            expect(in.currentToken() == JsonToken.START_OBJECT, fields.place + " is not an object");
            expect(
                    steps.size() < Limits.MAX_TXN_STEPS,
                    "'" + list + "' has more than " + Limits.MAX_TXN_STEPS + " items");
            for (String name = in.nextFieldName(); name != null; name = in.nextFieldName()) {
                JsonToken token = in.nextToken();
                expect(
                        token.isScalarValue() && token != JsonToken.VALUE_NULL,
                        "The " + name + " of " + fields.place + " is not a text or a number");
                expect(fields.left.put(name, in.getText()) == null, fields.place + " has its " + name + " twice");
            }
            steps.add(step.of(fields));
            expect(
                    fields.left.isEmpty(),
                    fields.place + " can't have " + String.join(", ", fields.left.keySet()) + " here");
        }
    }

    private static Txn.Condition condition(Fields fields) throws HttpException {
        byte[] key = fields.bytes("key");
        if (fields.has("version")) {
            return Txn.Condition.version(key, fields.number("version"));
        } else if (fields.has("value")) {
            return Txn.Condition.value(key, fields.bytes("value"));
        }
        return switch (fields.has("exists") ? fields.text("exists") : "") {
            case "true" -> Txn.Condition.exists(key);
            case "false" -> Txn.Condition.absent(key);
            default -> throw bad(fields.place + " needs a version, a value, or exists with true or false");
        };
    }

    private static Txn.Write write(Fields fields) throws HttpException {
        String op = fields.text("op");
        byte[] key = fields.bytes("key");
        return switch (op) {
            case "put" -> Txn.Write.put(key, fields.bytes("value"), fields.has("ttl") ? fields.ttlMs() : 0);
            case "append" -> Txn.Write.append(key, fields.bytes("value"));
            case "delete" -> Txn.Write.delete(key);
            case "incr" -> Txn.Write.incr(key, fields.has("by") ? fields.number("by") : 1);
            case "expire" -> Txn.Write.expire(key, fields.ttlMs());
            case "persist" -> Txn.Write.persist(key);
            default -> throw bad("The op of " + fields.place + " must be put, append, delete, incr, expire or persist");
        };
    }

    private static void expect(boolean isSo, String otherwise) throws HttpException {
        if (!isSo) {
            throw bad(otherwise);
        }
    }

    private static HttpException bad(String problem) {
        return HttpException.bad(problem + ". A transaction looks like " + EXAMPLE);
    }

    Answer answer(Result result, ShardMap map) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("committed", result.done());
        if (result.response() instanceof Response.Unmet unmet) {
            fields.put("condition", unmet.condition());
        } else if (txn.writes().stream().anyMatch(write -> write.action() == Txn.Action.INCR)) {
            fields.put("sum", result.sum());
        }
        fields.put("version", result.version());
        KeyHandler.addPlace(fields, result, map);
        HttpResponseStatus status = result.done() ? HttpResponseStatus.OK : HttpResponseStatus.PRECONDITION_FAILED;
        return Answer.of(status, Answer.JSON, Json.of(fields));
    }
}
