package kvctl;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Fails a test class that costs more than it may, so that the suite does not grow slow unseen. A module's tests take part once
 * {@code junit.jupiter.extensions.autodetection.enabled} is true there.
 *
 * <p>What counts is processor time, of this process and of those that it started and that have ended: a busy machine does not
 * change it much, as it changes the time on the clock, and what a class only waits for is filled by the classes beside it.
 */
public final class ClassBudget implements BeforeAllCallback, AfterAllCallback {
    /** On the machine that the figures are from. */
    private static final int USUAL_S = 30;

    /** How much slower another machine may be, or this one where many share its caches: twice was measured with four at once. */
    private static final int SLOWER = 4;

    private static final Path SELF = Path.of("/proc/self/stat");

    /** The first of user, system, and both of the children. */
    private static final int TIMES_AT = 11;

    private static final int TICKS_PER_S = 100;

    /** For the few classes that may cost more. */
    @Retention(RetentionPolicy.RUNTIME)
    @Target(ElementType.TYPE)
    public @interface Costs {
        /** In seconds of a processor, on the machine that the figures are from. */
        int seconds();

        String because();
    }

    private double before;
    private long beforeNs;

    @Override
    public void beforeAll(ExtensionContext context) throws IOException {
        if (isClass(context)) {
            before = seconds();
            beforeNs = System.nanoTime();
        }
    }

    @Override
    public void afterAll(ExtensionContext context) throws IOException {
        if (isClass(context)) {
            Class<?> test = context.getRequiredTestClass();
            double spent = seconds() - before;
            System.out.printf(
                    "%s: %.0f s of a processor in %.0f s%n",
                    test.getSimpleName(), spent, (System.nanoTime() - beforeNs) / 1e9);
            if (Rounds.FULL) {
                return; // The budgets are those of the usual rounds.
            }
            Costs costs = test.getAnnotation(Costs.class);
            int budget = costs == null ? USUAL_S : costs.seconds();
            assertThat(spent)
                    .as(
                            "seconds of a processor for %s, which may have %d here and %d elsewhere",
                            test, budget, budget * SLOWER)
                    .isLessThanOrEqualTo(budget * SLOWER);
        }
    }

    /** And not one within another, whose time is counted there. */
    private static boolean isClass(ExtensionContext context) {
        return context.getRequiredTestClass().getEnclosingClass() == null;
    }

    /** Zero where there is no such file. */
    private static double seconds() throws IOException {
        if (!Files.exists(SELF)) {
            return 0;
        }
        String all = Files.readString(SELF);
        String[] fields = all.substring(all.lastIndexOf(')') + 2).split(" "); // The name before it may hold anything.
        long ticks = 0;
        for (int i = 0; i < 4; i++) {
            ticks += Long.parseLong(fields[TIMES_AT + i]);
        }
        return (double) ticks / TICKS_PER_S;
    }
}
