package kvctl.cli.verify.bench;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.protocol.Shards;
import org.junit.jupiter.api.Test;

/** Tests the generation of benchmark keys and values. */
final class KeySpaceTest {
    private static final int SHARDS = 16;

    @Test
    void keysAreDifferentAndOfOneLength() {
        assertThat(texts(data("bench:", 16, 1000)))
                .hasSize(1000)
                .doesNotHaveDuplicates()
                .allMatch(key -> key.length() == 16 && key.startsWith("bench:"))
                .startsWith("bench:0000000000", "bench:0000000001");
    }

    @Test
    void onlyKeysOfTheShardsAskedFor() {
        List<String> keys = texts(data("bench:", 16, 500, 2, 11));
        assertThat(keys).hasSize(500).doesNotHaveDuplicates().allMatch(key -> key.length() == 16);
        assertThat(keys.stream().map(KeySpaceTest::shard).distinct()).containsExactlyInAnyOrder(2, 11);
    }

    @Test
    void aShardThatIsNotThereIsRefused() {
        assertThatThrownBy(() -> KeySpace.of(data("bench:", 16, 10, 3, 16), SHARDS))
                .hasMessage("There is no shard 16; shards are 0 to 15.");
    }

    @Test
    void tooShortKeysAreRefused() {
        assertThat(texts(data("bench:", 8, 100))).hasSize(100);
        assertThatThrownBy(() -> KeySpace.of(data("bench:", 8, 101), SHARDS))
                .hasMessage("--key-size 8 allows only 100 keys, not 101.");
        assertThatThrownBy(() -> KeySpace.of(data("bench:", 8, 100, 1), SHARDS))
                .hasMessageStartingWith("--key-size 8 allows only ");
    }

    @Test
    void aPrefixThatIsBoundToAnotherShardIsRefused() {
        int own = shard("{a}");
        int other = (own + 1) % SHARDS;
        assertThat(texts(data("{a}", 16, 10, own))).hasSize(10);
        assertThatThrownBy(() -> KeySpace.of(data("{a}", 16, 10, other), SHARDS))
                .hasMessageStartingWith("All keys with --prefix '{a}' belong to shard " + own);
    }

    @Test
    void randomKeysAreNewWithTheDigitsOfTheSeedAndOfTheShardsAskedFor() {
        Plan.Data data = data("bench:", 16, Plan.Data.RANDOM, 3);
        KeySpace keys = KeySpace.of(data, SHARDS);
        assertThat(keys.count()).isZero();
        List<String> put = IntStream.range(0, 500)
                .mapToObj(i -> new String(keys.get(keys.insert()), UTF_8))
                .toList();
        assertThat(put).doesNotHaveDuplicates().allMatch(key -> key.matches("bench:[0-9]{10}") && shard(key) == 3);
        assertThat(put.stream().map(key -> key.charAt(6)).distinct()).hasSize(10);
        assertThat(IntStream.range(0, 500)
                        .mapToObj(i -> new String(KeySpace.of(data, SHARDS).get(i), UTF_8)))
                .isEqualTo(put);
    }

    @Test
    void anInsertedKeyIsThereWhenItAndAllBeforeItAreAnswered() {
        KeySpace keys = KeySpace.of(data("bench:", 16, 10), SHARDS);
        int first = keys.insert();
        int second = keys.insert();
        keys.inserted(second);
        assertThat(keys.count()).isEqualTo(10);
        keys.inserted(first);
        assertThat(keys.count()).isEqualTo(12);
        assertThat(keys.get(second)).asString(UTF_8).isEqualTo("bench:0000000011");
    }

    @Test
    void whereThereIsNoRoomForMoreKeysTheFirstComeAgain() {
        KeySpace keys = KeySpace.of(data("bench:", 7, 10), SHARDS);
        assertThat(keys.get(keys.insert())).asString(UTF_8).isEqualTo("bench:0");
    }

    /** With 1000 keys, the most popular one is chosen with probability 1 / (sum of 1 / n^0.99), which is 0.128. */
    @Test
    void latestAsksForTheNewestMost() {
        KeySpace keys = KeySpace.of(data("bench:", 16, 999), SHARDS);
        assertThat(chosen(keys, Workload.Choice.LATEST)).isNotEmpty();
        keys.inserted(keys.insert());
        int[] counts = chosen(keys, Workload.Choice.LATEST);
        assertThat(counts[999] / 100_000.0).isCloseTo(0.128, within(0.01));
        assertThat(counts[998] / 100_000.0).isCloseTo(0.064, within(0.01));
        assertThat(counts[990]).isGreaterThan(counts[900]);
    }

    /** The most popular of the distribution's 10^10 ranks has probability 1 / 26.47. */
    @Test
    void zipfAsksForAFewAnywhere() {
        int[] counts = chosen(KeySpace.of(data("bench:", 16, 1000), SHARDS), Workload.Choice.ZIPF);
        int[] sorted = Arrays.stream(counts).sorted().toArray();
        assertThat(sorted[999] / 100_000.0).isCloseTo(0.038, within(0.005));
        assertThat(sorted[998] / 100_000.0).isCloseTo(0.019, within(0.005));
        assertThat(sorted[0]).as("every key is asked for").isPositive();
        assertThat(Arrays.stream(counts, 0, 500).sum()).isBetween(30_000, 70_000);
    }

    private static int[] chosen(KeySpace keys, Workload.Choice choice) {
        SplittableRandom random = new SplittableRandom(7);
        int[] counts = new int[keys.count()];
        for (int i = 0; i < 100_000; i++) {
            counts[keys.choose(choice, random)]++;
        }
        return counts;
    }

    @Test
    void valuesComeFromTheSeed() {
        assertThat(values(1)).containsExactly(values(1)).allMatch(value -> value.matches("[a-z0-5]{100}"));
        assertThat(values(1)).doesNotContainAnyElementsOf(List.of(values(2)));
        assertThat(new Values(1, 0).next(new SplittableRandom(1))).isEmpty();
    }

    private static String[] values(long seed) {
        Values values = new Values(seed, 100);
        // Use the same offsets for every seed, so that only the character pool differs.
        SplittableRandom random = new SplittableRandom(9);
        return Stream.generate(() -> new String(values.next(random), UTF_8))
                .limit(10)
                .toArray(String[]::new);
    }

    private static int shard(String key) {
        return Shards.forKey(key.getBytes(UTF_8), SHARDS);
    }

    private static List<String> texts(Plan.Data data) {
        KeySpace keys = KeySpace.of(data, SHARDS);
        return IntStream.range(0, keys.count())
                .mapToObj(i -> new String(keys.get(i), UTF_8))
                .toList();
    }

    private static Plan.Data data(String prefix, int keyBytes, int keys, Integer... shards) {
        return new Plan.Data(keys, keyBytes, 100, 1, prefix, List.of(shards));
    }
}
