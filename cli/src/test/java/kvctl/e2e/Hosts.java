package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Hosts {@code db1}, {@code db2} and so on, each a network namespace with an address of its own, and a switch between them in one
 * more. They reach nothing else, and nothing of them is left when their processes are gone, which end by themselves.
 */
final class Hosts {
    private static final int LIFE_S = 1800;

    private final Path names;
    private final List<String> addresses = new ArrayList<>();

    /** One process in each namespace, which keeps it; the first is the switch's. */
    private final List<Process> keepers = new ArrayList<>();

    Hosts(Path folder, int count) throws IOException, InterruptedException {
        names = Files.createDirectories(folder).resolve("hosts");
        for (int host = 0; host <= count; host++) {
            addresses.add("10.77.0." + (host == 0 ? 254 : host));
        }
        tellNames();
        for (int host = 0; host <= count; host++) {
            keepers.add(keeper());
        }
        in(0, "ip link add br0 type bridge && ip addr add " + addresses.get(0) + "/24 dev br0 && ip link set br0 up");
        for (int host = 1; host <= count; host++) {
            in(
                    0,
                    "ip link add db%1$d type veth peer name eth0 netns %2$d && ip link set db%1$d master br0 up"
                            .formatted(host, keepers.get(host).pid()));
            in(host, "ip addr add " + addresses.get(host) + "/24 dev eth0 && ip link set eth0 up");
        }
    }

    /** What keeps this machine from having such hosts; null: nothing. */
    static String missing() throws InterruptedException {
        try {
            Process tried = shell("unshare --net --mount ip link set lo up");
            String said = new String(tried.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
            return tried.waitFor() == 0 ? null : said;
        } catch (IOException e) {
            return e.getMessage();
        }
    }

    private static Process shell(String script) throws IOException {
        ProcessBuilder builder = new ProcessBuilder("sh", "-c", script).redirectErrorStream(true);
        builder.environment().merge("PATH", "/usr/sbin:/sbin", (path, more) -> path + ":" + more);
        return builder.start();
    }

    private Process keeper() throws IOException {
        Process keeper = shell("""
                exec unshare --net --mount sh -c '
                  mount --bind "%s" /etc/hosts && ip link set lo up && echo ready && exec sleep %d'
                """.formatted(names, LIFE_S));
        String said = keeper.inputReader(StandardCharsets.UTF_8).readLine();
        assertThat(said).isEqualTo("ready");
        return keeper;
    }

    private void in(int host, String script) throws IOException, InterruptedException {
        Process process = shell("exec nsenter --target " + keepers.get(host).pid() + " --net sh -c '" + script + "'");
        String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as("%s: %s", script, said).isZero();
    }

    /** In place: each host has this very file as its own. */
    private void tellNames() throws IOException {
        StringBuilder text = new StringBuilder("127.0.0.1 localhost\n");
        for (int host = 1; host < addresses.size(); host++) {
            text.append(addresses.get(host)).append(" db").append(host).append('\n');
        }
        Files.writeString(names, text);
    }

    /** Words to stand before a command that is to run on that host; 0: beside the switch, where all can be reached. */
    List<String> on(int host) {
        return List.of("nsenter", "--target", Long.toString(keepers.get(host).pid()), "--net", "--mount");
    }

    /** The host's link goes down: nothing gets in or out, and nobody is told. */
    void unplug(int host) throws IOException, InterruptedException {
        in(0, "ip link set db" + host + " down");
    }

    void plug(int host) throws IOException, InterruptedException {
        in(0, "ip link set db" + host + " up");
    }

    /** The host is found under its name, and nowhere else than before, only at another address. */
    void move(int host) throws IOException, InterruptedException {
        addresses.set(host, "10.77.0." + (100 + host));
        in(host, "ip addr flush dev eth0 && ip addr add " + addresses.get(host) + "/24 dev eth0");
        tellNames();
    }

    public void close() throws InterruptedException {
        for (Process keeper : keepers) {
            keeper.destroyForcibly().waitFor(10, TimeUnit.SECONDS);
        }
    }
}
