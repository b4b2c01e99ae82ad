package kvctl.cli.core.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.ArrayList;
import java.util.List;
import kvctl.cli.command.repl.Prompts;
import kvctl.cli.core.diagnosis.GroupDiagnosis.State;
import kvctl.cli.core.syntax.PastedPromptDetector;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;

/** Checks that {@code status}, {@code locate}, the prompt and {@code doctor} all show the same diagnosis. */
final class TerminalViews {
    private TerminalViews() {}

    static void checkAgreement(BrokenCluster cluster, Diagnosis diagnosis) {
        String availability = new DiagnosisText(diagnosis, "").availability();
        checkStatusTable(cluster.run("status").assertSuccess().out(), diagnosis, availability);
        checkStatusJson(
                parse(cluster.kvctl.run("status -o json").assertSuccess().out()), diagnosis);
        checkPrompt(Prompts.render(diagnosis), diagnosis);
        checkDoctor(parse(cluster.run("doctor -o json").out()).get("rows"), diagnosis, availability);
        ShardMap map = diagnosis.map();
        ShardMap.Group owner = map.owner(Shards.forKey(new byte[] {'a'}, map.shardGroups().length));
        assertThat(cluster.run("locate a").assertSuccess().out())
                .containsPattern(owner.name() + " +" + leaderName(diagnosis, diagnosis.group(owner.groupId())) + " ");
    }

    private static String leaderName(Diagnosis diagnosis, GroupDiagnosis group) {
        return group.leaderId() == 0 ? "none" : diagnosis.map().nodeName(group.leaderId());
    }

    private static void checkStatusTable(String table, Diagnosis diagnosis, String availability) {
        assertThat(table.replace('\n', ' ')).contains(availability);
        for (NodeDiagnosis node : diagnosis.nodes()) {
            assertThat(table)
                    .containsPattern(
                            "\n" + node.name() + "  +" + node.condition().word() + "  ");
        }
        for (GroupDiagnosis group : diagnosis.groups()) {
            String row = table.lines()
                    .filter(line -> line.startsWith(group.name() + "  "))
                    .findFirst()
                    .orElseThrow();
            assertThat(row).containsPattern("^\\w+ +" + leaderName(diagnosis, group) + " ");
            long counted = group.members().stream()
                    .filter(id -> !row.contains("(n" + id + ")"))
                    .count();
            assertThat(2 * counted > group.members().size()).as(row).isEqualTo(!group.needsRepair());
        }
    }

    private static void checkStatusJson(JsonNode status, Diagnosis diagnosis) {
        assertThat(status.get("nodes").findValuesAsText("condition"))
                .isEqualTo(diagnosis.nodes().stream()
                        .map(node -> node.condition().word())
                        .toList());
        assertThat(status.get("groups").findValuesAsText("state"))
                .isEqualTo(diagnosis.groups().stream()
                        .map(group -> group.state().word())
                        .toList());
    }

    private static void checkPrompt(String prompt, Diagnosis diagnosis) {
        String[] pasted = (prompt + "get a").split(" ", -1);
        assertThat(PastedPromptDetector.countPastedPrefixTokens(pasted))
                .as(prompt)
                .isEqualTo(pasted.length - 2);
        long lost = diagnosis.groups().stream()
                .filter(group -> group.state() == State.NO_MAJORITY)
                .count();
        if (lost == diagnosis.groups().size()) {
            assertThat(prompt).isEqualTo("demo (no majority)> ");
            return;
        }
        assertThat(prompt.contains("no majority")).as(prompt).isEqualTo(lost > 0);
        for (NodeDiagnosis node : diagnosis.nodes()) {
            if (node.condition() == NodeCondition.UP) {
                assertThat(prompt).doesNotContain(node.name());
            } else {
                assertThat(prompt)
                        .containsPattern("(" + node.name() + "( n\\d)*|\\d nodes) "
                                + node.condition().word());
            }
        }
    }

    private static void checkDoctor(JsonNode rows, Diagnosis diagnosis, String availability) {
        assertThat(rows).as("the findings of doctor").isNotNull();
        List<String> findings = new ArrayList<>();
        rows.forEach(row -> findings.add(row.get("level").asText() + " "
                + row.get("check").asText() + " " + row.get("finding").asText()));
        for (NodeDiagnosis node : diagnosis.nodes()) {
            String subject = "\\w+ (nodes|links|disk) " + node.name();
            String state = node.condition() == NodeCondition.DOWN
                    ? " was killed"
                    : " is " + node.condition().word();
            if (node.condition() == NodeCondition.UP) {
                assertThat(findings).noneMatch(finding -> finding.matches(subject + " (is|was) .*"));
            } else {
                assertThat(findings).anyMatch(finding -> finding.matches(subject + state + ".*"));
            }
        }
        assertThat(findings.stream().anyMatch(finding -> finding.startsWith("problem groups ")))
                .as("%s", findings)
                .isEqualTo(diagnosis.groups().stream().anyMatch(group -> group.state() != State.AVAILABLE));
        if (availability.contains("rites fail")) {
            assertThat(findings).contains("problem groups " + availability);
        }
    }

    private static JsonNode parse(String json) {
        try {
            return new ObjectMapper().readTree(json);
        } catch (JsonProcessingException e) {
            throw new AssertionError(json, e);
        }
    }
}
