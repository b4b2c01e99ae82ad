package kvctl.cli.verify.suite;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import kvctl.TestSources;
import kvctl.cli.verify.harness.CaseMetrics;
import kvctl.cli.verify.harness.Requirements;
import kvctl.cli.verify.harness.Scenario;
import kvctl.cli.verify.harness.Suite;
import kvctl.text.UserException;
import org.junit.jupiter.api.Test;

/**
 * Tests which cases the catalogue of {@code kvctl verify} contains, how they are selected, and what they require of the
 * cluster.
 */
final class CatalogueTest {
    /** The names of the MIT 6.5840 tests in each suite, without the {@code Test} prefix and the lab suffix. */
    private static final Map<Suite, String> COURSE = Map.of(
            Suite.RAFT, """
            InitialElection ReElection ManyElections BasicAgree RPCBytes FollowerFailure LeaderFailure FailAgree FailNoAgree
            ConcurrentStarts Rejoin Backup Count Persist1 Persist2 Persist3 Figure8 UnreliableAgree Figure8Unreliable
            ReliableChurn UnreliableChurn SnapshotBasic SnapshotInstall SnapshotInstallUnreliable SnapshotInstallCrash
            SnapshotInstallUnCrash SnapshotAllCrash SnapshotInit
            """,
            Suite.RSM, """
            Basic Concurrent LeaderFailure LeaderPartition RestartReplay Shutdown RestartSubmit Snapshot
            """,
            Suite.KVSRV, "ReliablePut PutConcurrentReliable MemPutManyClientsReliable UnreliableNet",
            Suite.KVRAFT, """
            Basic Speed Concurrent Unreliable UnreliableOneKey OnePartition ManyPartitionsOneClient ManyPartitionsManyClients
            PersistOneClient PersistConcurrent PersistConcurrentUnreliable PersistPartition PersistPartitionUnreliable
            PersistPartitionUnreliableLinearizable SnapshotRPC SnapshotSize SnapshotRecover SnapshotRecoverManyClients
            SnapshotUnreliable SnapshotUnreliableRecover SnapshotUnreliableRecoverConcurrentPartition
            SnapshotUnreliableRecoverConcurrentPartitionLinearizable
            """,
            Suite.SHARDCTRLER, "TestBasic TestMulti",
            Suite.SHARDKV, """
            StaticShards JoinLeave Snapshot MissChange Concurrent1 Concurrent2 Concurrent3 Unreliable1 Unreliable2 Unreliable3
            Challenge1Delete Challenge2Unaffected Challenge2Partial
            """,
            Suite.LOCK, "OneClientReliable ManyClientsReliable OneClientUnreliable ManyClientsUnreliable");

    @Test
    void everyTestOfTheCourseHasACaseOfItsName() {
        Map<Suite, Set<String>> names = new EnumMap<>(Suite.class);
        Catalogue.all()
                .forEach(each -> assertThat(names.computeIfAbsent(each.suite(), suite -> new TreeSet<>())
                                .add(each.name()))
                        .as("%s is there once", each.fullName())
                        .isTrue());
        COURSE.forEach((suite, course) -> assertThat(names.get(suite))
                .containsExactlyInAnyOrder(course.strip().split("\\s+")));
        assertThat(names).containsOnlyKeys(COURSE.keySet());
    }

    @Test
    void aCaseIsFoundByNameBySuiteOrByBothWhateverItsLetters() {
        assertThat(names("initialelection", "RAFT/ReElection"))
                .containsExactly("raft/InitialElection", "raft/ReElection");
        assertThat(names("LOCK")).hasSize(4).allMatch(name -> name.startsWith("lock/"));
        assertThat(names("basic")).as("two suites have one").containsExactly("rsm/Basic", "kvraft/Basic");
        assertThat(names("kvraft/Basic", "basic")).as("each once").containsExactly("kvraft/Basic", "rsm/Basic");
    }

    @Test
    void aCaseIsFoundByTheNameThatGoTestPrints() {
        assertThat(names("TestReElection3A")).containsExactly("raft/ReElection");
        assertThat(names("TestPersist13C", "TestFigure83C", "TestUnreliable25B"))
                .containsExactly("raft/Persist1", "raft/Figure8", "shardkv/Unreliable2");
        assertThat(names("TestBasic4A")).containsExactly("rsm/Basic");
        assertThat(names("testbasic4b")).containsExactly("kvraft/Basic");
        assertThat(names("TestBasic5A", "TestBasic")).containsExactly("shardctrler/TestBasic");
        assertThat(names("TestReElection2A")).as("the number of another year").containsExactly("raft/ReElection");
        assertThat(names("TestReliablePut", "TestJoinLeave")).containsExactly("kvsrv/ReliablePut", "shardkv/JoinLeave");
        assertThatThrownBy(() -> names("TestReElecton3A"))
                .hasMessage("There is no case 'TestReElecton3A'. Did you mean 'ReElection'?");
    }

    @Test
    void theListFitsATerminalOfTheUsualWidth() {
        List<String> lines = VerifyReport.lines(Catalogue.all(), 80);
        assertThat(String.join("\n", lines).lines())
                .allMatch(line -> line.length() <= 80)
                .contains("raft (3A)", "  InitialElection  one leader, and all nodes stay in its term", "lock");
    }

    @Test
    void aPartOfTheCourseMeansAllItsCases() {
        assertThat(names("3A")).containsExactly("raft/InitialElection", "raft/ReElection", "raft/ManyElections");
        assertThat(names("3a", "3b", "3c", "3d")).containsExactlyElementsOf(names("raft"));
        assertThat(names("4A")).containsExactlyElementsOf(names("rsm"));
        assertThat(names("4B", "4C")).containsExactlyElementsOf(names("kvraft"));
        assertThat(names("4C")).allMatch(name -> name.startsWith("kvraft/Snapshot"));
        assertThat(names("5A", "5B")).containsExactlyElementsOf(names("shardctrler", "shardkv"));
        assertThatThrownBy(() -> names("3E")).hasMessage("There is no case '3E'.");
    }

    private static List<String> names(String... words) {
        return Catalogue.find(List.of(words)).stream().map(Scenario::fullName).toList();
    }

    @Test
    void anUnknownNameIsAUsageErrorThatNamesTheNearest() {
        assertThatThrownBy(() -> names("Persist1", "InitalElection"))
                .isInstanceOf(UserException.class)
                .hasMessage("There is no case 'InitalElection'. Did you mean 'InitialElection'?");
        assertThatThrownBy(() -> names("election"))
                .hasMessageContaining("'InitialElection'")
                .hasMessageContaining("'ReElection'");
        assertThatThrownBy(() -> names("xyzzyplugh")).hasMessage("There is no case 'xyzzyplugh'.");
    }

    @Test
    void aCaseThatIsNotDoneHereNamesATestThatExists() throws IOException {
        Set<String> tests = TestSources.read().stream()
                .map(test -> test.className() + "#" + test.name())
                .collect(Collectors.toSet());
        List<Scenario> simulated =
                Catalogue.all().stream().filter(each -> !each.isReal()).toList();
        assertThat(simulated).hasSize(5);
        for (Scenario each : simulated) {
            String name = each.test().replaceFirst("\\$\\w+", "").replace("*", "");
            assertThat(tests).as(each.fullName()).anyMatch(test -> test.startsWith(name));
        }
    }

    @Test
    void aCaseSaysWhatTheClusterLacks() {
        Requirements needs = Requirements.of(5, Requirements.Power.KILLS, Requirements.Power.FAULTS);
        assertThat(needs.text()).isEqualTo("5 nodes, faults, kills");
        assertThat(needs.missing(stage(3, Requirements.Power.values())))
                .as("done to three of them")
                .isNull();
        assertThat(needs.missing(stage(2, Requirements.Power.values()))).isEqualTo("needs 3 nodes");
        assertThat(needs.missing(stage(5, Requirements.Power.FAULTS))).contains("can't kill them");
        assertThat(needs.missing(stage(5, Requirements.Power.KILLS))).contains("ignore faults");
        assertThat(Requirements.of(3, Requirements.Power.MOVES).missing(stage(5)))
                .contains("moves are paused");
        assertThat(Requirements.of(3).missing(stage(3))).isNull();
    }

    private static Requirements.Stage stage(int nodes, Requirements.Power... powers) {
        return new Requirements.Stage(nodes, Set.of(powers));
    }

    @Test
    void figuresKeepTheLargestAndStandBesideTheirBounds() {
        CaseMetrics figures = new CaseMetrics();
        figures.add("leader_ms", 812);
        figures.add("leader_ms", 1_500);
        figures.add("leader_ms", 3);
        figures.bound("leader_ms", 5_000);
        figures.add("log_bytes", 2_048);
        figures.add("most_shares_apart", 1);
        assertThat(figures.text()).isEqualTo("leader 1.5 s (limit 5.0 s), log 2 KiB, most shares apart 1");
    }
}
