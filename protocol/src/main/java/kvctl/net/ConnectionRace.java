package kvctl.net;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Connects to a host that may have several addresses, in the manner of Happy Eyeballs (RFC 8305). The attempt for the
 * next address starts as soon as one fails, or after a short delay if none has succeeded. The first attempt that
 * succeeds wins, and the others are cancelled.
 *
 * <p>The race does no I/O and has no timeout of its own. It is confined to the thread of its executor.
 */
public final class ConnectionRace {
    /** The Connection Attempt Delay that RFC 8305 recommends. */
    private static final long ATTEMPT_DELAY_MS = 250;

    private static final long LOOKUP_INTERVAL_MS = 1000;

    /** Makes the connection attempts of a race. */
    public interface Connector {
        /**
         * Starts an attempt. After this call has returned, the connector reports the outcome to {@link #onConnected} or
         * {@link #onFailed}.
         *
         * @return an action that cancels the attempt
         */
        Runnable connect(InetAddress address);

        /** Called if the host has no address, which ends the race. */
        void onUnknownHost();
    }

    private final HostResolver resolver;
    private final String host;
    private final Executor executor;
    private final Connector connector;
    private final Deque<InetAddress> untriedAddresses = new ArrayDeque<>();

    /** The action that cancels each running attempt. */
    private final Map<InetAddress, Runnable> attempts = new LinkedHashMap<>();

    private @Nullable Runnable cancelLookup;
    private @Nullable InetAddress winner;
    private boolean repeatsLookup;
    private boolean isFinished;

    /** Distinguishes the current timer from those that it has replaced. */
    private long timerGeneration;

    /**
     * Creates a race that does nothing until {@link #start} is called.
     *
     * @param host a host name or an IP address
     * @param executor runs tasks one at a time, and discards them without an exception once it has stopped
     */
    public ConnectionRace(HostResolver resolver, String host, Executor executor, Connector connector) {
        this.resolver = resolver;
        this.host = host;
        this.executor = executor;
        this.connector = connector;
    }

    /** Starts the race, in which each address is tried at most once. The connector is not called from this method. */
    public void start() {
        if (IpAddresses.isLiteral(host)) {
            executor.execute(() -> onResolved(parseHost()));
        } else {
            lookUp();
        }
    }

    /**
     * Starts a race for attempts that have no timeout. While one is running, the host name is looked up again every
     * second, and both new addresses and those that have failed are tried.
     */
    public void startWithRepeatedLookups() {
        repeatsLookup = true;
        start();
    }

    /** Returns whether the race is still waiting for its first address. */
    public boolean isResolving() {
        return !isFinished && attempts.isEmpty();
    }

    /** Ends the race with the attempt for this address as the winner. Returns false if the race has already ended. */
    public boolean onConnected(InetAddress address) {
        if (isFinished) {
            return false;
        }
        winner = address;
        attempts.remove(address);
        finish();
        return true;
    }

    /** Records that an attempt has failed. Returns true if it was the last one, which ends the race. */
    public boolean onFailed(InetAddress address) {
        if (isFinished) {
            return false;
        }
        attempts.remove(address);
        resolver.recordFailure(host, address);
        if (!untriedAddresses.isEmpty()) {
            startNextAttempt();
        } else if (attempts.isEmpty()) {
            finish();
        }
        return isFinished;
    }

    /**
     * Cancels the race, or records that the winner's connection has closed. The next race then starts with another
     * address, because the winner may have led to the wrong server.
     */
    public void close() {
        finish();
        if (winner != null) {
            resolver.recordFailure(host, winner);
            winner = null;
        }
    }

    private void finish() {
        if (isFinished) {
            return;
        }
        isFinished = true;
        if (cancelLookup != null) {
            cancelLookup.run();
        }
        for (Map.Entry<InetAddress, Runnable> attempt : attempts.entrySet()) {
            resolver.recordFailure(host, attempt.getKey());
            attempt.getValue().run();
        }
        attempts.clear();
    }

    private List<InetAddress> parseHost() {
        try {
            return List.of(InetAddress.getByName(host));
        } catch (UnknownHostException e) {
            return List.of();
        }
    }

    private void lookUp() {
        cancelLookup = resolver.resolve(host, addresses -> executor.execute(() -> onResolved(addresses)));
    }

    private void onResolved(List<InetAddress> addresses) {
        if (isFinished) {
            return;
        }
        untriedAddresses.addAll(addresses);
        untriedAddresses.removeAll(attempts.keySet());
        if (!untriedAddresses.isEmpty()) {
            startNextAttempt();
        } else if (attempts.isEmpty()) {
            finish();
            connector.onUnknownHost();
        } else {
            setTimer(LOOKUP_INTERVAL_MS, this::lookUp);
        }
    }

    private void startNextAttempt() {
        InetAddress address = untriedAddresses.remove();
        attempts.put(address, connector.connect(address));
        timerGeneration++;
        if (!untriedAddresses.isEmpty()) {
            setTimer(ATTEMPT_DELAY_MS, this::startNextAttempt);
        } else if (repeatsLookup) {
            setTimer(LOOKUP_INTERVAL_MS, this::lookUp);
        }
    }

    private void setTimer(long delayMs, Runnable action) {
        long generation = ++timerGeneration;
        CompletableFuture.delayedExecutor(delayMs, TimeUnit.MILLISECONDS, executor)
                .execute(() -> {
                    if (!isFinished && generation == timerGeneration) {
                        action.run();
                    }
                });
    }
}
