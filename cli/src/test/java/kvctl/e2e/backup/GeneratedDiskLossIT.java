package kvctl.e2e.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertAll;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.LongStream;
import kvctl.cluster.local.ClusterDir;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.backup.DiskLossPlan.Fate;
import kvctl.e2e.backup.DiskLossPlan.KillPoint;
import kvctl.protocol.MigrationPhase;
import kvctl.sim.SeedRange;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs {@code cluster recover} on the disks of real nodes, with the faults that {@link DiskLossPlan} generates.
 * {@link RecoveryOracle} has the checks. Starting nodes takes most of the time, so consecutive seeds share a
 * {@link RecordedCluster}, and most of them end once the command has saved the keys.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class GeneratedDiskLossIT {
    private static final int CI_SEEDS = 2 * DiskLossPlan.SEEDS_PER_WORKLOAD;
    private static final int SOAK_SEEDS = 200;

    private Path home;
    private KvctlRunner kvctl;
    private @Nullable RecordedCluster recorded;

    @BeforeAll
    void createRunner(@TempDir Path temp) throws IOException {
        home = temp;
        kvctl = new KvctlRunner(home);
    }

    @AfterEach
    void deleteCluster() throws IOException {
        kvctl.killNodes();
        ClusterDir.deleteTree(kvctl.clusterDir("lab").root());
    }

    @AfterAll
    void deleteRecording() throws IOException {
        if (recorded != null) {
            recorded.close();
        }
    }

    static LongStream ciSeeds() {
        return LongStream.rangeClosed(1, CI_SEEDS);
    }

    static LongStream seeds() {
        return SeedRange.fromProperties(System.getProperties(), SOAK_SEEDS).seeds();
    }

    @Test
    void seedsOfSoakSetProduceEveryKindOfSituation() {
        List<DiskLossPlan> plans = LongStream.rangeClosed(1, SOAK_SEEDS)
                .mapToObj(DiskLossPlan::generate)
                .toList();
        assertThat(plans.stream().map(each -> each.workload().phase()))
                .containsNull()
                .contains(MigrationPhase.values());
        for (String kind : FileDamage.FILE_KINDS) {
            assertThat(plans.stream()
                            .flatMap(each -> each.damage().stream())
                            .filter(damage -> damage.fileKind().equals(kind))
                            .map(FileDamage::type))
                    .as(kind)
                    .contains(FileDamage.Type.values());
        }
        assertThat(plans.stream().flatMap(each -> each.findKillPoints().stream()))
                .contains(KillPoint.values());
        for (boolean isRunning : List.of(true, false)) {
            assertThat(plans.stream()
                            .filter(each -> each.findRunningSurvivors().isEmpty() != isRunning)
                            .flatMap(each -> each.fates().values().stream()))
                    .contains(Fate.values());
        }
        assertThat(plans).anyMatch(each -> each.hasBackup() && each.workload().laggard() != null);
        assertThat(plans).anyMatch(each -> each.gaps() != null && each.rebuild() != null);
        assertThat(plans.subList(0, CI_SEEDS))
                .anyMatch(each -> each.gaps() != null && each.gaps().isCommon())
                .anyMatch(each -> each.gaps() != null && !each.gaps().isCommon())
                .anyMatch(each ->
                        !each.findRunningSurvivors().isEmpty() && each.rebuild().freeMib() != null)
                .anyMatch(each -> !each.findKillPoints().isEmpty());
    }

    @ParameterizedTest(name = "seed {0}")
    @MethodSource("ciSeeds")
    void D24_everyAcknowledgedWriteIsRecoveredOrItsShardIsReported(long seed) throws Exception {
        DiskLossPlan plan = DiskLossPlan.generate(seed);
        RecordedCluster cluster = record(plan.workload());
        if (plan.fates().containsValue(Fate.FOREIGN)) {
            cluster.recordForeignCluster();
        }
        RecoveryOracle oracle =
                new RecoveryOracle(plan, cluster, new DamagedDisks(plan, cluster, kvctl.clusterDir("lab")));
        RecoveryRun run = new RecoveryRun(oracle);

        RecoveryOracle.Outcome saved = run.preview(kvctl, home.resolve("saved.backup"));

        assertAll(() -> oracle.checkKeys(saved), () -> oracle.checkWarnings(saved), () -> {
            if (plan.rebuild() != null && plan.rebuild().freeMib() != null) {
                run.rebuildOnFullDisk(kvctl);
            } else if (plan.rebuild() != null) {
                run.rebuild(kvctl);
            }
        });
    }

    @ParameterizedTest(name = "seed {0}")
    @MethodSource("seeds")
    @Tag("soak")
    void manySituationsAreRecovered(long seed) throws Exception {
        D24_everyAcknowledgedWriteIsRecoveredOrItsShardIsReported(seed);
    }

    private RecordedCluster record(Workload workload) throws Exception {
        if (recorded == null || !recorded.workload.equals(workload)) {
            deleteRecording();
            recorded = new RecordedCluster(kvctl, workload, home.resolve("recorded"));
            try {
                recorded.record();
            } catch (Exception | AssertionError e) {
                deleteRecording();
                recorded = null;
                throw e;
            }
        }
        return recorded;
    }
}
