package kvctl.e2e.lesson;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** The recipes of the teaching page, with what each one must show. */
enum TeachingRecipes {
    TWO_ENTRIES(
            "Two entries at one index",
            "n2 has won",
            "n1 [^a-z]*\\dx leader, term",
            "city=Goa \\(term \\d+\\), or no-op"),
    LONGEST_LOG(
            "The longest log loses",
            "n1 has not won",
            "(n[345] refused: the candidate's log is older ){3}",
            "city=Agra"),
    SPLIT_VOTE(
            "A split vote",
            "n2 has not won term (\\d+) of g1, with 2 of 5.*n4 has not won term \\1 of g1, with 2 of 5",
            "n5 refuses to vote for n2: it has already voted"),
    SNAPSHOT(
            "InstallSnapshot",
            "= in the snapshot",
            "compacts its log",
            "n5 receives a snapshot.*n5 installs the snapshot");

    static final String FAILS = "  # fails";

    private final String heading;
    private final String patterns;

    TeachingRecipes(String heading, String... patterns) {
        this.heading = heading;
        this.patterns = String.join("\n", patterns);
    }

    List<String> readCommands() throws IOException {
        String page = Files.readString(Path.of("docs/teaching.md"));
        int start = page.indexOf("```text\n", page.indexOf("### " + heading)) + "```text\n".length();
        List<String> commands =
                page.substring(start, page.indexOf("```", start)).lines().toList();
        assertThat(commands).hasSizeBetween(1, 12);
        return commands;
    }

    void check(CharSequence transcript) {
        String text = transcript.toString().replaceAll("\\s+", " ");
        patterns.lines()
                .forEach(pattern -> assertThat(text)
                        .withFailMessage("no '%s' in:%n%s", pattern, transcript)
                        .containsPattern(pattern));
    }
}
