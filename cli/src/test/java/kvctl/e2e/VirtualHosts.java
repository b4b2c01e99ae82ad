package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Assumptions;

/**
 * A virtual network of hosts named {@code db1}, {@code db2} and so on. Each host is a Linux network namespace with its
 * own IP address, and one additional namespace holds the switch that connects them. The hosts cannot reach any other
 * network. A namespace disappears when its processes have exited, which they eventually do even without cleanup.
 */
public final class VirtualHosts {
    private static final int NAMESPACE_LIFETIME_S = 1800;

    private final Path hostsFile;
    private final List<String> addresses = new ArrayList<>();
    private final List<Map.Entry<String, Integer>> additionalNames = new ArrayList<>();

    /** One process per namespace, which keeps that namespace alive. The first one belongs to the switch. */
    private final List<Process> namespaceHolders = new ArrayList<>();

    public VirtualHosts(Path directory, int count) throws IOException, InterruptedException {
        hostsFile = Files.createDirectories(directory).resolve("hosts");
        for (int host = 0; host <= count; host++) {
            addresses.add("10.77.0." + (host == 0 ? 254 : host));
        }
        writeHostsFile();
        for (int host = 0; host <= count; host++) {
            namespaceHolders.add(startNamespaceHolder());
        }
        runOnHost(
                0,
                "ip link add br0 type bridge && ip addr add " + addresses.get(0) + "/24 dev br0 && ip link set br0 up");
        for (int host = 1; host <= count; host++) {
            runOnHost(
                    0,
                    "ip link add db%1$d type veth peer name eth0 netns %2$d && ip link set db%1$d master br0 up"
                            .formatted(host, namespaceHolders.get(host).pid()));
            runOnHost(host, "ip addr add " + addresses.get(host) + "/24 dev eth0 && ip link set eth0 up");
        }
    }

    /** Skips the calling test if this machine cannot create network namespaces. */
    public static void assumeAvailable() throws InterruptedException {
        String reason = unavailableReason();
        Assumptions.assumeTrue(
                reason == null, "network namespaces need root and iproute2, and are not available: " + reason);
    }

    /** Returns the reason why this machine cannot create network namespaces, or null if it can. */
    public static String unavailableReason() throws InterruptedException {
        try {
            Process probe = startShellScript("unshare --net --mount ip link set lo up");
            String output = new String(probe.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
            return probe.waitFor() == 0 ? null : output;
        } catch (IOException e) {
            return e.getMessage();
        }
    }

    private static Process startShellScript(String script) throws IOException {
        ProcessBuilder builder = new ProcessBuilder("sh", "-c", script).redirectErrorStream(true);
        builder.environment().merge("PATH", "/usr/sbin:/sbin", (path, extra) -> path + ":" + extra);
        return builder.start();
    }

    private Process startNamespaceHolder() throws IOException {
        Process holder = startShellScript("""
                exec unshare --net --mount sh -c '
                  mount --bind "%s" /etc/hosts && ip link set lo up && echo ready && exec sleep %d'
                """.formatted(hostsFile, NAMESPACE_LIFETIME_S));
        String output = holder.inputReader(StandardCharsets.UTF_8).readLine();
        assertThat(output).isEqualTo("ready");
        return holder;
    }

    private void runOnHost(int host, String script) throws IOException, InterruptedException {
        Process process = startShellScript(
                "exec nsenter --target " + namespaceHolders.get(host).pid() + " --net sh -c '" + script + "'");
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as("%s: %s", script, output).isZero();
    }

    /** Rewrites the hosts file in place, because every host has this same file bind-mounted as {@code /etc/hosts}. */
    private void writeHostsFile() throws IOException {
        StringBuilder text = new StringBuilder("127.0.0.1 localhost\n");
        for (int host = 1; host < addresses.size(); host++) {
            text.append(addresses.get(host)).append(" db").append(host).append('\n');
        }
        for (Map.Entry<String, Integer> name : additionalNames) {
            text.append(addresses.get(name.getValue()))
                    .append(' ')
                    .append(name.getKey())
                    .append('\n');
        }
        Files.writeString(hostsFile, text);
    }

    /** Gives the host another name. A name that is given to several hosts resolves to all of their addresses. */
    public void addName(int host, String name) throws IOException {
        additionalNames.add(Map.entry(name, host));
        writeHostsFile();
    }

    /**
     * Returns the prefix that runs a command on the given host. Host 0 is the namespace of the switch, from which all
     * hosts are reachable.
     */
    public List<String> commandPrefix(int host) {
        return List.of(
                "nsenter", "--target", Long.toString(namespaceHolders.get(host).pid()), "--net", "--mount");
    }

    /** Takes the host's link down, so that packets are silently dropped in both directions. */
    public void disconnect(int host) throws IOException, InterruptedException {
        runOnHost(0, "ip link set db" + host + " down");
    }

    public void reconnect(int host) throws IOException, InterruptedException {
        runOnHost(0, "ip link set db" + host + " up");
    }

    /** Gives the host a new IP address. Its name stays the same and resolves to the new address. */
    public void changeAddress(int host) throws IOException, InterruptedException {
        addresses.set(host, "10.77.0." + (100 + host));
        runOnHost(host, "ip addr flush dev eth0 && ip addr add " + addresses.get(host) + "/24 dev eth0");
        writeHostsFile();
    }

    public void close() throws InterruptedException {
        for (Process holder : namespaceHolders) {
            holder.destroyForcibly().waitFor(10, TimeUnit.SECONDS);
        }
    }
}
