package kvctl.client;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Resolves host names asynchronously, because the JDK's lookup blocks and can be neither interrupted nor given a
 * timeout. Each lookup has its own daemon thread, so one that hangs delays neither other hosts nor the JVM's exit.
 * Concurrent requests for a host share one lookup, so there is at most one thread per host name, however often clients
 * reconnect or are replaced. Caching is left to the JDK. This class is thread-safe.
 */
final class HostResolver {
    /** The resolver that all clients in the process share. */
    static final HostResolver SYSTEM = new HostResolver(InetAddress::getByName);

    /** A blocking lookup of a host name. */
    interface Lookup {
        InetAddress lookUp(String host) throws UnknownHostException;
    }

    /** Receives the result of a lookup on the lookup's thread. */
    interface Callback {
        /** Called with the host's address, or with null if the lookup failed. */
        void onResolved(@Nullable InetAddress address);
    }

    private final Lookup lookup;

    /** Has an entry for each running lookup, even if all of its callbacks have been cancelled. */
    private final Map<String, Set<Callback>> callbacksByHost = new HashMap<>();

    HostResolver(Lookup lookup) {
        this.lookup = lookup;
    }

    /**
     * Starts a lookup of the host, or joins the one that is running.
     *
     * @return an action that removes the callback, although too late if the lookup is just finishing
     */
    synchronized Runnable resolve(String host, Callback callback) {
        Set<Callback> callbacks = callbacksByHost.get(host);
        if (callbacks == null) {
            Thread thread = new Thread(() -> runLookup(host), "kvctl-resolver-" + host);
            thread.setDaemon(true);
            thread.start();
            callbacks = new LinkedHashSet<>();
            callbacksByHost.put(host, callbacks);
        }
        callbacks.add(callback);
        return () -> removeCallback(host, callback);
    }

    private synchronized void removeCallback(String host, Callback callback) {
        Set<Callback> callbacks = callbacksByHost.get(host);
        if (callbacks != null) {
            callbacks.remove(callback);
        }
    }

    private void runLookup(String host) {
        InetAddress address = null;
        try {
            address = lookup.lookUp(host);
        } catch (UnknownHostException e) {
            // The callbacks receive null.
        } finally {
            for (Callback callback : takeCallbacks(host)) {
                callback.onResolved(address);
            }
        }
    }

    private synchronized Set<Callback> takeCallbacks(String host) {
        return callbacksByHost.remove(host);
    }
}
