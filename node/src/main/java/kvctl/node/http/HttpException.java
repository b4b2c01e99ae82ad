package kvctl.node.http;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.Map;
import java.util.TreeMap;
import kvctl.client.KvException;
import kvctl.client.RequestId;
import org.jspecify.annotations.Nullable;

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
    static final String REQUEST_ID_HEADER = "Kvctl-Request-Id";

    /**
     * The status for a write whose outcome is unknown and for which the client supplied no id. It is 424 because
     * clients and proxies automatically retry many other statuses: 408, 425, 429, often everything from 500 up, and in
     * Envoy's case 409.
     */
    private static final HttpResponseStatus UNKNOWN_OUTCOME = new HttpResponseStatus(424, "Unknown Outcome");

    private static final int RETRY_AFTER_SECONDS = 1;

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

    static HttpException badRequest(String message) {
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
    static HttpException of(KvException failure, boolean hasClientId) {
        String message = failure.getMessage();
        if (failure.outcome() == KvException.Outcome.UNKNOWN) {
            // The write may still take effect, so no request that is pipelined after it may run (HAZARDS E13).
            return unknownOutcome(
                            "Unknown outcome: " + message, failure.requestId().orElse(null), hasClientId)
                    .withHeader(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
        }
        return switch (failure.code()) {
            case BAD_REQUEST -> badRequest(message);
            case INTERNAL -> new HttpException(HttpResponseStatus.INTERNAL_SERVER_ERROR, message);
            default -> serviceUnavailable(message);
        };
    }

    private static HttpException unknownOutcome(String message, @Nullable RequestId id, boolean hasClientId) {
        if (id == null) {
            return new HttpException(UNKNOWN_OUTCOME, message);
        } else if (hasClientId) {
            // Omit the internal request id from the error message, because the client knows the write by the id that it
            // supplied.
            String plain = message.replace(" (request " + id + ")", "");
            return new HttpException(
                    HttpResponseStatus.GATEWAY_TIMEOUT,
                    plain + " The same request with the same id takes effect only once.");
        }
        String retryHint = " The same request with request-id=" + id + " takes effect only once.";
        return new HttpException(UNKNOWN_OUTCOME, message + retryHint).withHeader(REQUEST_ID_HEADER, id);
    }

    /** Returns a 503 error, which means that the request had no effect and can be retried shortly. */
    static HttpException serviceUnavailable(String message) {
        return new HttpException(HttpResponseStatus.SERVICE_UNAVAILABLE, message)
                .withHeader(HttpHeaderNames.RETRY_AFTER, RETRY_AFTER_SECONDS);
    }

    HttpException withHeader(CharSequence name, Object value) {
        headers.put(name, value);
        return this;
    }

    HttpReply toReply(boolean asJson) {
        HttpReply reply = asJson
                ? HttpReply.of(status, HttpReply.JSON_CONTENT_TYPE, Json.encode(Map.of("error", getMessage())))
                : HttpReply.textLine(status, getMessage());
        headers.forEach(reply::withHeader);
        return reply;
    }
}
