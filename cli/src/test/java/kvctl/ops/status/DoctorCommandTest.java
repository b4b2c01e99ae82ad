package kvctl.ops.status;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import kvctl.cli.FakeNode;
import kvctl.cli.TestConsole;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.view.ClusterState;
import kvctl.ops.GlobalSettings;
import kvctl.ops.diagnosis.ClusterDiagnoser;
import kvctl.ops.diagnosis.Diagnosis;
import kvctl.ops.output.OutputFormat;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.FileFlaw;
import kvctl.protocol.Hello;
import kvctl.protocol.HostHealth;
import kvctl.protocol.MemoryUsage;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Tls;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the findings of {@code doctor} for a healthy three-node cluster in which each test introduces a problem on n1.
 */
final class DoctorCommandTest {
    private static final long NOW_MS = 1_800_000_000_000L;
    private static final long DAY_MS = 86_400_000;
    private static final String BUILD = "0.1.0+263045eb";
    private static final Tls.Expiry DISTANT_EXPIRY = new Tls.Expiry(NOW_MS + 300 * DAY_MS, NOW_MS + 3000 * DAY_MS);
    private static final NodeStatus.Store STORE_WITH_FREE_SPACE =
            new NodeStatus.Store(true, 1L << 30, 90, 0, 9L << 30, 64 << 20);

    private long connectionBytes = 9 << 20;
    private long watchBytes = 2 << 20;
    private String role = "follower";
    private NodeStatus.Store store = STORE_WITH_FREE_SPACE;
    private List<FaultStatus> faults = List.of();
    private String build = BUILD;
    private long clockSkewMs;
    private long responseTimeMs = 10;
    private long openFiles = 40;
    private long maxOpenFiles = 65_536;
    private long backupAgeMs = 60_000;
    private Tls.Expiry certificateExpiry = DISTANT_EXPIRY;
    private List<HostHealth.Link> links = List.of();
    private int dataVersion = Hello.OLDEST_VERSION;
    private List<FileFlaw> permissionProblems = List.of();
    private boolean sendsHealthReport = true;
    private boolean hasSingleController;
    private boolean hasSlowDisk;
    private String firstHost = "db1";

    private List<DoctorFinding> runChecks() {
        List<ShardMap.Node> mapNodes = new ArrayList<>();
        List<ClusterState.Node> nodes = new ArrayList<>();
        Map<String, DoctorChecks.HealthSample> samples = new TreeMap<>();
        HostHealth healthy =
                new HostHealth(NOW_MS, 40, 65_536, 0, DISTANT_EXPIRY, List.of(), List.of(), Hello.OLDEST_VERSION);
        HostHealth faulty = createFaultyHealth();
        for (int id = 1; id <= 3; id++) {
            String name = "n" + id;
            String nodeRole = List.of(role, "leader", "follower").get(id - 1);
            NodeStatus.Replica replica = new NodeStatus.Replica(1, "g1", nodeRole, 3, 2, 9, 9, 9, 1, 5, 2, List.of());
            NodeStatus status = new NodeStatus(
                    id,
                    name,
                    id,
                    60_000,
                    1,
                    0,
                    0,
                    id == 1 ? store : STORE_WITH_FREE_SPACE,
                    List.of(replica),
                    List.of(),
                    id == 1 && hasSlowDisk,
                    List.of(),
                    List.of(),
                    List.of(),
                    List.of());
            mapNodes.add(new ShardMap.Node(id, name, id == 1 ? firstHost : "db" + id, 7101));
            nodes.add(new ClusterState.Node(mapNodes.get(id - 1), status, null));
            if (id > 1 || sendsHealthReport) {
                samples.put(
                        name,
                        new DoctorChecks.HealthSample(id == 1 ? faulty : healthy, NOW_MS, NOW_MS + responseTimeMs));
            }
        }
        List<ShardMap.Group> groups = new ArrayList<>(List.of(new ShardMap.Group(1, "g1", List.of(1, 2, 3), 0)));
        if (hasSingleController) {
            groups.add(new ShardMap.Group(ShardMap.CONTROLLER, "controller", List.of(1), 0));
        }
        ShardMap map =
                new ShardMap(1, 1, "id", new int[] {1}, new int[1], groups, mapNodes, ShardMap.MigrationSettings.FREE);
        DoctorChecks.LocalDiagnostics local = new DoctorChecks.LocalDiagnostics(
                "db1:7101", BUILD, NOW_MS, false, Map.of(), List.of(), List.of(), DISTANT_EXPIRY);
        Map<String, List<MemoryUsage>> memory = new TreeMap<>();
        memory.put(
                "n1",
                List.of(
                        new MemoryUsage("memtables", 3 << 20, 30 << 20, 38 << 20),
                        new MemoryUsage("watches", watchBytes, watchBytes, 20 << 20),
                        new MemoryUsage("connections", connectionBytes, connectionBytes, 36 << 20)));
        memory.put("n2", List.of(new MemoryUsage("memtables", 2 << 20, 2 << 20, 14 << 20)));
        ClusterState view = new ClusterState(map, nodes, faults);
        Diagnosis diagnosis = ClusterDiagnoser.of(null).diagnose(view, Map.of(1, faulty), Map.of());
        return DoctorChecks.runAll(local, view, diagnosis, Map.of(1, build, 2, BUILD, 3, BUILD), samples, memory);
    }

    /** Returns the warnings and problems as text, and asserts that each of them comes with advice. */
    private List<String> warningsAndProblemsAsText() {
        List<DoctorFinding> found = runChecks().stream()
                .filter(each -> each.level() != DoctorFinding.Level.OK)
                .toList();
        assertThat(found).allMatch(each -> each.advice() != null);
        return found.stream()
                .map(each -> each.level().displayName() + " " + each.check() + ": " + each.text())
                .toList();
    }

    private String renderFindings(TestConsole kv, OutputFormat format) {
        try (Shell shell =
                new Shell(kv.console(), GlobalSettings.fromEnvironment(Map.of()).withFormat(format))) {
            new DoctorText(shell.output()).print(runChecks());
        }
        return kv.out();
    }

    private HostHealth createFaultyHealth() {
        long nodeMs = NOW_MS + clockSkewMs;
        return new HostHealth(
                nodeMs,
                openFiles,
                maxOpenFiles,
                nodeMs - backupAgeMs,
                certificateExpiry,
                links,
                permissionProblems,
                dataVersion);
    }

    @Test
    void healthyClusterPassesEveryCheck() {
        assertThat(warningsAndProblemsAsText()).isEmpty();
        assertThat(runChecks())
                .extracting(DoctorFinding::check)
                .containsExactly(
                        "nodes",
                        "groups",
                        "domains",
                        "links",
                        "folders",
                        "disk",
                        "memory",
                        "clients",
                        "files",
                        "clocks",
                        "certificates",
                        "versions",
                        "rollback",
                        "faults",
                        "backup");
    }

    @Test
    void warnsOfSlowDisk() {
        hasSlowDisk = true;
        assertThat(warningsAndProblemsAsText())
                .containsExactly(
                        "warning disk: n1 has a slow disk, so it leads no group until the disk has recovered.");
    }

    @Test
    void warnsOfHostThatHoldsMajority() {
        firstHost = "db2";
        assertThat(warningsAndProblemsAsText())
                .containsExactly(
                        "warning domains: The cluster would not survive the loss of host db2 (needed by every group).");
    }

    @Test
    void reportsEachMemoryShareWhereItIsFullest() {
        assertThat(runChecks())
                .filteredOn(finding -> finding.check().equals("memory"))
                .extracting(finding -> finding.text().toString())
                .containsExactly("MiB in use, on the node where a share is fullest: memtables 2/14, watches 2/20,"
                        + " connections 9/36.");
    }

    @Test
    void reportsHowNearTheLimitsOnConnectionsAndWatchesAre() {
        assertThat(runChecks())
                .extracting(finding -> finding.text().toString())
                .contains("No node uses more than 25% of its limit on connections or 10% of its limit on watches.");
        connectionBytes = 36 << 20;
        watchBytes = 17 << 20;
        maxOpenFiles = 4096;
        openFiles = 2400;
        assertThat(warningsAndProblemsAsText())
                .containsExactly(
                        "warning clients: n1 uses 85% of its memory for watches.",
                        "warning clients: n1 uses 100% of its memory for connections.",
                        "warning clients: n1 uses 94% of its file descriptors for connections.");
    }

    @Test
    void recoveringReplicaDoesNotCountTowardQuorum() {
        role = "forgetful";
        assertThat(warningsAndProblemsAsText())
                .containsExactly(
                        "warning groups: All keys are available, but would not be if n2 or n3 failed too.",
                        "warning groups: n1 is still copying g1 from the others.");
    }

    @Test
    void warnsIfControllerHasFewerReplicasThanTheData() {
        hasSingleController = true;
        assertThat(runChecks())
                .filteredOn(finding -> finding.text().toString().startsWith("The controller has only 1 replica"))
                .singleElement()
                .satisfies(finding -> assertThat(finding.advice()).contains("replica add controller n2 n3"));
    }

    @Test
    void warnsBeforeDiskSpaceOrFileDescriptorsRunOut() {
        store = new NodeStatus.Store(true, 1L << 30, 90, 0, 200 << 20, 64 << 20);
        maxOpenFiles = 1024;
        assertThat(warningsAndProblemsAsText())
                .satisfiesExactly(
                        disk -> assertThat(disk).startsWith("warning disk: n1 has only 200 MiB free"),
                        files -> assertThat(files).startsWith("warning files: n1 may open only 1024"));
        store = new NodeStatus.Store(true, 1L << 30, 90, 0, 20 << 20, 64 << 20);
        openFiles = 1000;
        assertThat(warningsAndProblemsAsText())
                .satisfiesExactly(
                        groups -> assertThat(groups).startsWith("warning groups: All keys are available, but"),
                        disk -> assertThat(disk).startsWith("problem disk: n1 is full"),
                        clients -> assertThat(clients).startsWith("warning clients: n1 uses 100%"),
                        files -> assertThat(files).startsWith("problem files: n1 has 1000 files"));
    }

    @Test
    void slowResponseIsNotReportedAsClockSkew() {
        clockSkewMs = 5_010;
        assertThat(warningsAndProblemsAsText())
                .containsExactly("warning clocks: The clock of n1 is 5.0 s ahead of this machine's.");
        responseTimeMs = 6_000;
        assertThat(warningsAndProblemsAsText()).isEmpty();
        clockSkewMs = -3 * DAY_MS;
        assertThat(warningsAndProblemsAsText())
                .containsExactly("warning clocks: The clock of n1 is 3 d 0 h behind this machine's.");
    }

    @Test
    void reportsCertificateThatExpiresFirst() {
        certificateExpiry = new Tls.Expiry(NOW_MS + 20 * DAY_MS, DISTANT_EXPIRY.authorityMs());
        assertThat(warningsAndProblemsAsText())
                .containsExactly("warning certificates: The certificate of n1 expires on 2027-02-04, in 20 days.");
        certificateExpiry = new Tls.Expiry(DISTANT_EXPIRY.certificateMs(), NOW_MS - DAY_MS);
        assertThat(warningsAndProblemsAsText())
                .containsExactly("problem certificates: The certificate authority of n1 expired on 2027-01-14.");
    }

    @Test
    void warnsAboutMixedBuildsActiveFaultsAndOldBackup() {
        build = "0.1.0";
        faults = List.of(new FaultStatus("f1", "delay n1 5ms", 0, 0, 0, List.of()));
        backupAgeMs = 3 * DAY_MS;
        assertThat(warningsAndProblemsAsText())
                .containsExactly(
                        "warning versions: The nodes run different builds: 0.1.0 on n1; " + BUILD + " on n2, n3.",
                        "warning faults: 'delay n1 5ms' is active.",
                        "warning backup: The last backup is 3 d 0 h old.");
    }

    @Test
    void rejectedPeerConnectionIsReportedWithReason() {
        links = List.of(
                new HostHealth.Link("n2", false, "refused: n2 does not know this token"),
                new HostHealth.Link("n3", false, ""));
        assertThat(warningsAndProblemsAsText())
                .containsExactly(
                        "warning groups: All keys are available, but would not be if n2 or n3 failed too.",
                        "problem links: n1 can't connect to n2: n2 does not know this token.",
                        "warning links: n1 is cut off from n2 and n3, and no fault is active there.");
    }

    @Test
    void oneNodeWithNewerDataPreventsARollback() {
        assertThat(runChecks())
                .extracting(finding -> finding.text().toString())
                .contains("Release 12 can read the data.");
        dataVersion = Hello.OLDEST_VERSION + 1;
        assertThat(runChecks())
                .extracting(finding -> finding.text().toString())
                .contains("The data needs a later release than 12.");
    }

    @Test
    void warnsAboutNodeWithoutHealthReport() {
        sendsHealthReport = false;
        assertThat(warningsAndProblemsAsText())
                .contains("warning nodes: n1 sent no health report, so most checks skip it.");
    }

    @Test
    void missingHealthReportIsWarningAndUnreachableClusterIsProblem(@TempDir Path home) throws Exception {
        TestConsole kv = new TestConsole();
        kv.env.put("KVCTL_HOME", home.toString());
        try (FakeNode node = new FakeNode()) {
            kv.env.put("KVCTL_CLUSTER", node.address());
            assertThat(kv.run("doctor")).as("%s", kv.out()).isZero();
            assertThat(kv.out())
                    .contains("warning\tnodes\tsolo\t", "The nodes run 0.2.0, and")
                    .doesNotContain("clocks");
            assertThat(kv.run("doctor", "-o", "raw")).isEqualTo(2);
        }
        assertThat(kv.run("doctor")).isEqualTo(10);
        assertThat(kv.out()).contains("problem\tnodes\t");
        assertThat(kv.err()).isEqualTo("1 problem was found.\n");
    }

    @Test
    void problemsComeFirstOnTerminal() {
        permissionProblems = List.of(new FileFlaw(false, "/var/lib/kvctl", "root", "kvctl"));
        TestConsole terminal = new TestConsole();
        terminal.simulateTerminal();
        assertThat(renderFindings(terminal, OutputFormat.AUTO)).startsWith("problem  folders");
    }

    @Test
    void terminalOnlyNamesThePassedChecks() {
        permissionProblems = List.of(
                new FileFlaw(false, "/var/lib/kvctl/a", "root", "kvctl"),
                new FileFlaw(false, "/var/lib/kvctl/b", "root", "kvctl"));
        TestConsole terminal = new TestConsole();
        terminal.simulateTerminal();
        assertThat(renderFindings(terminal, OutputFormat.AUTO).lines())
                .hasSizeLessThanOrEqualTo(22)
                .anyMatch(line -> line.startsWith("ok       other checks  nodes, groups, domains, links, disk,"));
    }

    @Test
    void findingsWrapOnTerminalAndAreRowsInTsvAndJson() {
        permissionProblems = List.of(new FileFlaw(false, "/var/lib/kvctl/my \u001b[2Jmap", "root", "kvctl"));
        TestConsole terminal = new TestConsole();
        terminal.simulateTerminal();
        assertThat(renderFindings(terminal, OutputFormat.AUTO).lines())
                .allMatch(line -> line.length() <= 80 && !line.contains("\u001b"))
                .anyMatch(line -> line.startsWith("problem  folders       /var/lib/kvctl/my "))
                .anyMatch(line -> line.strip().startsWith("sudo chown -R kvctl "));
        assertThat(renderFindings(new TestConsole(), OutputFormat.TSV).lines())
                .hasSize(16)
                .startsWith("level\tcheck\tnode\tfinding\tadvice", "ok\tnodes\t\tAll 3 nodes respond.\t");
        assertThat(renderFindings(new TestConsole(), OutputFormat.JSON))
                .startsWith("{\"schema\":\"kvctl/doctor/1\",\"rows\":[")
                .contains("{\"level\":\"problem\",\"check\":\"folders\",\"node\":\"n1\",");
    }

    @Test
    void nodeWhoseOldDiskHasReturnedIsNotBlamedOnTheNetwork() {
        role = "pre-candidate";
        links = Stream.of("n2", "n3")
                .map(peer -> new HostHealth.Link(
                        peer,
                        false,
                        "refused: n1 no longer has the data directory that " + peer
                                + " knows, so it may have forgotten votes and writes"))
                .toList();
        assertThat(runChecks())
                .noneMatch(finding -> finding.check().equals("links"))
                .filteredOn(finding -> finding.check().equals("nodes"))
                .singleElement()
                .satisfies(finding -> {
                    assertThat(finding.level()).isEqualTo(DoctorFinding.Level.PROBLEM);
                    assertThat(finding.text()).contains("started once without its disk");
                    assertThat(finding.advice()).contains("empty its data directory");
                });
        hasSingleController = true;
        assertThat(runChecks())
                .filteredOn(finding -> finding.check().equals("nodes"))
                .singleElement()
                .matches(finding -> finding.advice().toString().startsWith("Keep both directories."));
    }
}
