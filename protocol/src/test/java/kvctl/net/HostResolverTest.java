package kvctl.net;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the resolver with fake lookups and a virtual clock. */
@Timeout(120)
class HostResolverTest {
    private final AtomicLong clockMs = new AtomicLong();
    private final InetAddress first = InetAddress.getByName("127.0.0.1");
    private final InetAddress second = InetAddress.getByName("127.0.0.2");

    HostResolverTest() throws UnknownHostException {}

    private static List<InetAddress> resolve(HostResolver resolver, String host) {
        CompletableFuture<List<InetAddress>> result = new CompletableFuture<>();
        resolver.resolve(host, result::complete);
        return result.join();
    }

    /** The map stands for the JDK's cache, and holds the time at which each variant was really looked up. */
    @ParameterizedTest
    @CsvSource({"n1.kv.svc, 1000, 2000, 32", "db1, 2000, 18000, 4"})
    void continuousLookupsBypassTheJdkCache(String host, long firstRefreshMs, long maxAgeMs, int variantCount) {
        HostNameVariants variants = new HostNameVariants(host);
        Map<String, Long> cachedAtMs = new HashMap<>();
        assertThat(variants.choose(0)).isEqualTo(host);
        for (long nowMs = 0; nowMs < 200_000; nowMs += 100) {
            String variant = variants.choose(nowMs);
            assertThat(variant).isEqualToIgnoringCase(host);
            if (!cachedAtMs.containsKey(variant) || nowMs - cachedAtMs.get(variant) > HostNameVariants.JDK_CACHE_MS) {
                cachedAtMs.put(variant, nowMs);
            }
            assertThat(nowMs - cachedAtMs.get(variant)).isLessThan(nowMs <= firstRefreshMs ? firstRefreshMs : maxAgeMs);
        }
        assertThat(cachedAtMs).hasSize(variantCount);
    }

    @Test
    void caseSensitiveResolverStillWorks() {
        List<String> names = new CopyOnWriteArrayList<>();
        HostResolver.Lookup lookup = name -> {
            names.add(name);
            if (!name.equals("kv.test")) {
                throw new UnknownHostException(name);
            }
            return List.of(first);
        };
        HostResolver resolver = new HostResolver(lookup, clockMs::get);
        assertThat(resolve(resolver, "kv.test")).containsExactly(first);
        clockMs.addAndGet(1000);
        assertThat(resolve(resolver, "kv.test")).containsExactly(first);
        assertThat(names).containsExactly("kv.test", "Kv.test", "kv.test");
    }

    @Test
    void addressThatFailedMostRecentlyComesLast() {
        HostResolver resolver = new HostResolver(name -> List.of(first, second), clockMs::get);
        assertThat(resolve(resolver, "kv.test")).containsExactly(first, second);
        resolver.recordFailure("kv.test", first);
        assertThat(resolve(resolver, "kv.test")).containsExactly(second, first);
        resolver.recordFailure("kv.test", second);
        assertThat(resolve(resolver, "kv.test")).containsExactly(first, second);
    }

    @Test
    void cancelledCallbackIsNotCalled() {
        CompletableFuture<List<InetAddress>> answer = new CompletableFuture<>();
        HostResolver resolver = new HostResolver(name -> answer.join(), clockMs::get);
        List<String> called = new CopyOnWriteArrayList<>();
        CompletableFuture<List<InetAddress>> last = new CompletableFuture<>();
        resolver.resolve("slow.test", addresses -> called.add("cancelled")).run();
        resolver.resolve("slow.test", last::complete);
        answer.complete(List.of(first));
        assertThat(last.join()).containsExactly(first);
        assertThat(called).isEmpty();
    }
}
