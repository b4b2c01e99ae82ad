package kvctl.net;

import java.security.Security;

/**
 * Shortens the JVM's DNS cache in kvctl's own processes, so that they soon find a node whose address has changed. The
 * settings apply to the whole JVM, so the client library leaves them to the application. The JVM reads them only once,
 * at its first lookup.
 */
public final class JvmDnsCache {
    private static volatile boolean isShorteningDeferred;

    private JvmDnsCache() {}

    /** Makes the JVM cache addresses for two seconds, and unknown names for one. */
    public static void shorten() {
        Security.setProperty("networkaddress.cache.ttl", "2");
        Security.setProperty("networkaddress.cache.negative.ttl", "1");
    }

    /**
     * Defers {@link #shorten} until {@link HostResolver} looks up a name. Setting a security property loads the JDK's
     * security configuration, which would slow the start of a command that only uses IP addresses.
     */
    public static void shortenBeforeFirstLookup() {
        isShorteningDeferred = true;
        System.setProperty("sun.net.inetaddr.ttl", "2"); // This covers the addresses that other code looks up first.
    }

    static void applyDeferredSettings() {
        if (isShorteningDeferred) {
            shorten();
            isShorteningDeferred = false;
        }
    }
}
