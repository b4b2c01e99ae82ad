package kvctl.cli.ui.lesson;

import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import kvctl.text.UserException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests reading and checking a user's lesson file. */
final class LessonFileTest {
    private static final Path EXAMPLE = Path.of("../examples/quorum.lesson");

    @ParameterizedTest
    @ValueSource(strings = {"lessons.txt", "sharding-lessons.txt", "program-lessons.txt"})
    void builtInLessonsAreValidFiles(String name) {
        String text = Lesson.readResource(name);
        assertThat(LessonFile.parse(name, text)).isNotEmpty().isEqualTo(Lesson.parse(text));
    }

    @Test
    void manualShowsTheExampleAndListsEveryVariable() throws IOException {
        String manual = Files.readString(Path.of("docs/lesson-files.md"));
        assertThat(manual).contains(Files.readString(EXAMPLE).split("\n", 3)[2]);
        assertThat(LessonVariables.NAMES).allMatch(name -> manual.contains("`{" + name + "}`"));
    }

    @Test
    void encodingLineEndsAndStraySpacesDoNotMatter(@TempDir Path temp) throws IOException {
        String text = Files.readString(EXAMPLE);
        List<byte[]> variants = List.of(
                text.replace("\n", "\r\n").getBytes(UTF_16),
                ("\ufeff" + text.replace("\n", " \t\n  ")).getBytes(UTF_8),
                text.replace("\n$ ", "\n$\u00a0 ").replace('\n', '\r').strip().getBytes(UTF_8));
        for (byte[] variant : variants) {
            assertThat(LessonFile.read(
                            Files.write(temp.resolve("variant"), variant).toString()))
                    .isEqualTo(LessonFile.read(EXAMPLE.toString()));
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
                    Some text;== a: A;Text                | 1 | not in a lesson
                    == a;Text                             | 1 | a colon and a title
                    == a: A;Text;;== a: B;Text            | 4 | already is a lesson 'a'
                    == a: A;> Takeaway;;== b: B;Text      | 1 | has no step
                    == a: A;Text;;? Why?;- no;- never     | 4 | exactly one must begin with '+'
                    == a: A;Text;- first point            | 3 | needs a question
                    == a: A;$put {key} 1                  | 2 | followed by a space
                    == a: A;Text;$ kill {leadr}           | 3 | no variable {leadr}
                    == a: A;$ get a => save v=value;Is {v} | 3 | no variable {v}
                    == a: A;$ get a => save v             | 2 | pairs such as
                    == a: A;! everything is quite fine    | 2 | no assertion
                    == a: A;* ring everything             | 2 | no directive
                    == a: A;$ put a 'b                    | 2 | not complete
                    == a: A;$ export --out all.tsv        | 2 | 'export' is not one of them
                    == a: A;~ cluster down --purge --yes  | 2 | 'cluster' is not one of them
                    == a: A;$ lock a -- touch b           | 2 | 'lock' is not one of them
                    == a: A;~ lock a -- touch b           | 2 | 'lock' is not one of them
                    == a: A;% check run                   | 2 | 'check' is not one of them
                    == a: A;$ bench compare a b           | 2 | 'bench' is not one of them
                    == a: A;$ put a --file=notes.txt      | 2 | the option '--file=notes.txt'
                    == a: A;$ get a -c production         | 2 | the option '-c'
                    == a: A;$ check start --report a.html | 2 | the option '--report'
                    """)
    void mistakeIsReportedWithItsLine(String lines, int lineNumber, String message) {
        assertThatThrownBy(() -> LessonFile.parse("mine", lines.replace(';', '\n')))
                .isInstanceOf(UserException.class)
                .hasMessageStartingWith("mine:" + lineNumber + ": ")
                .hasMessageContaining(message);
    }

    @Test
    void controlCharacterIsReportedInsteadOfPrinted() {
        assertThatThrownBy(() -> LessonFile.parse("mine", "== a: A\nText in \u001b[31mred"))
                .hasMessage("mine:2: The line contains a control character.");
    }

    @Test
    void commandCannotBePipedToAProgram() {
        assertThatThrownBy(() -> LessonFile.parse("mine", "== a: A\n$ get a \\| cat"))
                .hasMessageStartingWith("mine:2: A lesson runs only commands that act on the cluster");
    }

    @Test
    void randomlyEditedFileIsAcceptedOrRejectedWithALine() throws IOException {
        List<String> original = Files.readAllLines(EXAMPLE);
        Random random = new Random(1);
        int rejected = 0;
        for (int round = 0; round < 2000; round++) {
            List<String> lines = new ArrayList<>(original);
            String line = lines.remove(random.nextInt(lines.size()));
            int from = random.nextInt(Math.min(3, line.length() + 1));
            lines.add(random.nextInt(lines.size()), line.substring(from, random.nextInt(from, line.length() + 1)));
            try {
                assertThat(LessonFile.parse("mine", String.join("\n", lines))).isNotEmpty();
            } catch (UserException e) {
                assertThat(e).hasMessageMatching("mine:\\d+: .*");
                rejected++;
            }
        }
        assertThat(rejected).isBetween(100, 1900);
    }
}
