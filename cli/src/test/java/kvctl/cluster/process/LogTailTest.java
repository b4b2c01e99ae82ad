package kvctl.cluster.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests reading the end of a log file and following it across appends and rotation. */
class LogTailTest {
    @TempDir
    Path temp;

    @Test
    void readsLastLinesOfLongFile() throws IOException {
        Path file = temp.resolve("log");
        Files.write(
                file,
                IntStream.rangeClosed(1, 20_000).mapToObj(i -> "line " + i).toList());
        assertThat(new LogTail(file).readLastLines(3)).containsExactly("line 19998", "line 19999", "line 20000");
        assertThat(new LogTail(file).readLastLines(0)).isEmpty();
        assertThat(new LogTail(file).readLastLines(15_000)).hasSize(15_000).startsWith("line 5001");
    }

    @Test
    void shortOrMissingFileReturnsAvailableLines() throws IOException {
        Path file = temp.resolve("log");
        assertThat(new LogTail(file).readLastLines(5)).isEmpty();
        Files.writeString(file, "one\ntwo\n");
        assertThat(new LogTail(file).readLastLines(5)).containsExactly("one", "two");
        assertThat(new LogTail(file).readLastLines(1)).containsExactly("two");
    }

    @Test
    void appendedTextIsReturnedInCompleteLines() throws IOException {
        Path file = temp.resolve("log");
        Files.writeString(file, "old\n");
        LogTail tail = new LogTail(file);
        tail.readLastLines(1);
        Files.writeString(file, "new\nha", StandardOpenOption.APPEND);
        assertThat(tail.readNewLines()).containsExactly("new");
        Files.writeString(file, "lf\n", StandardOpenOption.APPEND);
        assertThat(tail.readNewLines()).containsExactly("half");
        assertThat(tail.readNewLines()).isEmpty();
    }

    @Test
    void rotatedFileIsReadFromStart() throws IOException {
        Path file = temp.resolve("log");
        Files.writeString(file, "a\nb\nc\n");
        LogTail tail = new LogTail(file);
        tail.readLastLines(9);
        Files.move(file, temp.resolve("log.1"));
        assertThat(tail.readNewLines()).isEmpty();
        Files.write(file, List.of("1", "2", "3", "4", "5"));
        assertThat(tail.readNewLines()).containsExactly("1", "2", "3", "4", "5");
    }

    @Test
    void skipToEndSkipsOnlyExistingContent() throws IOException {
        Path file = temp.resolve("log");
        LogTail missingFileTail = new LogTail(file);
        missingFileTail.skipToEnd();
        Files.writeString(file, "old\n");
        assertThat(missingFileTail.readNewLines()).containsExactly("old");
        LogTail tail = new LogTail(file);
        tail.skipToEnd();
        Files.writeString(file, "new\n", StandardOpenOption.APPEND);
        assertThat(tail.readNewLines()).containsExactly("new");
    }
}
