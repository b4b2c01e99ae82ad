package kvctl.e2e.program;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** Tests the grader's search of random schedules, which runs up to 40 clusters and needs the whole machine. */
@Tag("alone")
@Tag("exclusive")
@Tag("soak")
final class GraderSearchIT extends GraderTestBase {
    @Test
    void searchPassesACorrectProgram() throws Exception {
        KvctlRunner.CommandResult result = grade(programWith("envelope+forwards+snapshots"), "Search --seed 1")
                .assertSuccess();

        assertThat(row(result, "Search").path("figures").path("schedules").asInt())
                .isPositive();
    }

    @Test
    void searchFindsABugThatNoScenarioTargetsAndShrinksItsSchedule() throws Exception {
        assertSearchFinds("acknowledges-its-whole-log");
    }

    @Test
    void searchFindsABugInAProgramThatUsesRpc() throws Exception {
        assertSearchFinds("counts-old-acknowledgements+rpc");
    }

    private void assertSearchFinds(String bug) throws Exception {
        JsonNode search = row(grade(programWith(bug), "Search --seed 1").assertExitCode(11), "Search");

        Matcher lengths = Pattern.compile("a schedule of (\\d+) steps.*these (\\d+) steps")
                .matcher(search.path("steps").toString());
        assertThat(lengths.find()).isTrue();
        assertThat(Integer.parseInt(lengths.group(2))).isLessThan(Integer.parseInt(lengths.group(1)));
        assertThat(search.path("failure").asString()).isEqualTo("violation");
        kvctl.run("check", search.path("evidence").asString() + "/history.json").assertExitCode(11);
    }
}
