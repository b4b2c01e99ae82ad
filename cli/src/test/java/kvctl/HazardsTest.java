package kvctl;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.TestSources.TestMethod;
import org.junit.jupiter.api.Test;

/**
 * Checks that every rule in {@code raft/HAZARDS.md} either names a test that is tagged with the rule's id and runs in
 * every build, or gives a reason for having no test.
 */
class HazardsTest {
    private static final Path PAGE = TestSources.ROOT.resolve("raft/HAZARDS.md");
    private static final int HAZARDS = 121;
    /**
     * The minimum number of hazards that have a test. This number must never be lowered, so that an existing test
     * cannot be replaced by a reason.
     */
    private static final int TESTED = 110;

    private static final Pattern ROW =
            Pattern.compile("^\\| ([A-Z]\\d+) \\| \\S[^|]* \\| ([^|]{20,}) \\|$", Pattern.MULTILINE);
    private static final Pattern TEST = Pattern.compile("`(\\w+\\.\\w+)`");
    private static final Pattern OF_NAME = Pattern.compile("\\G([A-Z]\\d+)_");
    private static final Pattern CITED = Pattern.compile("HAZARDS\\s+(?:\\* )?((?:[A-Z]\\d+(?:,\\s+(?:\\* )?)?)+)");
    private static final Pattern ID = Pattern.compile("[A-Z]\\d+");

    @Test
    void everyHazardHasATestOrAReason() throws IOException {
        List<MatchResult> rows = ROW.matcher(Files.readString(PAGE)).results().toList();
        List<String> listed = rows.stream().map(row -> row.group(1)).toList();
        Map<String, Set<String>> tests = new TreeMap<>();
        for (TestMethod test : TestSources.read()) {
            idsOf(test)
                    .forEach(id ->
                            tests.computeIfAbsent(id, none -> new TreeSet<>()).add(test.toString()));
        }
        System.out.printf(
                "hazards: %d of %d have a test (%d) or a reason (%d)%n",
                listed.size(), HAZARDS, tests.size(), listed.size() - tests.size());
        assertThat(listed).hasSize(HAZARDS).doesNotHaveDuplicates();
        assertThat(listed).as("ids that tests bear").containsAll(tests.keySet());
        for (MatchResult row : rows) {
            Matcher named = TEST.matcher(row.group(2));
            if (named.matches()) {
                assertThat(tests.getOrDefault(row.group(1), Set.of()))
                        .as("tests of %s", row.group(1))
                        .contains(named.group(1));
            } else {
                assertThat(tests).as("reasons for what has a test").doesNotContainKey(row.group(1));
            }
        }
        assertThat(tests).hasSizeGreaterThanOrEqualTo(TESTED);
    }

    @Test
    void whatCommentsCiteIsOnThePage() throws IOException {
        Set<String> listed = new TreeSet<>();
        ROW.matcher(Files.readString(PAGE)).results().forEach(row -> listed.add(row.group(1)));
        for (Path source : TestSources.all()) {
            Matcher cited = CITED.matcher(Files.readString(source));
            while (cited.find()) {
                assertThat(listed).as("cited by %s", source).containsAll(ids(cited.group(1)));
            }
        }
    }

    /**
     * Returns the hazard ids that a test covers: those in the prefix of its method name, and those that follow the word
     * HAZARDS in its Javadoc.
     */
    private static Set<String> idsOf(TestMethod test) {
        Set<String> ids = new TreeSet<>();
        OF_NAME.matcher(test.name()).results().forEach(id -> ids.add(id.group(1)));
        CITED.matcher(test.javadoc()).results().forEach(list -> ids.addAll(ids(list.group(1))));
        return ids;
    }

    private static List<String> ids(String text) {
        return ID.matcher(text).results().map(MatchResult::group).toList();
    }

    @Test
    void anIdCountsOnlyWhereATestBearsIt() {
        List<TestMethod> found = TestSources.in("X", """
                /** Of a class: HAZARDS A1. */
                class X {
                    // R2 in a comment, and "R3_inAString"

                    /** Holds up (HAZARDS D4, D5). S1 is a server. */
                    @Tag("slow")
                    @Test
                    void R1_E2_twoOfThem() {}

                    /** HAZARDS A2. */
                    private void A3_noTest() {}

                    @ParameterizedTest(name = "{0}")
                    @MethodSource("all")
                    void plain(int n) {}

                    @Test
                    @Disabled
                    void A4_isOff() {}

                    @Tag("long")
                    @Test
                    void A6_isNotInEveryBuild() {}

                    @TestFactory
                    Stream<DynamicTest> A5_made() {}
                }
                """);
        assertThat(found).extracting(TestMethod::name).containsExactly("R1_E2_twoOfThem", "plain", "A5_made");
        assertThat(idsOf(found.get(0))).containsExactly("D4", "D5", "E2", "R1");
        assertThat(idsOf(found.get(1))).isEmpty();
        assertThat(idsOf(found.get(2))).containsExactly("A5");
        assertThat(TestSources.in("Y", "@Tag(\"full\")\nclass Y {\n\n    @Test\n    void A7_ofTheClass() {}\n}\n"))
                .isEmpty();
    }
}
