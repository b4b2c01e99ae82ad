package kvctl.storage.xodus;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.URL;
import java.net.URLClassLoader;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.LongFunction;
import kvctl.TestSet;
import kvctl.sim.SeedRange;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs seeds of the {@link CrashSimulation}. See {@link SeedRange#fromProperties} for how to select other seeds.
 */
class CrashSimulationTest {
    private static final SeedRange SEEDS = SeedRange.fromProperties(System.getProperties(), 300);
    private static final int FULL_SIZE_SEEDS = TestSet.IS_SOAK ? 3 : 1;

    private static final int THREADS = 2;

    /** This many seeds are enough to reach every kind of event. */
    private static final int MIN_SEEDS_FOR_COVERAGE = 300;

    private static URLClassLoader loader;
    private static LongFunction<List<String>> scaledSimulation;

    /** Loads its own copy of the classes of this package, and shares all others with the test. */
    private static final class EngineClassLoader extends URLClassLoader {
        EngineClassLoader() {
            super(
                    new URL[] {locationOf(XodusEngine.class), locationOf(CrashSimulation.class)},
                    CrashSimulation.class.getClassLoader());
        }

        private static URL locationOf(Class<?> type) {
            return type.getProtectionDomain().getCodeSource().getLocation();
        }

        @Override
        protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            if (!name.startsWith(XodusEngine.class.getPackageName() + ".")) {
                return super.loadClass(name, resolve);
            }
            synchronized (getClassLoadingLock(name)) {
                Class<?> loaded = findLoadedClass(name);
                return loaded == null ? findClass(name) : loaded;
            }
        }
    }

    @BeforeAll
    @SuppressWarnings("unchecked")
    static void loadScaledSimulation() throws ReflectiveOperationException {
        loader = new EngineClassLoader();
        scaledSimulation = (LongFunction<List<String>>) loader.loadClass(ScaledCrashSimulation.class.getName())
                .getConstructor()
                .newInstance();
    }

    @AfterAll
    static void closeLoader() throws Exception {
        loader.close();
    }

    @Tag("ci")
    @Test
    void D5_D8_D9_D10_engineMatchesTheModelAfterCrashesAtRandomFileOperations() throws Exception {
        Map<String, Integer> events = new TreeMap<>();
        ExecutorService threads = Executors.newFixedThreadPool(THREADS);
        try {
            List<Future<List<String>>> traces = SEEDS.seeds()
                    .mapToObj(seed -> threads.submit(() -> scaledSimulation.apply(seed)))
                    .toList();
            for (Future<List<String>> trace : traces) {
                trace.get().forEach(line -> events.merge(line.split(" after ")[0], 1, Integer::sum));
            }
        } finally {
            threads.shutdownNow();
        }
        System.out.printf("crash simulator: %d seeds passed with %d starts%n", SEEDS.count(), events.get("recovery"));
        if (SEEDS.count() >= MIN_SEEDS_FOR_COVERAGE) {
            assertThat(events)
                    .containsKeys(
                            "POWER_FAILURE at SYNC during recovery",
                            "POWER_FAILURE at WRITE during flush",
                            "POWER_FAILURE at DELETE during cleaning",
                            "PROCESS_DEATH at WRITE during recovery",
                            "IO_ERROR at SYNC during flush",
                            "lost unsynced writes",
                            "corruption is reported",
                            "the cleaner deleted files",
                            "plain Xodus cleans and reads");
        }
    }

    @Tag("ci")
    @Test
    void engineWithFullSizeFilesMatchesTheModelAfterCrashes() {
        for (long seed = SEEDS.first(); seed < SEEDS.first() + FULL_SIZE_SEEDS; seed++) {
            assertThat(CrashSimulation.run(seed)).isNotEmpty();
        }
    }

    @Test
    @Tag("ci")
    void sameSeedProducesSameTrace() {
        for (long seed = SEEDS.first(); seed < SEEDS.first() + 3; seed++) {
            assertThat(scaledSimulation.apply(seed)).isEqualTo(scaledSimulation.apply(seed));
        }
    }

    @Test
    @Tag("soak")
    void engineMatchesTheModelWithNewSeeds() {
        SeedRange.fromClock(300)
                .seeds()
                .forEach(seed -> assertThat(scaledSimulation.apply(seed)).isNotEmpty());
    }
}
