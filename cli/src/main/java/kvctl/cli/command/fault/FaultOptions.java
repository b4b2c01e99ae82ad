package kvctl.cli.command.fault;

import java.util.concurrent.ThreadLocalRandom;
import kvctl.text.Durations;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options shared by all fault injection commands: {@code --for}, {@code --seed} and {@code --follow}. */
final class FaultOptions {
    private static final int RANDOM_SEED_BOUND = 1_000_000;

    @Option(names = "--for", paramLabel = "TIME", description = "Heal the fault after this time (default: never).")
    private @Nullable String durationArg;

    @Option(names = "--seed", paramLabel = "N", description = "Determines all random choices (default: random).")
    private @Nullable Long seed;

    @Option(
            names = "--follow",
            description = "If leaders or followers are named: keep running and move the fault whenever the role moves,"
                    + " until --for elapses or you press Ctrl-C; then heal it.")
    private boolean follow;

    long durationMs() {
        long ms = durationArg == null ? 0 : Durations.parseMs(durationArg);
        if (durationArg != null && ms == 0) {
            throw UserException.usage("--for must be longer than 0.", null);
        }
        return ms;
    }

    long seed() {
        if (seed == null) {
            seed = (long) ThreadLocalRandom.current().nextInt(RANDOM_SEED_BOUND);
        }
        return seed;
    }

    boolean shouldMoveFaultOnRoleChange() {
        return follow;
    }

    /** Formats the seed and the duration as options to append to a command, so that the fault can be reproduced. */
    String toCommandLineSuffix() {
        return " --seed " + seed() + (durationArg == null ? "" : " --for " + durationArg);
    }
}
