package kvctl.node.http;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.Map;
import java.util.TreeMap;
import kvctl.client.KvException;
import kvctl.client.RequestId;

/** A request that is not done; the message is one line for a human. */
final class HttpException extends Exception {
    private static final long serialVersionUID = 1;

    /** Names a write whose outcome is unknown, and the same in a request that repeats it. */
    static final String REQUEST_ID = "Kvctl-Request-Id";

    /**
     * The outcome of a write that has no id. Clients and proxies repeat many codes by themselves: 408, 425, 429, often all
     * from 500 on, and Envoy 409.
     */
    private static final HttpResponseStatus UNKNOWN = new HttpResponseStatus(424, "Unknown Outcome");

    private static final int RETRY_S = 1;

    /** A message may quote part of the request, which can be megabytes long. */
    private static final int MAX_MESSAGE_CHARS = 2048;

    private final transient HttpResponseStatus status;
    private final transient Map<CharSequence, Object> headers = new TreeMap<>(CharSequence::compare);

    HttpException(HttpResponseStatus status, String message) {
        super(abbreviate(message), null, false, false);
        this.status = status;
    }

    private static String abbreviate(String message) {
        int half = MAX_MESSAGE_CHARS / 2;
        return message.length() <= MAX_MESSAGE_CHARS
                ? message
                : message.substring(0, half) + "..." + message.substring(message.length() - half);
    }

    static HttpException bad(String message) {
        return new HttpException(HttpResponseStatus.BAD_REQUEST, message);
    }

    static HttpException of(KvException failure) {
        return of(failure, false);
    }

    /**
     * Tells "it did not happen, try again" from "nobody knows".
     *
     * @param named the client gave the write an id, so that it takes effect once however often it is repeated
     */
    static HttpException of(KvException failure, boolean named) {
        String message = failure.getMessage();
        if (failure.outcome() == KvException.Outcome.UNKNOWN) {
            // The write may still take effect, so no request that is pipelined after it may run (HAZARDS E13).
            return unknown("Unknown outcome: " + message, failure.requestId().orElse(null), named)
                    .with(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
        }
        return switch (failure.code()) {
            case BAD_REQUEST -> bad(message);
            case INTERNAL -> new HttpException(HttpResponseStatus.INTERNAL_SERVER_ERROR, message);
            default -> busy(message);
        };
    }

    private static HttpException unknown(String message, RequestId id, boolean named) {
        if (id == null) {
            return new HttpException(UNKNOWN, message);
        } else if (named) {
            String plain = message.replace(" (request " + id + ")", ""); // The client knows it by another text.
            return new HttpException(
                    HttpResponseStatus.GATEWAY_TIMEOUT,
                    plain + " The same request with the same id takes effect only once.");
        }
        String how = " The same request with request-id=" + id + " takes effect only once.";
        return new HttpException(UNKNOWN, message + how).with(REQUEST_ID, id);
    }

    /** It did not happen, and may be tried again soon. */
    static HttpException busy(String message) {
        return new HttpException(HttpResponseStatus.SERVICE_UNAVAILABLE, message)
                .with(HttpHeaderNames.RETRY_AFTER, RETRY_S);
    }

    HttpException with(CharSequence name, Object value) {
        headers.put(name, value);
        return this;
    }

    Answer answer(boolean json) {
        Answer answer = json
                ? Answer.of(status, Answer.JSON, Json.of(Map.of("error", getMessage())))
                : Answer.line(status, getMessage());
        headers.forEach(answer::with);
        return answer;
    }
}
