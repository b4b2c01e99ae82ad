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

/** Serves the page: its files, what happens as server-sent events, and to its owner what is to be run. */
final class PageServer implements AutoCloseable {
    private static final int LINE_MOST_BYTES = 64 << 10;
    private static final int PAGES_MOST = 32;
    private static final int GUESTS_MOST = 300;
    private static final long SIGN_OF_LIFE_MS = 5_000;

    private static final String POLICY =
            "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:;"
                    + " form-action 'none'; frame-ancestors 'none'; base-uri 'none'";

    /** The files of this page alone; the others are those of every picture. Those in a folder stay out of the simulated page. */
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

    /** Guests have no right to read keys: they see the entries that hold none, and those that lessons write. */
    private static final Predicate<String> GUESTS_ENTRIES = text ->
            text.matches("no-op|members|map|time passes|(delete KEY|KEY\\+?=((?!, | if ).)*)( if KEY …| if v\\d+)?"
                    .replace("KEY", "(lesson|\\{lesson}:lock)"));

    private final HttpServer server;

    /** One for each open page, and some for files and commands; a request beyond them is dropped (HAZARDS A1). */
    private final ExecutorService threads = new ThreadPoolExecutor(
            0, 2 * GUESTS_MOST, 1, TimeUnit.MINUTES, new SynchronousQueue<>(), PageServer::thread);

    private final String host;
    private final PageGuard guard;
    private final Semaphore pages;
    private final Viewers viewers;
    private final Map<String, UnaryOperator<String>> orders;

    /**
     * @param address port 0: any that is free
     * @param viewers null: the page needs no cluster
     * @param orders by their paths, each from the body of a POST to JSON; none: the page is for guests, who only watch
     * @param names see {@link PageGuard}
     * @throws IOException if the port can't be had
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
        System.setProperty("sun.net.httpserver.nodelay", "true"); // Ten small messages a second must not wait.
        System.setProperty("sun.net.httpserver.maxReqTime", "30"); // Seconds for a request to arrive.
        server = HttpServer.create(address, 0);
        server.setExecutor(threads);
        server.createContext("/", this::answer);
        server.start();
    }

    /** Serves the one file that has the page and its simulated cluster. */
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

    /** For a browser, with the secret that lets it in. */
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
            exchange.getResponseHeaders()
                    .set("Content-Security-Policy", "frame-ancestors 'none'"); // The file has the rest.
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

    /** Null if there is none. The script of guests is the one that only shows. */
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

    /** Ends when the page is closed, or can't keep up; then it asks again by itself. */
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
