package kvctl.cli.verify.bench;

import java.nio.charset.StandardCharsets;
import java.util.List;
import kvctl.protocol.Limits;
import kvctl.text.UserException;

/**
 * What a load does.
 *
 * @param clients most requests under way at a time
 * @param connections clients of the protocol ({@link kvctl.client.KvClient}) that these share
 * @param rate requests that are due in each second; 0: each client sends its next one when the last is answered
 * @param requests how many are sent in all; 0: as many as the time allows
 * @param durationMs how long requests are sent; 0: until all are
 * @param warmupMs load before the measurement
 * @param fill every key is put once, in order; nothing else
 * @param workload what is sent otherwise
 */
record Plan(
        int clients,
        int connections,
        long rate,
        long requests,
        long durationMs,
        long warmupMs,
        boolean fill,
        Workload workload,
        Data data) {
    static final int CLIENTS_MAX = 16_384;
    static final int CONNECTIONS_MAX = 64;
    static final int KEYS_MAX = 1_000_000;
    static final int RATE_MAX = 1_000_000;

    /** More would only wait inside of the connection. */
    static final int CLIENTS_PER_CONNECTION_MAX = Limits.SESSION_WINDOW;

    /** @throws UserException (usage) if a value is out of its bounds or two do not fit together */
    Plan {
        within("--clients", clients, 1, CLIENTS_MAX);
        within("--connections", connections, 1, CONNECTIONS_MAX);
        if (clients > (long) connections * CLIENTS_PER_CONNECTION_MAX) {
            throw UserException.usage(
                    "--clients " + clients + " is too many for --connections " + connections + ": one connection "
                            + "carries "
                            + CLIENTS_PER_CONNECTION_MAX + ".",
                    null);
        }
        if (requests == 0 && durationMs == 0) {
            throw UserException.usage("--duration must be longer than 0.", null);
        }
    }

    /**
     * Keys and values.
     *
     * @param keys how many there are before anything is put; {@link #RANDOM}
     * @param keyBytes length of a key, with its prefix
     * @param valueBytes length of a value
     * @param seed of keys, values and the order of requests
     * @param prefix of all keys
     * @param shards only keys of these; empty: of all
     */
    record Data(int keys, int keyBytes, int valueBytes, long seed, String prefix, List<Integer> shards) {
        /** Each put brings a new key with digits by chance, and reads ask for one of those. */
        static final int RANDOM = 0;

        /** @throws UserException (usage) as above */
        Data {
            if (keys != RANDOM) {
                within("--keys", keys, 1, KEYS_MAX);
            }
            within("--key-size", keyBytes, 1, Limits.KEY_MAX_BYTES);
            within("--value-size", valueBytes, 0, Limits.VALUE_MAX_BYTES);
            shards = List.copyOf(shards);
            if (prefix.getBytes(StandardCharsets.UTF_8).length >= keyBytes) {
                throw UserException.usage(
                        "--key-size " + keyBytes + " leaves no room after --prefix '" + prefix + "'.", null);
            }
        }

        byte[] prefixBytes() {
            return prefix.getBytes(StandardCharsets.UTF_8);
        }
    }

    /** Requests are sent when they are due, not when others are answered. */
    boolean isOpen() {
        return rate > 0;
    }

    /** How many requests that are. */
    long due() {
        return requests > 0 ? requests : Math.max(1, rate * durationMs / 1_000);
    }

    /** Puts all keys once, as fast as it goes. */
    Plan filling() {
        return new Plan(clients, connections, 0, data.keys(), 0, 0, true, workload, data);
    }

    /** The load before the measurement. */
    Plan warmingUp() {
        return new Plan(clients, connections, rate, 0, warmupMs, 0, false, workload, data);
    }

    static void within(String option, long value, long least, long most) {
        if (value < least || value > most) {
            throw UserException.usage(option + " must be from " + least + " to " + most + ", not " + value + ".", null);
        }
    }

    /** The shards of {@code 1,2,5}. */
    static List<Integer> shards(String text) {
        List<Integer> shards = new java.util.ArrayList<>();
        for (String each : text.split(",", -1)) {
            int shard = number(each.strip());
            if (shard < 0) {
                throw UserException.usage(
                        "'" + text + "' is not valid for --shards: give numbers, separated by commas.",
                        "for example --shards 1,2,5");
            }
            if (!shards.contains(shard)) {
                shards.add(shard);
            }
        }
        return shards;
    }

    /** At most four digits; -1 if it is something else. */
    static int number(String text) {
        return text.matches("[0-9]{1,4}") ? Integer.parseInt(text) : -1;
    }
}
