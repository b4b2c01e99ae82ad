package kvctl.cli.ui.web;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import kvctl.cli.core.monitor.Viewers;
import kvctl.node.http.StaticAsset;

/**
 * The HTTP server of the web UI. Serves the static files, streams cluster updates as server-sent events and, unless it
 * is read-only, executes the commands that the owner posts.
 */
final class PageServer implements AutoCloseable {
    private static final int LINE_MOST_BYTES = 64 << 10;
    private static final int PAGES_MOST = 32;
    private static final int GUESTS_MOST = 300;
    private static final long SIGN_OF_LIFE_MS = 5_000;

    private static final String POLICY =
            "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:;"
                    + " form-action 'none'; frame-ancestors 'none'; base-uri 'none'";

    /**
     * The static files specific to this UI; all others are shared visualization files, see {@link StaticAsset}. Files
     * in a subdirectory are not bundled into the in-browser simulation.
     */
    private static final Set<String> FILES = Set.of(
            "picture.html",
            "ui.js",
            "feed.js",
            "server.js",
            "lesson.js",
            "past.js",
            "save.js",
            "replay.js",
            "programs/programs.js",
            "programs/sequence.js",
            "programs/programs.css");

    private static final Predicate<String> ALL_ENTRIES = text -> true;

    /**
     * Selects the log entries whose contents spectators may see. Spectators are not allowed to read keys, so they see
     * only entries that contain no key and entries written by lessons.
     */
    private static final Predicate<String> GUESTS_ENTRIES = text ->
            text.matches("no-op|members|map|time passes|(delete KEY|KEY\\+?=((?!, | if ).)*)( if KEY …| if v\\d+)?"
                    .replace("KEY", "(lesson|\\{lesson}:lock)"));

    private final HttpServer server;

    /**
     * Provides a thread for each open event stream, plus some for files and commands. Requests beyond the pool's limit
     * are dropped (HAZARDS A1).
     */
    private final ExecutorService threads = new ThreadPoolExecutor(
            0, 2 * GUESTS_MOST, 1, TimeUnit.MINUTES, new SynchronousQueue<>(), PageServer::thread);

    private final String host;
    private final PageGuard guard;
    private final Semaphore pages;
    private final Viewers viewers;
    private final Map<String, UnaryOperator<String>> orders;

    /**
     * Binds the address and starts serving.
     *
     * @param address the address to listen on; port 0 selects any free port
     * @param viewers the source of cluster updates, or null to serve the in-browser simulation, which needs no cluster
     * @param postHandlers handlers by path, each mapping the body of a POST request to a JSON response; if empty, the
     *     server is read-only
     * @param proxyHostNames the host names of reverse proxies, see {@link PageGuard}
     * @throws IOException if the port cannot be bound
     */
    PageServer(
            InetSocketAddress address,
            Viewers viewers,
            Map<String, UnaryOperator<String>> orders,
            Supplier<List<String>> names)
            throws IOException {
        this.viewers = viewers;
        this.orders = orders;
        host = address.getHostString();
        guard = new PageGuard(isForGuests(), names);
        pages = new Semaphore(isForGuests() ? GUESTS_MOST : PAGES_MOST);
        // Set TCP_NODELAY: the ten small events per second must not be delayed.
        System.setProperty("sun.net.httpserver.nodelay", "true");
        System.setProperty("sun.net.httpserver.maxReqTime", "30"); // Time limit for receiving a request, in seconds.
        server = HttpServer.create(address, 0);
        server.setExecutor(threads);
        server.createContext("/", this::answer);
        server.start();
    }

    /**
     * Starts a server for the in-browser simulation, a single HTML file that contains both the UI and a simulated
     * cluster.
     */
    static PageServer simulated(InetSocketAddress address) throws IOException {
        return new PageServer(address, null, Map.of(), List::of);
    }

    private static Thread thread(Runnable body) {
        Thread thread = new Thread(body, "kvctl-page");
        thread.setDaemon(true);
        return thread;
    }

    private boolean isForGuests() {
        return orders.isEmpty();
    }

    /** Returns the URL to open in a browser, including the secret that grants access. */
    String address() {
        return "http://" + (host.contains(":") ? "[" + host + "]" : host) + ":" + port() + guard.prefix();
    }

    int port() {
        return server.getAddress().getPort();
    }

    private void answer(HttpExchange exchange) throws IOException {
        try (exchange) {
            Headers headers = exchange.getResponseHeaders();
            headers.set("Content-Security-Policy", POLICY);
            headers.set("X-Content-Type-Options", "nosniff");
            headers.set("Referrer-Policy", "no-referrer");
            headers.set("Cache-Control", "no-store");
            String problem = guard.problem(exchange);
            String whole = exchange.getRequestURI().getPath();
            if (problem != null) {
                send(exchange, 403, "text/plain", problem.getBytes(UTF_8));
            } else if (whole.length() < guard.prefix().length()) {
                headers.set("Location", guard.prefix());
                send(exchange, 302, "text/plain", new byte[0]);
            } else {
                answer(exchange, whole.substring(guard.prefix().length()));
            }
        }
    }

    private void answer(HttpExchange exchange, String path) throws IOException {
        String method = exchange.getRequestMethod();
        StaticAsset file = method.equals("GET") ? file(path) : null;
        if (viewers == null) {
            // The HTML file declares the rest of the policy.
            exchange.getResponseHeaders().set("Content-Security-Policy", "frame-ancestors 'none'");
            send(exchange, 200, "text/html", resource("raft.html"));
        } else if (path.equals("events") && method.equals("GET")) {
            events(exchange);
        } else if (orders.containsKey(path) && method.equals("POST")) {
            obey(exchange, orders.get(path));
        } else if (file != null) {
            send(exchange, 200, file.contentType(), file.bytes());
        } else {
            send(exchange, 404, "text/plain", "There is no such page.".getBytes(UTF_8));
        }
    }

    /**
     * Returns the static file for a path, or null if there is none. A read-only server substitutes the display-only
     * script {@code feed.js} for {@code ui.js}.
     */
    private StaticAsset file(String path) throws IOException {
        String name = path.isEmpty() ? "picture.html" : path.equals("ui.js") && isForGuests() ? "feed.js" : path;
        if (!FILES.contains(name)) {
            return StaticAsset.find(name);
        }
        String type = name.endsWith(".js") ? "text/javascript" : name.endsWith(".css") ? "text/css" : "text/html";
        return new StaticAsset(type, resource(name));
    }

    private static byte[] resource(String name) throws IOException {
        try (InputStream in = PageServer.class.getResourceAsStream(name)) {
            return in.readAllBytes();
        }
    }

    private static void send(HttpExchange exchange, int code, String type, byte[] body) throws IOException {
        exchange.getResponseHeaders().set("Content-Type", type + "; charset=utf-8");
        exchange.sendResponseHeaders(code, body.length == 0 ? -1 : body.length);
        exchange.getResponseBody().write(body);
    }

    private static void obey(HttpExchange exchange, UnaryOperator<String> order) throws IOException {
        byte[] line = exchange.getRequestBody().readNBytes(LINE_MOST_BYTES + 1);
        if (line.length > LINE_MOST_BYTES) {
            send(exchange, 413, "text/plain", "A command line has at most 64 KiB here.".getBytes(UTF_8));
            return;
        }
        send(
                exchange,
                200,
                "application/json",
                order.apply(new String(line, UTF_8)).getBytes(UTF_8));
    }

    /**
     * Streams server-sent events until the browser disconnects or falls behind. A browser that fell behind reconnects
     * automatically.
     */
    private void events(HttpExchange exchange) throws IOException {
        if (!pages.tryAcquire()) {
            send(exchange, 503, "text/plain", "Too many pages are open.".getBytes(UTF_8));
            return;
        }
        Viewers.Viewer viewer = viewers.open(isForGuests() ? GUESTS_ENTRIES : ALL_ENTRIES);
        try {
            exchange.getResponseHeaders().set("Content-Type", "text/event-stream; charset=utf-8");
            exchange.sendResponseHeaders(200, 0);
            OutputStream out = exchange.getResponseBody();
            while (!viewer.isLost()) {
                String next = viewer.next(SIGN_OF_LIFE_MS);
                out.write((next == null ? ":\n\n" : next).getBytes(UTF_8));
                out.flush();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            viewers.close(viewer);
            pages.release();
        }
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }
}
