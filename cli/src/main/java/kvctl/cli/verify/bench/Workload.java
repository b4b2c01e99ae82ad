package kvctl.cli.verify.bench;

import java.util.Locale;
import kvctl.text.UserException;

/**
 * The request mix and key distribution of a benchmark. Any request that is not a read, a scan or a read-modify-write is
 * a put.
 *
 * @param ycsb the letter of the YCSB core workload, or null for a custom mix
 * @param readPercent the percentage of requests that are gets
 * @param scanPercent the percentage of requests that are scans
 * @param rmwPercent the percentage of requests that are read-modify-writes
 * @param inserts whether puts insert new keys instead of overwriting existing ones
 * @param distribution how requests are distributed over the existing keys
 */
record Workload(String ycsb, int reads, int scans, int rmws, boolean inserts, Choice choice) {
    /** The types of benchmark request. Their lower-case names appear in the results. */
    enum Op {
        READ,
        WRITE,
        SCAN,
        /** Read-modify-write: a get followed by a put, measured as a single request. */
        RMW;

        String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** The distribution that determines which keys are requested most often. */
    enum Choice {
        /** All keys are equally likely. */
        UNIFORM,
        /** A few keys, scattered across the key space, receive most requests. */
        ZIPF,
        /** The most recently inserted keys receive most requests. */
        LATEST;

        String word() {
            return name().toLowerCase(Locale.ROOT);
        }

        static Choice of(String word) {
            return switch (word.toLowerCase(Locale.ROOT)) {
                case "uniform" -> UNIFORM;
                case "zipf", "zipfian" -> ZIPF;
                case "latest" -> LATEST;
                default ->
                    throw UserException.usage(
                            "'" + word + "' is not valid for --dist: use zipf, latest or uniform.", "kvctl help bench");
            };
        }
    }

    /** Parses a workload from its percentages of reads and writes, such as {@code 95/5}. */
    static Workload mix(String mix) {
        int slash = mix.indexOf('/');
        int reads = slash < 0 ? -1 : Plan.number(mix.substring(0, slash));
        int writes = slash < 0 ? -1 : Plan.number(mix.substring(slash + 1));
        if (reads < 0 || writes < 0 || reads + writes != 100) {
            throw UserException.usage(
                    "'" + mix + "' is not valid for --mix: give the percentages of reads and writes, 100 in total.",
                    "for example --mix 95/5");
        }
        return new Workload(null, reads, 0, 0, false, Choice.UNIFORM);
    }

    /**
     * Returns the YCSB core workload with the given letter. The names of YCSB's workload files, such as
     * {@code workloada}, are also accepted.
     */
    static Workload ycsb(String name) {
        String letter = name.toUpperCase(Locale.ROOT).replaceFirst("^WORKLOAD", "");
        return switch (letter) {
            case "A" -> new Workload(letter, 50, 0, 0, false, Choice.ZIPF);
            case "B" -> new Workload(letter, 95, 0, 0, false, Choice.ZIPF);
            case "C" -> new Workload(letter, 100, 0, 0, false, Choice.ZIPF);
            case "D" -> new Workload(letter, 95, 0, 0, true, Choice.LATEST);
            case "E" -> new Workload(letter, 0, 95, 0, true, Choice.ZIPF);
            case "F" -> new Workload(letter, 50, 0, 50, false, Choice.ZIPF);
            default ->
                throw UserException.usage(
                        "'" + name + "' is not valid for --ycsb: use A, B, C, D, E or F.", "kvctl help bench");
        };
    }

    Workload with(Choice other) {
        return new Workload(ycsb, reads, scans, rmws, inserts, other);
    }

    Workload inserting() {
        return new Workload(ycsb, reads, scans, rmws, true, choice);
    }

    /**
     * Maps a random number to an operation type according to the request mix.
     *
     * @param roll a uniformly distributed number from 0 to 99
     */
    Op next(int dice) {
        if (dice < reads) {
            return Op.READ;
        } else if (dice < reads + scans) {
            return Op.SCAN;
        }
        return dice < reads + scans + rmws ? Op.RMW : Op.WRITE;
    }
}
