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
 * The global options as they hold for one command: built-in defaults, under environment variables, under the options of
 * the invocation, under the options of the line.
 *
 * @param cluster name of the cluster or {@code host:port}; null if none was named
 * @param timeoutMs most time that the user gives one request, or the whole of a wait; null: nothing was said
 * @param reads how to read; null: nothing was said
 * @param ack when writes are acknowledged; null: nothing was said
 */
public record Settings(String cluster, Access access, Output output, Long timeoutMs, Reads reads, Ack ack) {
    /**
     * What opens the cluster.
     *
     * @param tokenFile holds the token that clusters are shown; null: it is looked for
     * @param tls folder of the certificates for nodes that were named by address; null: it is looked for
     * @param onlyData nothing but keys is read and written: the administrator's token stays where it is
     */
    public record Access(String tokenFile, String tls, boolean onlyData) {}

    private static final long REQUEST_MS = 2_000;

    /** Defaults and the environment: {@code KVCTL_CLUSTER, KVCTL_OUTPUT, KVCTL_TIMEOUT, ...}. */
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

    /** Most time for one request. */
    public long requestMs() {
        return timeoutOr(REQUEST_MS);
    }

    /** What the user said, or this. */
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

    /** The same for a command that reads or writes one key. */
    public Settings forData() {
        return new Settings(cluster, new Access(access.tokenFile(), access.tls(), true), output, timeoutMs, reads, ack);
    }

    /** Null: as the cluster's topology says. The same for the next one. */
    public Settings withReads(Reads newReads) {
        return new Settings(cluster, access, output, timeoutMs, newReads, ack);
    }

    public Settings withAck(Ack newAck) {
        return new Settings(cluster, access, output, timeoutMs, reads, newAck);
    }

    /** The same for another cluster. */
    public Settings withCluster(String name) {
        return new Settings(name, access, output, timeoutMs, reads, ack);
    }
}
