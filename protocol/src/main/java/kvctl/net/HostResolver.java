package kvctl.net;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;

/**
 * Resolves host names asynchronously, because the JDK's lookup blocks and can be neither interrupted nor given a
 * timeout. Each lookup has its own daemon thread, so one that hangs delays neither other hosts nor the JVM's exit.
 * Concurrent requests for a host share one lookup, so there is at most one thread per host name, however often clients
 * reconnect or are replaced. This class is thread-safe.
 */
public final class HostResolver {
    /** The resolver that all connections of the process share. */
    public static final HostResolver SYSTEM =
            new HostResolver(HostResolver::lookUpWithJdk, () -> System.nanoTime() / 1_000_000);

    /** How long after its last lookup the failed addresses of a host are remembered. */
    private static final long HOST_RETENTION_MS = 30_000;

    /** A blocking lookup of all addresses of a host name. */
    public interface Lookup {
        List<InetAddress> lookUp(String host) throws UnknownHostException;
    }

    /** Receives the result of a lookup on the lookup's thread. */
    interface Callback {
        /** Called with the host's addresses in the order in which to try them. The list is empty if there are none. */
        void onResolved(List<InetAddress> addresses);
    }

    /** The state of a host that has recently been looked up. */
    private static final class HostState {
        final Set<Callback> callbacks = new LinkedHashSet<>();

        /** The addresses to try last, ending with the one that failed most recently. */
        final Set<InetAddress> failedAddresses = new LinkedHashSet<>();

        /** True until the lookup ends, even if all of its callbacks have been cancelled. */
        boolean isLookupRunning;

        long lastLookupMs;
    }

    private final Lookup lookup;
    private final LongSupplier clockMs;
    private final Map<String, HostState> hosts = new HashMap<>();

    /**
     * Creates a resolver.
     *
     * @param clockMs a monotonic clock
     */
    public HostResolver(Lookup lookup, LongSupplier clockMs) {
        this.lookup = lookup;
        this.clockMs = clockMs;
    }

    private static List<InetAddress> lookUpWithJdk(String host) throws UnknownHostException {
        JvmDnsCache.applyDeferredSettings();
        return List.of(InetAddress.getAllByName(host));
    }

    /**
     * Starts a lookup of the host, or joins the one that is running.
     *
     * @return an action that removes the callback, although too late if the lookup is just finishing
     */
    synchronized Runnable resolve(String host, Callback callback) {
        long nowMs = clockMs.getAsLong();
        for (Iterator<HostState> all = hosts.values().iterator(); all.hasNext(); ) {
            HostState each = all.next();
            if (!each.isLookupRunning && nowMs - each.lastLookupMs > HOST_RETENTION_MS) {
                all.remove();
            }
        }
        HostState state = hosts.computeIfAbsent(host, name -> new HostState());
        if (!state.isLookupRunning) {
            state.lastLookupMs = nowMs;
            Thread thread = new Thread(() -> runLookup(host, state), "kvctl-resolver-" + host);
            thread.setDaemon(true);
            thread.start();
            state.isLookupRunning = true;
        }
        state.callbacks.add(callback);
        return () -> removeCallback(state, callback);
    }

    /** Makes the next lookups of the host return this address after the others. */
    synchronized void recordFailure(String host, InetAddress address) {
        HostState state = hosts.get(host);
        if (state != null) {
            state.failedAddresses.remove(address);
            state.failedAddresses.add(address);
        }
    }

    private synchronized void removeCallback(HostState state, Callback callback) {
        state.callbacks.remove(callback);
    }

    private void runLookup(String host, HostState state) {
        List<InetAddress> addresses = List.of();
        try {
            addresses = lookUpOrEmpty(host);
        } finally {
            List<InetAddress> ordered = moveFailedAddressesLast(state, addresses);
            for (Callback callback : finishLookup(state)) {
                callback.onResolved(ordered);
            }
        }
    }

    private List<InetAddress> lookUpOrEmpty(String name) {
        try {
            return lookup.lookUp(name);
        } catch (UnknownHostException e) {
            return List.of();
        }
    }

    private synchronized List<InetAddress> moveFailedAddressesLast(HostState state, List<InetAddress> addresses) {
        Set<InetAddress> ordered = new LinkedHashSet<>(addresses);
        state.failedAddresses.retainAll(ordered);
        ordered.removeAll(state.failedAddresses);
        ordered.addAll(state.failedAddresses);
        return List.copyOf(ordered);
    }

    private synchronized List<Callback> finishLookup(HostState state) {
        List<Callback> callbacks = new ArrayList<>(state.callbacks);
        state.callbacks.clear();
        state.isLookupRunning = false;
        return callbacks;
    }
}
