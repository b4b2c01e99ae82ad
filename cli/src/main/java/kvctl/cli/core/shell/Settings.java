package kvctl.cli.core.shell;

import java.util.Locale;
import java.util.Map;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Output;
import kvctl.client.Reads;
import kvctl.protocol.Ack;
import kvctl.text.Durations;
import kvctl.text.UserException;

/**
 * The effective global options of one command. In increasing order of precedence, they come from the built-in defaults,
 * environment variables, the options of the kvctl invocation, and the options on the command's own line.
 *
 * @param cluster the cluster name or {@code host:port}; null if not specified
 * @param timeoutMs the user's timeout for one request or for an entire wait; null if not specified
 * @param reads the read mode; null if not specified
 * @param ack the write acknowledgement mode; null if not specified
 */
public record Settings(String cluster, Access access, Output output, Long timeoutMs, Reads reads, Ack ack) {
    /**
     * The options that determine which credentials are presented to the cluster.
     *
     * @param tokenFile the file that contains the access token; null to look the token up automatically
     * @param tls the certificate directory for nodes that are specified by address; null to look it up automatically
     * @param isDataOnly whether the command only reads and writes keys, in which case the admin token is not used
     */
    public record Access(String tokenFile, String tls, boolean onlyData) {}

    private static final long REQUEST_MS = 2_000;

    /**
     * Returns the default settings, overridden by environment variables such as {@code KVCTL_CLUSTER},
     * {@code KVCTL_OUTPUT} and {@code KVCTL_TIMEOUT}.
     */
    public static Settings of(Map<String, String> env) {
        String output = env.getOrDefault("KVCTL_OUTPUT", "");
        String timeout = env.getOrDefault("KVCTL_TIMEOUT", "");
        String cluster = env.getOrDefault("KVCTL_CLUSTER", "");
        String color = env.getOrDefault("KVCTL_COLOR", "auto");
        String read = env.getOrDefault("KVCTL_READ", "");
        String ack = env.getOrDefault("KVCTL_ACK", "");
        Output shown = new Output(
                output.isEmpty() ? Format.AUTO : formatOf(output),
                !flag(env, "KVCTL_NO_HEADER"),
                false,
                color,
                !flag(env, "KVCTL_NO_PAGER"),
                flag(env, "KVCTL_QUIET"),
                flag(env, "KVCTL_DEBUG"));
        return new Settings(
                cluster.isEmpty() ? null : cluster,
                new Access(null, null, false),
                shown,
                timeout.isEmpty() ? null : Long.valueOf(Durations.parseMs(timeout)),
                read.isEmpty() ? null : Consistency.reads(read),
                ack.isEmpty() ? null : Consistency.ack(ack));
    }

    public Format format() {
        return output.format();
    }

    public boolean quiet() {
        return output.quiet();
    }

    public boolean debug() {
        return output.debug();
    }

    /** Returns the timeout for one request, in milliseconds. */
    public long requestMs() {
        return timeoutOr(REQUEST_MS);
    }

    /** Returns the timeout that the user specified, or {@code defaultMs} if there is none. */
    public long timeoutOr(long ms) {
        return timeoutMs == null ? ms : timeoutMs;
    }

    private static Format formatOf(String word) {
        for (Format format : Format.values()) {
            if (format.word().equals(word.toLowerCase(Locale.ROOT))) {
                return format;
            }
        }
        throw UserException.usage(
                "KVCTL_OUTPUT is '" + word + "', which is not a format.",
                "use auto, table, json, ndjson, csv, tsv or raw");
    }

    private static boolean flag(Map<String, String> env, String name) {
        String value = env.getOrDefault(name, "");
        return !value.isEmpty() && !value.equals("0") && !value.equalsIgnoreCase("false");
    }

    public Settings withFormat(Format format) {
        return withOutput(output.in(format));
    }

    public Settings withOutput(Output shown) {
        return new Settings(cluster, access, shown, timeoutMs, reads, ack);
    }

    public Settings withTimeout(long ms) {
        return new Settings(cluster, access, output, ms, reads, ack);
    }

    /** Returns a copy of these settings for a command that only reads or writes keys, and so needs no admin token. */
    public Settings forData() {
        return new Settings(cluster, new Access(access.tokenFile(), access.tls(), true), output, timeoutMs, reads, ack);
    }

    /**
     * Returns a copy of these settings with a different read mode. Here and in {@link #withAck}, null selects the
     * default of the cluster's topology.
     */
    public Settings withReads(Reads newReads) {
        return new Settings(cluster, access, output, timeoutMs, newReads, ack);
    }

    public Settings withAck(Ack newAck) {
        return new Settings(cluster, access, output, timeoutMs, reads, newAck);
    }

    /** Returns a copy of these settings for a different cluster. */
    public Settings withCluster(String name) {
        return new Settings(name, access, output, timeoutMs, reads, ack);
    }
}
