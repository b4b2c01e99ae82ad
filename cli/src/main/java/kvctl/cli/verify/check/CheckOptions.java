package kvctl.cli.verify.check;

import java.nio.file.Path;
import java.util.concurrent.ThreadLocalRandom;
import kvctl.cli.core.options.AckOption;
import kvctl.cli.core.options.ReadOptions;
import kvctl.cli.verify.workload.CheckLoad;
import kvctl.client.Reads;
import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.text.UserException;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The workload and output options shared by {@code check run} and {@code check start}. */
final class CheckOptions {
    private static final int CLIENTS_MAX = 256;
    private static final int KEYS_MAX = 100_000;

    @Option(
            names = "--clients",
            paramLabel = "N",
            defaultValue = "16",
            description = "The number of requests under way at the same time (default 16).")
    private int clients;

    @Option(names = "--keys", paramLabel = "N", description = "The number of keys (default 200; 10 for a program).")
    private Integer keys;

    @Option(
            names = "--ops-per-s",
            paramLabel = "N",
            description = "The highest number of requests per second (default 2000; 200 for a program; 0: no limit).")
    private Integer rate;

    @Option(names = "--seed", paramLabel = "N", description = "Determines the load and the faults (default: random).")
    private Long seed;

    @Option(
            names = "--report",
            paramLabel = "FILE",
            description = "Write a page for the browser: operations, faults, leaders and moves on one time axis.")
    Path report;

    @Option(
            names = "--history",
            paramLabel = "FILE",
            description = "Write the history: one JSON object per operation, or Jepsen's EDN if the name of FILE ends "
                    + "with .edn.")
    Path history;

    @Option(
            names = "--min-ops",
            paramLabel = "N",
            description =
                    "The number of operations needed for a verdict (default 1000; 100 for a program). A quarter of them must be "
                            + "answered reads, and a quarter writes that took effect.")
    Integer minOps;

    @Option(
            names = "--txn",
            description =
                    "Check transactions, counters, locks and keys that end. Every five keys share a {tag} and are judged "
                            + "together.")
    boolean txn;

    @Mixin
    final ReadOptions read = new ReadOptions();

    @Mixin
    final AckOption ack = new AckOption();

    /**
     * Applies defaults to the options that the user omitted. The defaults are lower for an external program, which may
     * be a first attempt in a slow language.
     */
    void aimAt(boolean programs) {
        keys = keys != null ? keys : programs ? 10 : 200;
        rate = rate != null ? rate : programs ? 200 : 2000;
        minOps = minOps != null ? minOps : programs ? 100 : 1000;
    }

    long seed() {
        if (seed == null) {
            seed = (long) ThreadLocalRandom.current().nextInt(1_000_000);
        }
        return seed;
    }

    /** Returns the {@code check start} options that reproduce this workload. */
    String words() {
        return "--clients " + clients + " --keys " + keys + " --ops-per-s " + rate + " --seed " + seed() + read.words()
                + ack.words() + (txn ? " --txn" : "");
    }

    /**
     * Verifies that {@code --txn}, if given, is compatible with the cluster and the other options.
     *
     * @throws UserException a usage error, if transactions cannot be checked with these settings
     */
    void refuseWithTxn(boolean programs, Reads reads, Ack acks) {
        String problem = null;
        if (programs) {
            problem = "kvctl's own nodes, and this cluster runs a program";
        } else if (reads != null && reads.level() == Freshness.Level.STALE) {
            problem = "reads that are not stale";
        } else if (acks == Ack.LEADER) {
            problem = "--ack quorum";
        } else if (history != null && history.toString().endsWith(".edn")) {
            problem = "a history in JSON, such as --history history.jsonl";
        }
        if (txn && problem != null) {
            throw UserException.usage("--txn needs " + problem + ".", null);
        }
    }

    /**
     * Validates the options and converts them to the workload's configuration.
     *
     * @param findings the diagnostics of the external program, or null if the cluster runs kvctl's own nodes
     */
    CheckLoad.Options load(ProgramFindings findings) {
        if (clients < 1 || clients > CLIENTS_MAX) {
            throw UserException.usage("--clients must be from 1 to " + CLIENTS_MAX + ", not " + clients + ".", null);
        }
        if (keys < 1 || keys > KEYS_MAX) {
            throw UserException.usage("--keys must be from 1 to " + KEYS_MAX + ", not " + keys + ".", null);
        }
        if (rate < 0) {
            throw UserException.usage("--ops-per-s must be 0 or more, not " + rate + ".", null);
        }
        long thinkMs = rate == 0 ? 0 : Math.max(1, 1000L * clients / rate);
        if (findings != null) { // Keys stay below 2^31, because some programs parse them as 32-bit integers.
            long firstKey = (1 + Math.floorMod(findings.number(), 20_000L)) * KEYS_MAX;
            return new CheckLoad.Options(clients, keys, seed(), thinkMs, Long.toString(firstKey), true);
        }
        String run = Long.toString(System.currentTimeMillis(), 36);
        return new CheckLoad.Options(clients, keys, seed(), thinkMs, "check:" + run + ":");
    }
}
