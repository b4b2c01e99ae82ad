package kvctl.node.http;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.Map;
import java.util.TreeMap;
import kvctl.client.KvException;
import kvctl.client.RequestId;

/**
 * A failure of an HTTP request, with the status and headers of the error response. The message is a single line meant
 * for users.
 */
final class HttpException extends Exception {
    private static final long serialVersionUID = 1;

    /**
     * The header with the request id of a write whose outcome is unknown. A client can send the same header to retry
     * the write safely.
     */
    static final String REQUEST_ID = "Kvctl-Request-Id";

    /**
     * The status for a write whose outcome is unknown and for which the client supplied no id. It is 424 because
     * clients and proxies automatically retry many other statuses: 408, 425, 429, often everything from 500 up, and in
     * Envoy's case 409.
     */
    private static final HttpResponseStatus UNKNOWN = new HttpResponseStatus(424, "Unknown Outcome");

    private static final int RETRY_S = 1;

    /** The limit on the length of an error message, which may quote a part of the request that is megabytes long. */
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
     * Converts a client failure to an HTTP error. The status distinguishes a request that had no effect and can be
     * retried from one whose outcome is unknown.
     *
     * @param hasClientId whether the client supplied a request id, which makes retries of the write idempotent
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
            // Omit the internal id, because the client knows the write by the id that it supplied.
            String plain = message.replace(" (request " + id + ")", "");
            return new HttpException(
                    HttpResponseStatus.GATEWAY_TIMEOUT,
                    plain + " The same request with the same id takes effect only once.");
        }
        String how = " The same request with request-id=" + id + " takes effect only once.";
        return new HttpException(UNKNOWN, message + how).with(REQUEST_ID, id);
    }

    /** Returns a 503 error, which means that the request had no effect and can be retried shortly. */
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
