package kvctl.node;

import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodyHandlers;

/**
 * Sends HTTP requests and retries them after status 503. The retry is safe because 503 means that the request had no
 * effect, and it is needed because elections can take a long time on a busy machine.
 */
final class HttpRetries {
    private HttpRetries() {}

    static <T> HttpResponse<T> sendWithRetry(HttpClient client, HttpRequest request, BodyHandler<T> bodyHandler)
            throws IOException, InterruptedException {
        HttpResponse<T> response;
        do {
            response = client.send(request, bodyHandler);
        } while (response.statusCode() == 503);
        return response;
    }

    /** Sends the request and returns the status code and the trimmed body, separated by a space. */
    static String sendForStatusAndBody(HttpClient client, HttpRequest.Builder request)
            throws IOException, InterruptedException {
        HttpResponse<String> response = sendWithRetry(client, request.build(), BodyHandlers.ofString());
        return response.statusCode() + " " + response.body().strip();
    }
}
