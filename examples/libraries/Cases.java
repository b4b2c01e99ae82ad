import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.springframework.cache.Cache;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** Compatibility test for Spring's Redis cache, started by run.sh. */
final class Cases {
    private Cases() {}

    public static void main(String[] arguments) throws Exception {
        LettuceConnectionFactory redis = new LettuceConnectionFactory("127.0.0.1", Integer.parseInt(arguments[0]));
        redis.start();
        // By default, puts are asynchronous, which would make the results nondeterministic.
        RedisCacheManager caches = RedisCacheManager.builder(RedisCacheWriter.create(redis, writer -> writer.immediateWrites()))
                .cacheDefaults(configWithTtl(600))
                .withCacheConfiguration("brief", configWithTtl(1))
                .build();
        caches.afterPropertiesSet();
        Cache books = caches.getCache("books");
        Cache brief = caches.getCache("brief");
        List<Object> results = new ArrayList<>();

        books.put("a", "one");
        brief.put("a", "one");
        results.addAll(Arrays.asList(books.get("b", () -> "two"), books.putIfAbsent("a", "other").get()));
        if (new ProcessBuilder("sh", "-c", System.getenv("BETWEEN")).inheritIO().start().waitFor() != 0) {
            System.exit(1);
        }
        results.addAll(Arrays.asList(books.get("a", String.class), brief.get("a"), books.get("b", () -> "again")));
        books.evict("a");
        results.add(books.get("a"));
        books.clear();
        results.add(books.get("b"));
        System.out.println("Spring's cache: " + results);
        redis.destroy();
    }

    private static RedisCacheConfiguration configWithTtl(int seconds) {
        return RedisCacheConfiguration.defaultCacheConfig().entryTtl(Duration.ofSeconds(seconds));
    }
}
