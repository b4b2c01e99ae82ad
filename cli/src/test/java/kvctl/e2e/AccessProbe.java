package kvctl.e2e;

import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.security.cert.Certificate;
import javax.net.ssl.SSLSocket;
import kvctl.client.Credentials;

/** Sends single requests to one local node, without the retries on other nodes that would hide a refusal. */
public final class AccessProbe {
    private static final String HOST = "127.0.0.1";
    private static final int TIMEOUT_MS = 60_000;

    private AccessProbe() {}

    /** Writes the key {@code probe} over HTTP, or over HTTPS if there are certificates, and returns the status code. */
    public static int put(int port, Credentials credentials) throws IOException {
        try (Socket socket = connect(port, credentials, HOST)) {
            String authorization =
                    credentials.token().isEmpty() ? "" : "Authorization: Bearer " + credentials.token() + "\r\n";
            String request = "PUT /v1/kv/probe?route=proxy HTTP/1.1\r\nHost: " + HOST + ":" + port + "\r\n"
                    + authorization + "Content-Length: 1\r\n\r\nx";
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            String start =
                    new String(socket.getInputStream().readNBytes("HTTP/1.1 200".length()), StandardCharsets.US_ASCII);
            return Integer.parseInt(start.split(" ")[1]);
        }
    }

    /** Returns the certificate that the node presents, after verifying it for the host name, which is not resolved. */
    public static Certificate fetchCertificate(int port, Credentials credentials, String hostName) throws IOException {
        try (SSLSocket socket = (SSLSocket) connect(port, credentials, hostName)) {
            socket.startHandshake();
            return socket.getSession().getPeerCertificates()[0];
        }
    }

    private static Socket connect(int port, Credentials credentials, String hostName) throws IOException {
        Socket socket = new Socket(HOST, port);
        socket.setSoTimeout(TIMEOUT_MS);
        return credentials.folder() == null ? socket : credentials.open().over(socket, hostName, port);
    }
}
