package kvctl.node.sim;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import java.util.stream.Stream;
import kvctl.TestSet;
import kvctl.sim.SeedRange;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.ArgumentsProvider;
import org.junit.jupiter.params.provider.ArgumentsSource;
import org.junit.jupiter.params.support.ParameterDeclarations;

/**
 * Runs a test once for each default seed, or for the seeds that {@link SeedRange#fromProperties} reads from system
 * properties.
 */
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@ParameterizedTest(name = "seed {0}")
@ArgumentsSource(ForEachClusterSeed.SeedProvider.class)
@interface ForEachClusterSeed {
    /** Supplies the selected seeds as test arguments. */
    final class SeedProvider implements ArgumentsProvider {
        @Override
        public Stream<Arguments> provideArguments(ParameterDeclarations parameters, ExtensionContext test) {
            return SeedRange.fromProperties(System.getProperties(), TestSet.SCENARIO_SEEDS)
                    .seeds()
                    .mapToObj(Arguments::of);
        }
    }
}
