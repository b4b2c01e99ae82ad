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
final class PatientHttp {
    private PatientHttp() {}

    static <T> HttpResponse<T> answer(HttpClient client, HttpRequest request, BodyHandler<T> body)
            throws IOException, InterruptedException {
        HttpResponse<T> answer;
        do {
            answer = client.send(request, body);
        } while (answer.statusCode() == 503);
        return answer;
    }

    /** Sends the request and returns the status code and the trimmed body, separated by a space. */
    static String send(HttpClient client, HttpRequest.Builder request) throws IOException, InterruptedException {
        HttpResponse<String> answer = answer(client, request.build(), BodyHandlers.ofString());
        return answer.statusCode() + " " + answer.body().strip();
    }
}
