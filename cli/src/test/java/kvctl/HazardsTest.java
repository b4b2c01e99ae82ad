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
 * CI, or gives a reason for having no test.
 */
class HazardsTest {
    private static final Path HAZARDS_FILE = TestSources.PROJECT_ROOT.resolve("raft/HAZARDS.md");
    private static final int EXPECTED_HAZARDS = 148;
    /**
     * The minimum number of rules in {@code HAZARDS.md} that have a test. This number must never be lowered, so that an
     * existing test cannot be replaced by a reason for having none.
     */
    private static final int MIN_TESTED_HAZARDS = 120;

    private static final Pattern TABLE_ROW =
            Pattern.compile("^\\| ([A-Z]\\d+) \\| \\S[^|]* \\| ([^|]{20,}) \\|$", Pattern.MULTILINE);
    private static final Pattern TEST_REFERENCE = Pattern.compile("`(\\w+\\.\\w+)`");
    private static final Pattern ID_IN_TEST_NAME = Pattern.compile("\\G([A-Z]\\d+)_");
    private static final Pattern HAZARD_CITATION =
            Pattern.compile("HAZARDS\\s+(?:\\* )?((?:[A-Z]\\d+(?:,\\s+(?:\\* )?)?)+)");
    private static final Pattern HAZARD_ID = Pattern.compile("[A-Z]\\d+");

    @Test
    void everyHazardHasATestOrAReason() throws IOException {
        List<MatchResult> rows =
                TABLE_ROW.matcher(Files.readString(HAZARDS_FILE)).results().toList();
        List<String> listed = rows.stream().map(row -> row.group(1)).toList();
        Map<String, Set<String>> tests = new TreeMap<>();
        for (TestMethod test : TestSources.findAllTests()) {
            hazardIdsOf(test)
                    .forEach(id ->
                            tests.computeIfAbsent(id, none -> new TreeSet<>()).add(test.toString()));
        }
        System.out.printf(
                "hazards: %d of %d have a test (%d) or a reason (%d)%n",
                listed.size(), EXPECTED_HAZARDS, tests.size(), listed.size() - tests.size());
        assertThat(listed).hasSize(EXPECTED_HAZARDS).doesNotHaveDuplicates();
        assertThat(listed).as("every hazard id used by a test is documented").containsAll(tests.keySet());
        for (MatchResult row : rows) {
            Matcher named = TEST_REFERENCE.matcher(row.group(2));
            if (named.matches()) {
                assertThat(tests.getOrDefault(row.group(1), Set.of()))
                        .as("tests of %s", row.group(1))
                        .contains(named.group(1));
            } else {
                assertThat(tests)
                        .as("a hazard that has a test must name it instead of giving a reason")
                        .doesNotContainKey(row.group(1));
            }
        }
        assertThat(tests).hasSizeGreaterThanOrEqualTo(MIN_TESTED_HAZARDS);
    }

    @Test
    void everyHazardCitedInCommentsIsDocumented() throws IOException {
        Set<String> listed = new TreeSet<>();
        TABLE_ROW.matcher(Files.readString(HAZARDS_FILE)).results().forEach(row -> listed.add(row.group(1)));
        for (Path source : TestSources.listAllSourceFiles()) {
            Matcher cited = HAZARD_CITATION.matcher(Files.readString(source));
            while (cited.find()) {
                assertThat(listed).as("cited by %s", source).containsAll(parseHazardIds(cited.group(1)));
            }
        }
    }

    /**
     * Returns the hazard ids that a test covers: those in the prefix of its method name, and those that follow the word
     * HAZARDS in its Javadoc.
     */
    private static Set<String> hazardIdsOf(TestMethod test) {
        Set<String> ids = new TreeSet<>();
        ID_IN_TEST_NAME.matcher(test.name()).results().forEach(id -> ids.add(id.group(1)));
        HAZARD_CITATION.matcher(test.javadoc()).results().forEach(list -> ids.addAll(parseHazardIds(list.group(1))));
        return ids;
    }

    private static List<String> parseHazardIds(String text) {
        return HAZARD_ID.matcher(text).results().map(MatchResult::group).toList();
    }

    @Test
    void hazardIdsCountOnlyOnTestsThatRunInCi() {
        List<TestMethod> found = TestSources.parseTestsRunInCi("X", """
                /** Of a class: HAZARDS A1. */
                class X {
                    // R2 in a comment, and "R3_inAString"

                    /** Holds up (HAZARDS D4, D5). S1 is a server. */
                    @Tag("ci")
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

                    @Tag("soak")
                    @Test
                    void A6_isNotInCi() {}

                    @TestFactory
                    Stream<DynamicTest> A5_made() {}
                }
                """);
        assertThat(found).extracting(TestMethod::name).containsExactly("R1_E2_twoOfThem", "plain", "A5_made");
        assertThat(hazardIdsOf(found.get(0))).containsExactly("D4", "D5", "E2", "R1");
        assertThat(hazardIdsOf(found.get(1))).isEmpty();
        assertThat(hazardIdsOf(found.get(2))).containsExactly("A5");
        assertThat(TestSources.parseTestsRunInCi(
                        "Y", "@Tag(\"soak\")\nclass Y {\n\n    @Test\n    void A7_ofTheClass() {}\n}\n"))
                .isEmpty();
    }
}
