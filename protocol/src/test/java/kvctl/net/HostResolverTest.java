package kvctl.net;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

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

    @Test
    void nameIsAlwaysLookedUpAsGiven() {
        List<String> names = new CopyOnWriteArrayList<>();
        HostResolver.Lookup lookup = name -> {
            names.add(name);
            return List.of(first);
        };
        HostResolver resolver = new HostResolver(lookup, clockMs::get);
        for (int i = 0; i < 5; i++) {
            assertThat(resolve(resolver, "Kv.test")).containsExactly(first);
            clockMs.addAndGet(2000);
        }
        assertThat(names).hasSize(5).containsOnly("Kv.test");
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
