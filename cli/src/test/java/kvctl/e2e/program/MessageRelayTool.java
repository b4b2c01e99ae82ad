package kvctl.e2e.program;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Measures how fast the program host relays messages between five Python programs, with eight messages in flight. */
final class MessageRelayTool {
    @Test
    void measureThroughputAndLatency(@TempDir Path temp) throws Exception {
        KvctlRunner kvctl = new KvctlRunner(temp);
        try {
            String port = Integer.toString(kvctl.basePort());
            kvctl.run(
                            "cluster",
                            "up",
                            "-d",
                            "--program",
                            ExternalProgramsIT.RING_PROGRAM,
                            "--nodes",
                            "5",
                            "--base-port",
                            port)
                    .assertSuccess();
            long[] results = {};
            for (int seconds : new int[] {2, 5}) { // The first measurement is a warm-up, and its results are discarded.
                kvctl.run("send", "n1", "{\"type\": \"begin\", \"messages\": 8, \"seconds\": " + seconds + "}")
                        .assertSuccess();
                kvctl.run("sleep", seconds + "s")
                        .assertSuccess(); // Throughput and latency are measured during this sleep.
                String output = kvctl.run("send", "n1", "{\"type\": \"tell\"}")
                        .assertSuccess()
                        .out();
                Matcher found =
                        Pattern.compile("\"count\": (\\d+), \"p50_us\": (\\d+)").matcher(output);
                assertThat(found.find()).as(output).isTrue();
                results = new long[] {5 * Long.parseLong(found.group(1)) / seconds, Long.parseLong(found.group(2))};
            }
            System.out.printf("program host: %d messages per second, median latency %d us%n", results[0], results[1]);
        } finally {
            kvctl.cleanUp();
        }
    }
}
