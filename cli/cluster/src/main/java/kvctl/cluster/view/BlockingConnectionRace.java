package kvctl.cluster.view;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import kvctl.net.ConnectionRace;
import kvctl.net.HostResolver;

/**
 * Runs a {@link ConnectionRace} for an exchange on a blocking socket. The calling thread runs the race, and each attempt
 * has a daemon thread of its own.
 */
final class BlockingConnectionRace<T> implements ConnectionRace.Connector {
    /** Connects a socket and uses it, with its own timeouts. The race closes the socket. */
    interface Exchange<T> {
        T run(Socket socket, InetAddress address) throws IOException;
    }

    private final BlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();
    private final CompletableFuture<T> result = new CompletableFuture<>();
    private final String host;
    private final Exchange<T> exchange;
    private final ConnectionRace race;

    private BlockingConnectionRace(HostResolver resolver, String host, Exchange<T> exchange) {
        this.host = host;
        this.exchange = exchange;
        this.race = new ConnectionRace(resolver, host, tasks::add, this);
    }

    /**
     * Returns the result of the first exchange that succeeds at one of the host's addresses.
     *
     * @throws IOException if the host is not resolved in time, or with the last failure if all exchanges fail
     */
    static <T> T run(HostResolver resolver, String host, long lookupTimeoutMs, Exchange<T> exchange)
            throws IOException {
        return new BlockingConnectionRace<>(resolver, host, exchange).awaitResult(lookupTimeoutMs);
    }

    private T awaitResult(long lookupTimeoutMs) throws IOException {
        race.start();
        try {
            while (!result.isDone()) {
                Runnable task = race.isResolving() ? tasks.poll(lookupTimeoutMs, TimeUnit.MILLISECONDS) : tasks.take();
                if (task == null) {
                    race.close();
                    throw new UnknownHostException("The host name '" + host + "' was not resolved in time.");
                }
                task.run();
            }
            return result.get();
        } catch (InterruptedException e) {
            race.close();
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("Interrupted while connecting to " + host + ".");
        } catch (ExecutionException e) {
            if (e.getCause() instanceof IOException failure) {
                throw failure;
            }
            throw new IllegalStateException(e.getCause());
        }
    }

    @Override
    public Runnable connect(InetAddress address) {
        Socket socket = new Socket();
        Thread thread = new Thread(() -> tasks.add(runExchange(socket, address)), "kvctl-probe");
        thread.setDaemon(true);
        thread.start();
        return () -> closeQuietly(socket);
    }

    /** Runs the exchange, and returns the task that reports its outcome to the race. */
    private Runnable runExchange(Socket socket, InetAddress address) {
        try {
            T value = exchange.run(socket, address);
            return () -> {
                race.onConnected(address);
                result.complete(value);
            };
        } catch (IOException | RuntimeException | Error e) {
            return () -> {
                if (race.onFailed(address)) {
                    result.completeExceptionally(e);
                }
            };
        } finally {
            closeQuietly(socket);
        }
    }

    @Override
    public void onUnknownHost() {
        result.completeExceptionally(new UnknownHostException("The host name '" + host + "' is unknown."));
    }

    private static void closeQuietly(Socket socket) {
        try {
            socket.close();
        } catch (IOException e) {
            // The socket is being discarded, so a failure to close it does not matter.
        }
    }
}
