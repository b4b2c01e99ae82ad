package kvctl.cli.verify.bench;

import java.util.Locale;
import kvctl.text.UserException;

/**
 * What is sent, and to which keys. What is neither a read, a scan nor a read-modify-write is a put.
 *
 * @param ycsb letter of the core workload of YCSB that it is; null: none of them
 * @param reads how many of 100 requests are gets, by chance; {@code scans} and {@code rmws} likewise
 * @param inserts puts bring new keys, instead of writing those that are there
 * @param choice which of the keys that are there are asked for
 */
record Workload(String ycsb, int reads, int scans, int rmws, boolean inserts, Choice choice) {
    /** Kinds of requests; the words are those of the results. */
    enum Op {
        READ,
        WRITE,
        SCAN,
        /** A get, and a put when it is answered: one request that takes as long as both. */
        RMW;

        String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** Which keys are popular. */
    enum Choice {
        /** None. */
        UNIFORM,
        /** A few, anywhere among the others. */
        ZIPF,
        /** The newest. */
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

    /** Reads and writes in percent: {@code 95/5}. */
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

    /** A core workload of YCSB by its letter; {@code workloada}, as its files are called, is A. */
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

    /** @param dice 0 to 99 */
    Op next(int dice) {
        if (dice < reads) {
            return Op.READ;
        } else if (dice < reads + scans) {
            return Op.SCAN;
        }
        return dice < reads + scans + rmws ? Op.RMW : Op.WRITE;
    }
}
