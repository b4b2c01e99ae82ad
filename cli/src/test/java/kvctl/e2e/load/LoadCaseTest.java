package kvctl.e2e.load;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import kvctl.e2e.load.LoadCase.Job;
import kvctl.node.flow.BackgroundBudget;
import kvctl.node.flow.CopyPacer;
import org.junit.jupiter.api.Test;

final class LoadCaseTest {
    /** The jobs that exercise each class that asks the budget or the pacer for its turn. */
    private static final Map<String, List<Job>> JOBS_BY_USER = Map.of(
            "RaftOutbox", List.of(Job.RETURNING_FOLLOWER, Job.NEW_REPLICA),
            "CopyPacer", List.of(Job.REPLICA_BEHIND_NARROW_LINK),
            "MigrationSource", List.of(Job.MIGRATION),
            "MigrationTarget", List.of(Job.MIGRATION),
            "MigrationProposalTracker", List.of(Job.MIGRATION),
            "ShardSnapshotRegistry", List.of(Job.BACKUP, Job.VERIFICATION),
            "ExpiryScheduler", List.of(Job.EXPIRY));

    @Test
    void everyUserOfTheBudgetOrThePacerHasAJob() {
        JavaClasses classes = new ClassFileImporter()
                .withImportOption(new ImportOption.DoNotIncludeTests())
                .importPackages("kvctl.node");

        assertThat(Stream.of(BackgroundBudget.class, CopyPacer.class)
                        .flatMap(type -> classes.get(type).getMethodCallsToSelf().stream())
                        .filter(call -> call.getName().startsWith("tryStart"))
                        .map(call -> call.getOriginOwner().getSimpleName())
                        .filter(name -> !name.endsWith("Test")))
                .as("a new kind of background work needs a LoadCase.Job")
                .hasSameElementsAs(JOBS_BY_USER.keySet());
    }
}
