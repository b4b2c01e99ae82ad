package kvctl.cli.core.monitor;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import kvctl.cluster.local.ProgramHostDir;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests reading a message log from any position, in both directions, and while it grows. */
class MessageFilesTest {
    @TempDir
    Path folder;

    private final List<Long> seen = new ArrayList<>();

    /**
     * Returns a log line whose timestamp is ten times its number. The lines vary in length, so that chunk boundaries
     * fall at different offsets within them.
     */
    private static String line(long number) {
        return line(number, "n1", "beat", "arrived");
    }

    private static String line(long number, String from, String type, String fate) {
        return "%d\t0\t%d\t%s\tn2\t%s\t%s\t{\"x\":\"%s\"}\n"
                .formatted(number, number * 10, from, type, fate, "ü".repeat((int) (number % 97)));
    }

    private void add(int block, String text) throws IOException {
        Files.writeString(folder.resolve("messages-" + block + ".tsv"), text, CREATE, APPEND);
    }

    private void add(int block, long first, long last) throws IOException {
        add(
                block,
                LongStream.rangeClosed(first, last)
                        .mapToObj(MessageFilesTest::line)
                        .collect(Collectors.joining()));
    }

    @Test
    void bothDirectionsGiveEachMessageOnceAcrossChunksFilesAndDamage() throws IOException {
        add(9, 1, 2000);
        add(9, "\0".repeat(200_000) + "\n");
        add(9, 2001, 3000);
        add(9, "3001\t0\t30010\tn1\tn2\tbeat\tarrived\t{\"the stage was killed he");
        add(10, 3001, 5000);
        MessageFiles files = new MessageFiles(folder);

        assertThat(files.forward(0, message -> seen.add(message.number()))).isEqualTo(files.end());
        assertThat(seen).isEqualTo(LongStream.rangeClosed(1, 5000).boxed().toList());
        seen.clear();
        files.backward(MessageFiles.END, message -> seen.add(5001 - message.number()));
        assertThat(seen).isEqualTo(LongStream.rangeClosed(1, 5000).boxed().toList());
    }

    @Test
    void aTimeIsFoundInEitherFile() throws IOException {
        add(0, 1, 3000);
        add(1, 3001, 6000);
        MessageFiles files = new MessageFiles(folder);
        for (long number : List.of(2L, 1234L, 3000L, 3001L, 3002L, 6000L)) {
            seen.clear();
            files.backward(files.at(number * 10), message -> !seen.add(message.number()));
            files.forward(files.at(number * 10 - 9), message -> !seen.add(message.number()));
            assertThat(seen).containsExactly(number - 1, number);
        }
        assertThat(files.at(0)).isZero();
        assertThat(files.at(60_001)).isEqualTo(files.end());
    }

    @Test
    void anUnfinishedLineIsReadWhenItIsWholeAndADeletedFileIsPassed() throws IOException {
        MessageFiles files = new MessageFiles(folder);
        assertThat(files.last()).isNull();
        add(0, line(1) + line(2).substring(0, 30));
        long place = files.forward(0, message -> seen.add(message.number()));
        assertThat(seen).containsExactly(1L);
        add(0, line(2).substring(30));
        place = files.forward(place, message -> seen.add(message.number()));
        add(2, line(3));
        Files.delete(folder.resolve("messages-0.tsv"));
        files.forward(place, message -> seen.add(message.number()));
        assertThat(seen).containsExactly(1L, 2L, 3L);
    }

    @Test
    void thePageGetsOneOfThousandsThatAreAlikeAndEachThatIsRare() throws IOException {
        add(0, line(1, "n1", "earlier", "arrived"));
        TrafficWatch watch = new TrafficWatch(new ProgramHostDir(folder));
        add(0, 2, 5001);
        add(
                0,
                line(5002, "c7", "read", "arrived")
                        + line(5003, "n1", "vote", "held")
                        + line(5003, "n1", "vote", "cut"));

        Traffic traffic = watch.next(List.of("n1", "n2"), 0);
        assertThat(traffic.sent())
                .containsExactly(
                        new Traffic.Sent("n1", "n2", "beat", false),
                        new Traffic.Sent("clients", "n2", "read", false),
                        new Traffic.Sent("n1", "n2", "vote", true));
        assertThat(traffic.perSecond()).isEqualTo(Map.of("beat", 5000, "read", 1, "vote", 1));
        assertThat(watch.next(List.of("n1", "n2"), 1000)).isEqualTo(new Traffic(List.of(), Map.of(), List.of()));
    }
}
