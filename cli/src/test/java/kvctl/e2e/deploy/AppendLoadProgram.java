package kvctl.e2e.deploy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Scanner;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.e2e.SequenceAppender;

/**
 * Runs a {@link SequenceAppender} in a process of its own, such as one in another network namespace. For each line of
 * input, it prints the number of acknowledged appends. At the end of the input it verifies the key, prints the final
 * number, and exits. A failed request ends it with an exception.
 *
 * <p>The arguments are the endpoints, the directory with the certificates and tokens, and the key.
 */
final class AppendLoadProgram {
    private static final long PAUSE_MS = 50;

    private AppendLoadProgram() {}

    public static void main(String[] args) throws IOException {
        Path certs = Path.of(args[1]);
        String token = Files.readAllLines(certs.resolve("data.token")).get(0);
        try (KvClient client = KvClient.builder()
                .endpoints(args[0].split(","))
                .credentials(new Credentials(token, certs))
                .requestTimeout(Duration.ofSeconds(60))
                .build()) {
            SequenceAppender appender = SequenceAppender.start(client, args[2], PAUSE_MS);
            Scanner input = new Scanner(System.in, "UTF-8");
            while (input.hasNextLine() && !appender.hasFailed()) {
                input.nextLine();
                System.out.println(appender.acknowledgedCount());
            }
            appender.stopAndVerify();
            System.out.println(appender.acknowledgedCount());
        }
    }
}
