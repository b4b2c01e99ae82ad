package kvctl.node.external;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import kvctl.node.external.LoggedMessage.Fate;
import kvctl.node.external.ProgramDiagnostic.Kind;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that the program host's message log and diagnostics file stay bounded but retain the entries that users need.
 */
final class StageFilesTest {
    @TempDir
    Path folder;

    @Test
    void theLogKeepsAtLeastABlockOfMessages() throws Exception {
        MessageLog log = new MessageLog(folder);
        MaelstromMessage packet = new MaelstromMessage("n1", "n2", "t", "{}");
        int all = 2 * MessageLog.BLOCK + 10;
        for (int i = 0; i < all; i++) {
            log.add(log.nextNumber(), 1, "n1", packet, Fate.ARRIVED);
        }
        log.flush();
        LongSummaryStatistics numbers =
                logged().stream().mapToLong(LoggedMessage::number).summaryStatistics();
        assertThat(numbers.getMax()).isEqualTo(all);
        assertThat(numbers.getCount()).isEqualTo(MessageLog.BLOCK + 11);
        assertThat(new MessageLog(folder).nextNumber()).as("of the next stage").isGreaterThan(all);
    }

    @Test
    void noTextOfAProgramBreaksALine() throws Exception {
        MessageLog log = new MessageLog(folder);
        log.add(
                1,
                1,
                "n1",
                new MaelstromMessage("n1", "n\t2", "a\nb", "{\t" + "😀".repeat(1000) + "\r}"),
                Fate.UNHEARD);
        log.flush();
        assertThat(logged()).singleElement().satisfies(message -> {
            assertThat(List.of(message.to(), message.type())).containsExactly("n 2", "a b");
            assertThat(message.body()).endsWith("😀...");
        });
    }

    private List<LoggedMessage> logged() throws Exception {
        List<LoggedMessage> all = new ArrayList<>();
        for (Path file : MessageLog.files(folder)) {
            Files.readAllLines(file).forEach(line -> all.add(LoggedMessage.parse(line)));
        }
        return all;
    }

    @Test
    void theFirstBreakOutlastsAllLaterRemarks() throws Exception {
        DiagnosticLog remarks = new DiagnosticLog(folder);
        assertThat(remarks.add(new ProgramDiagnostic(0, "n1", Kind.OUTPUT, "a\tb\n\u001b[2J")))
                .isTrue();
        assertThat(remarks.add(new ProgramDiagnostic(1, "n1", Kind.OUTPUT, "again")))
                .isFalse();
        assertThat(ProgramDiagnostic.read(folder))
                .singleElement()
                .extracting(ProgramDiagnostic::text)
                .asString()
                .doesNotContain("\u001b");
        for (int i = 1; i <= 300; i++) {
            remarks.add(new ProgramDiagnostic(i * 10_000L, "n1", Kind.RAFT, "break " + i));
        }
        List<String> texts = ProgramDiagnostic.read(folder).stream()
                .map(ProgramDiagnostic::text)
                .toList();
        assertThat(texts).hasSize(100).startsWith("break 1").endsWith("break 300");
    }
}
