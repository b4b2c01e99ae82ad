package kvctl;

import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.type;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.nameMatching;
import static com.tngtech.archunit.core.domain.properties.HasOwner.Predicates.With.owner;
import static com.tngtech.archunit.lang.conditions.ArchPredicates.are;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noMethods;
import static com.tngtech.archunit.library.Architectures.layeredArchitecture;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.AccessTarget;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.core.importer.Location;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import kvctl.protocol.Txn;

/**
 * ArchUnit rules for the dependencies between packages, and for the APIs that deterministic code must not use. They are
 * in the cli module because it is the only one that has all other modules on its class path.
 */
@AnalyzeClasses(
        packages = "kvctl",
        importOptions = {ImportOption.DoNotIncludeTests.class, LayeringTest.ExcludeTestJars.class})
final class LayeringTest {
    /** Excludes the test classes of other modules, which Maven provides as jars. */
    static final class ExcludeTestJars implements ImportOption {
        @Override
        public boolean includes(Location location) {
            return !location.contains("-tests.jar");
        }
    }

    private static final String[] DETERMINISTIC_PACKAGES = {
        "kvctl.raft..",
        "kvctl.sim..",
        "kvctl.node.core..",
        "kvctl.node.migration..",
        "kvctl.node.control..",
        "kvctl.node.flow..",
        "kvctl.node.controller..",
        "kvctl.node.placement..",
        "kvctl.node.kv.."
    };

    private static final String DETERMINISM_REASON =
            "the same seed must reproduce the same run byte for byte, so time and randomness are passed in as"
                    + " arguments and side effects are returned as values";

    /** The modules of the command-line tool, without the test kit's. */
    private static final String[] TOOL_PACKAGES = {
        "kvctl.program..", "kvctl.ops..", "kvctl.lab..", "kvctl.grader..", "kvctl.views..", "kvctl.cli.."
    };

    private static final String NETTY = "io.netty..";
    private static final String JACKSON = "tools.jackson..";
    private static final String JLINE = "org.jline..";
    private static final String SLF4J = "org.slf4j..";
    private static final String LOGBACK = "ch.qos.logback..";
    private static final String XODUS = "jetbrains.exodus..";
    private static final String PICOCLI = "picocli..";

    @ArchTest
    static final ArchRule raftDependsOnlyOnJdk = classes()
            .that()
            .resideInAPackage("kvctl.raft..")
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage("kvctl.raft..", "java..")
            .because("the Raft algorithm must be readable, testable and provable in isolation");

    @ArchTest
    static final ArchRule simulatorDependsOnlyOnRaftAndJdk = classes()
            .that()
            .resideInAPackage("kvctl.sim..")
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage("kvctl.sim..", "kvctl.raft..", "java..")
            .because("the simulation kernel must be able to drive any deterministic system without depending on it");

    @ArchTest
    static final ArchRule raftDoesNotDependOnSimulator = noClasses()
            .that()
            .resideInAPackage("kvctl.raft..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("kvctl.sim..")
            .because("production and simulation must run the same code");

    @ArchTest
    static final ArchRule deterministicCodeUsesNoIoThreadsOrLogging = noClasses()
            .that()
            .resideInAnyPackage(DETERMINISTIC_PACKAGES)
            .or()
            .haveSimpleName("IterationDriver")
            .should()
            .dependOnClassesThat(ioAndConcurrencyClassPredicate())
            .because(DETERMINISM_REASON);

    @ArchTest
    static final ArchRule deterministicCodeUsesNoSystemClockOrUnseededRandom = noClasses()
            .that()
            .resideInAnyPackage(DETERMINISTIC_PACKAGES)
            .or()
            .haveSimpleName("IterationDriver")
            .should()
            .accessTargetWhere(are(nondeterministicAccessPredicate()))
            .because(DETERMINISM_REASON);

    @ArchTest
    static final ArchRule deterministicCodeIsNotSynchronized = noMethods()
            .that()
            .areDeclaredInClassesThat()
            .resideInAnyPackage(DETERMINISTIC_PACKAGES)
            .should()
            .haveModifier(JavaModifier.SYNCHRONIZED)
            .because("it runs on a single event loop, and a lock would hide access from a second thread, which is"
                    + " a bug");

    @ArchTest
    static final ArchRule onlyOnePackageUsesXodus = restrictLibraryTo(
            "kvctl.storage.xodus",
            XODUS,
            "Xodus is being discontinued, so it must be replaceable without affecting other packages");

    /** The program host and the grader inspect messages of any shape. */
    @ArchTest
    static final ArchRule onlyNodeAndProgramHostUseJacksonDatabindAndYaml = noClasses()
            .that()
            .resideOutsideOfPackages("kvctl.node..", "kvctl.program..", "kvctl.grader..")
            .should()
            .dependOnClassesThat(resideInAPackage(JACKSON).and(not(resideInAPackage("tools.jackson.core.."))))
            .because("the topology is the only YAML file, and databind would slow the startup of every"
                    + " command; the streaming parser is enough for reading JSON files");

    @ArchTest
    static final ArchRule onlyNodeAndCliUseJackson = noClasses()
            .that()
            .resideOutsideOfPackages(TOOL_PACKAGES)
            .and()
            .resideOutsideOfPackage("kvctl.node..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage(JACKSON)
            .because("the lower layers do not use JSON, and client applications should not need Jackson");

    @ArchTest
    static final ArchRule onlyCliUsesPicocli = restrictLibraryTo(
            "kvctl.cli..", PICOCLI, "command-line syntax must stay separate from the logic that commands invoke");

    @ArchTest
    static final ArchRule onlyCliUsesJLine = noClasses()
            .that()
            .resideOutsideOfPackages("kvctl.cli..", "kvctl.ops.output", "kvctl.views.top")
            .should()
            .dependOnClassesThat()
            .resideInAPackage(JLINE)
            .because("nodes, operations and scripts run without a terminal");

    @ArchTest
    static final ArchRule onlyNodeAndCliUseLogging = noClasses()
            .that()
            .resideOutsideOfPackages(TOOL_PACKAGES)
            .and()
            .resideOutsideOfPackage("kvctl.node..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(SLF4J, LOGBACK)
            .because("lower layers report events as values, and the application decides what to log");

    @ArchTest
    static final ArchRule onlyNodeAndProgramHostUseNetty = noClasses()
            .that()
            .resideOutsideOfPackages("kvctl.node..", "kvctl.program.host", "kvctl.program.tcp", "kvctl.views.web")
            .should()
            .dependOnClassesThat()
            .resideInAPackage(NETTY)
            .because("the client library has no dependencies, and the CLI must start quickly");

    @ArchTest
    static final ArchRule nodeCoreDependsOnlyOnStateMachinesAndLowerLayers = classes()
            .that()
            .resideInAPackage("kvctl.node.core..")
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage(
                    "kvctl.node.core..",
                    "kvctl.node.migration..",
                    "kvctl.node.control..",
                    "kvctl.node.flow..",
                    "kvctl.node.controller..",
                    "kvctl.node.placement..",
                    "kvctl.node.kv..",
                    "kvctl.node.memory..",
                    "kvctl.node.topology..",
                    "kvctl.storage..",
                    "kvctl.raft..",
                    "kvctl.protocol..",
                    "kvctl.watch..",
                    "java..")
            .because("the node's core logic must run unchanged in the simulator, which has no processes and no"
                    + " network");

    @ArchTest
    static final ArchRule nodePackagesHaveNoCycles = slices().matching("kvctl.node.(**)")
            .should()
            .beFreeOfCycles()
            .because("a request flows one way from the socket to the disk, and each layer must be understandable"
                    + " without the layers above it");

    @ArchTest
    static final ArchRule nodeNetworkIsLayered = layeredArchitecture()
            .consideringOnlyDependenciesInLayers()
            .layer("net")
            .definedBy("kvctl.node.net")
            .layer("peer")
            .definedBy("kvctl.node.peer")
            .layer("server")
            .definedBy("kvctl.node.server")
            .layer("gateway")
            .definedBy("kvctl.node.gateway")
            .layer("protocols")
            .definedBy("kvctl.node.http..", "kvctl.node.resp..")
            .whereLayer("net")
            .mayNotAccessAnyLayer()
            .whereLayer("peer")
            .mayOnlyAccessLayers("net")
            .whereLayer("server")
            .mayOnlyAccessLayers("net", "peer")
            .whereLayer("gateway")
            .mayOnlyAccessLayers("net", "server")
            .because("replication and the native protocol must be understandable without the gateways");

    @ArchTest
    static final ArchRule onlyCliUsesCertificateTools = noClasses()
            .that()
            .resideOutsideOfPackages(TOOL_PACKAGES)
            .and()
            .resideOutsideOfPackage("kvctl.node.certs")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("kvctl.node.certs")
            .because("nodes and clients only load certificates, and must run without keytool");

    @ArchTest
    static final ArchRule onlyStorageUsesXodusEngine = restrictLibraryTo(
            "kvctl.storage..", "kvctl.storage.xodus..", "replacing the engine must not affect other modules");

    @ArchTest
    static final ArchRule clusterPackagesHaveNoCycles = slices().matching("kvctl.cluster.(*)..")
            .should()
            .beFreeOfCycles()
            .because("the code for a cluster's files must be understandable without its process"
                    + " management, and process management without the cluster operations");

    @ArchTest
    static final ArchRule clusterSubpackagesDoNotDependOnParentPackage = noClasses()
            .that()
            .resideInAPackage("kvctl.cluster.*..")
            .and()
            .resideOutsideOfPackage("kvctl.cluster.junit")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("kvctl.cluster")
            .because("the lower-level packages must be understandable without the cluster operations that are"
                    + " built on them");

    @ArchTest
    static final ArchRule onlyTheExtensionDependsOnJunit = noClasses()
            .that()
            .resideOutsideOfPackage("kvctl.cluster.junit")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("kvctl.cluster.junit", "org.junit..", "org.opentest4j..")
            .because("JUnit is on the class path only if the application provides it");

    @ArchTest
    static final ArchRule cliAndClusterDoNotCallSleepDirectly = noClasses()
            .that()
            .resideInAnyPackage(TOOL_PACKAGES)
            .or()
            .resideInAPackage("kvctl.cluster..")
            .and()
            .doNotHaveSimpleName("Poll")
            .should()
            .callMethod(Thread.class, "sleep", long.class)
            .orShould()
            .callMethod(TimeUnit.class, "sleep", long.class)
            .because("hand-written wait loops tend to miss the timeout, interruption or Ctrl-C, all of which"
                    + " Cancellation.pollUntil and Poll.until handle");

    @ArchTest
    static final ArchRule nodeSubpackagesDoNotDependOnStartupCode = noClasses()
            .that()
            .resideInAPackage("kvctl.node.*..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("kvctl.node")
            .because("the components are wired together in one place, and tests wire them together differently");

    @ArchTest
    static final ArchRule nothingDependsOnCli = noClasses()
            .that()
            .resideOutsideOfPackage("kvctl.cli..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("kvctl.cli..")
            .because("the CLI is the outermost layer and only one of several interfaces to the system");

    @ArchTest
    static final ArchRule cliSubpackagesDoNotDependOnCommandTree = noClasses()
            .that()
            .resideInAPackage("kvctl.cli.*..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("kvctl.cli")
            .because("the command tree depends on every command, and so would any class that depends on the tree;"
                    + " commands get what they need through their constructors");

    @ArchTest
    static final ArchRule cliIsLayered = layeredArchitecture()
            .consideringOnlyDependenciesInLayers()
            .layer("program")
            .definedBy("kvctl.program..")
            .layer("ops")
            .definedBy("kvctl.ops..")
            .layer("lab")
            .definedBy("kvctl.lab..")
            .layer("grader")
            .definedBy("kvctl.grader..")
            .layer("views")
            .definedBy("kvctl.views..")
            .layer("shell")
            .definedBy("kvctl.cli.core..")
            .layer("command")
            .definedBy("kvctl.cli.command..")
            .whereLayer("program")
            .mayNotAccessAnyLayer()
            .whereLayer("ops")
            .mayOnlyAccessLayers("program")
            .whereLayer("lab")
            .mayOnlyAccessLayers("program", "ops")
            .whereLayer("grader")
            .mayOnlyAccessLayers("program", "ops", "lab")
            .whereLayer("views")
            .mayOnlyAccessLayers("program", "ops", "lab")
            .whereLayer("shell")
            .mayOnlyAccessLayers("program", "ops")
            .because("each group of packages must be understandable without the groups above it");

    @ArchTest
    static final ArchRule programSupportIsLayered = layeredArchitecture()
            .consideringOnlyDependenciesInLayers()
            .layer("host")
            .definedBy("kvctl.program.host")
            .layer("tcp")
            .definedBy("kvctl.program.tcp")
            .layer("process")
            .definedBy("kvctl.program.process")
            .layer("grader")
            .definedBy("kvctl.grader")
            .whereLayer("host")
            .mayNotAccessAnyLayer()
            .whereLayer("tcp")
            .mayOnlyAccessLayers("host")
            .whereLayer("process")
            .mayOnlyAccessLayers("host", "tcp")
            .whereLayer("grader")
            .mayOnlyAccessLayers("host", "process")
            .because("the host must work the same in a process of its own and inside the grader");

    @ArchTest
    static final ArchRule cliPackagesHaveNoCycles = slices().matching("kvctl.[cli|ops|lab|views].(**)")
            .should()
            .beFreeOfCycles()
            .because("packages that depend on each other cannot be read or changed separately");

    @ArchTest
    static final ArchRule raftDoesNotDependOnClientProtocol = noClasses()
            .that()
            .resideInAnyPackage("kvctl.raft..", "kvctl.sim..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("kvctl.protocol..", "kvctl.client..", "kvctl.check..")
            .because("Raft replicates opaque bytes, whose meaning is defined by higher layers");

    @ArchTest
    static final ArchRule clientProtocolDoesNotDependOnRaft = noClasses()
            .that()
            .resideInAnyPackage("kvctl.protocol..", "kvctl.client..", "kvctl.check..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("kvctl.raft..", "kvctl.sim..")
            .because("a client must not depend on how the servers reach consensus");

    /**
     * Requires the linearizability checker to be a pure function of the history that it is given. Only the classes that
     * record histories may use the client. {@code Txn} is allowed everywhere, because it is plain data within a
     * history.
     */
    @ArchTest
    static final ArchRule checkerIsDeterministicAndIndependentOfClient = noClasses()
            .that(resideInAPackage("kvctl.check..")
                    .and(DescribedPredicate.describe(
                            "are not history recorders",
                            each -> !each.getName().matches("kvctl.check.(Recorder|TxnWorkload)\\b.*"))))
            .should()
            .dependOnClassesThat(ioAndConcurrencyClassPredicate()
                    .or(resideInAnyPackage("kvctl.client..", "kvctl.protocol..")
                            .and(not(JavaClass.Predicates.belongToAnyOf(Txn.class)))))
            .orShould()
            .accessTargetWhere(are(nondeterministicAccessPredicate()))
            .because("a verdict must depend only on the history, and the checker must also work on histories from"
                    + " other systems");

    @ArchTest
    static final ArchRule storageDependsOnlyOnRaftAndPlatformFiles = noClasses()
            .that()
            .resideInAPackage("kvctl.storage..")
            .should()
            .dependOnClassesThat(resideInAPackage("kvctl..")
                    .and(not(resideInAnyPackage("kvctl.storage..", "kvctl.raft..", "kvctl.platform"))))
            .because("storage implements the Raft core's interfaces and must not depend on its callers");

    @ArchTest
    static final ArchRule storageIsLayered = layeredArchitecture()
            .consideringOnlyDependenciesInLayers()
            .layer("common")
            .definedBy("kvctl.storage.common")
            .layer("wal")
            .definedBy("kvctl.storage.wal")
            .layer("engine")
            .definedBy("kvctl.storage.engine")
            .layer("memtable")
            .definedBy("kvctl.storage.memtable")
            .layer("xodus")
            .definedBy("kvctl.storage.xodus")
            .layer("upgrade")
            .definedBy("kvctl.storage.upgrade")
            .layer("facade")
            .definedBy("kvctl.storage")
            .whereLayer("common")
            .mayNotAccessAnyLayer()
            .whereLayer("wal")
            .mayOnlyAccessLayers("common")
            .whereLayer("engine")
            .mayOnlyAccessLayers("common")
            .whereLayer("memtable")
            .mayOnlyAccessLayers("common", "engine")
            .whereLayer("xodus")
            .mayOnlyAccessLayers("common", "engine")
            .whereLayer("facade")
            .mayNotBeAccessedByAnyLayer()
            .because("the log, the memtables and the engine must each be understandable without the others");

    /** The top-level classes of the client's layers, lowest first. They share a package to remain package-private. */
    private static final List<String> CLIENT_LAYERS = List.of(
            // Values
            "ClientConfig Credentials KvException NodeVerifier Reads RequestId Result SessionWatermark SharedDeadline"
                    + " StarvationMonitor Timeouts TlsEngineFactory",
            // Transport
            "ClientFuture FutureCopies HostNameCheck HostNameLink LocalProcess SocketLink SocketTransport"
                    + " IoThreadWatchdog RequestIdHolder SslContextEngineFactory TaskScheduler TlsChannel Transport",
            // Links
            "ConnectionManager ConnectionProbe ForwardableLink LatencySampler NodeDialer NodeLink ReadLatency",
            // Call state
            "Call ClientErrors ClientEventListener DeduplicationSession LoggingEventListener NodeQueue OutcomeTracker",
            // Policies
            "CallRouter FlowController MetadataRefresher RetryPolicy SessionManager",
            // Dispatch
            "CallDispatcher CallRetrier CallSubmitter NodeChooser TimeoutExtender",
            // Watches
            "GroupWatchStream ShardFeed WatchCursor WatchMultiplexer WatchPoller WatchPosition WatchSubscription",
            // API
            "AbandonedWrites AdminClient CursorReadFuture InternalClientBuilder KeyValueOperations KvClient KvLock LockAcquisition"
                    + " Programs RequestTracing Scan ScanMerger Watch package-info");

    @ArchTest
    static void clientIsLayered(JavaClasses all) {
        JavaClasses client = all.that(resideInAPackage("kvctl.client"));
        assertThat(client).as("classes in no layer").noneMatch(each -> clientLayerOf(each) < 0);
        assertThat(client.stream()
                        .flatMap(each -> each.getDirectDependenciesFromSelf().stream())
                        .filter(use -> clientLayerOf(use.getTargetClass()) > clientLayerOf(use.getOriginClass())))
                .as("dependencies on a higher layer")
                .isEmpty();
    }

    /** Returns the index of a class's layer in {@link #CLIENT_LAYERS}, or -1 if it has none. */
    private static int clientLayerOf(JavaClass type) {
        String name = type.getBaseComponentType().getName().replaceAll("^kvctl\\.client\\.|\\$.*", "");
        return IntStream.range(0, CLIENT_LAYERS.size())
                .filter(layer -> List.of(CLIENT_LAYERS.get(layer).split(" ")).contains(name))
                .findFirst()
                .orElse(-1);
    }

    @ArchTest
    static final ArchRule onlyDispatcherChangesCalls = noClasses()
            .that()
            .haveNameNotMatching(
                    "kvctl\\.client\\.(Call|CallDispatcher|CallRetrier|NodeChooser|NodeQueue|OutcomeTracker|TimeoutExtender)")
            .should()
            .setFieldWhere(target(owner(nameMatching("kvctl\\.client\\.(Call|NodeQueue)"))))
            .orShould()
            .callMethodWhere(target(owner(nameMatching("kvctl\\.client\\.(Call|NodeQueue|OutcomeTracker)")))
                    .and(target(nameMatching("(transitionTo|build|add|remove|move|on|resolve).*"))))
            .because("a call has one owner, and the policies return decisions");

    @ArchTest
    static final ArchRule onlySchedulerSetsClientTimer = noClasses()
            .that()
            .resideInAPackage("kvctl.client")
            .and()
            .doNotHaveSimpleName("TaskScheduler")
            .should()
            .callMethodWhere(target(nameMatching("wakeAt")))
            .because("a transport has one timer, so a second user would cancel the first one's");

    @ArchTest
    static final ArchRule clientDoesNotDependOnSlowLoadingLibraries = noClasses()
            .that()
            .resideInAPackage("kvctl.client..")
            .should()
            .transitivelyDependOnClassesThat()
            .resideInAnyPackage(NETTY, JACKSON, JLINE, SLF4J, LOGBACK, XODUS)
            .because("a one-shot get must start and finish in under 100 ms, and loading any of these libraries"
                    + " takes longer than that");

    @ArchTest
    static final ArchRule libraryCodeDoesNotFormatInTheDefaultLocale = noClasses()
            .that()
            .resideInAnyPackage(
                    "kvctl.client..",
                    "kvctl.check..",
                    "kvctl.cluster..",
                    "kvctl.protocol..",
                    "kvctl.text..",
                    "kvctl.node.topology..")
            .should()
            .accessTargetWhere(DescribedPredicate.describe(
                    "the default locale is used",
                    access -> access.getTarget()
                            .getFullName()
                            .matches("java\\..*\\.(formatted\\(|(format|printf)\\(java\\.lang\\.String,).*")))
            .because("library code runs in the user's JVM, whose locale may use non-ASCII digits; only kvctl's own"
                    + " processes set the default to Locale.ROOT");

    @ArchTest
    static final ArchRule ownClientsTurnLoggingOff = classes()
            .that(
                    DescribedPredicate.describe(
                            "create a client that connects over TCP",
                            (JavaClass each) -> !each.getPackageName().equals("kvctl.client")
                                    && each.getMethodCallsFromSelf().stream()
                                            .anyMatch(
                                                    call -> call.getTarget()
                                                            .getFullName()
                                                            .matches(
                                                                    "kvctl\\.client\\.(KvClient\\.connect\\(.*|.*Builder\\.build\\(\\))"))))
            .should()
            .callMethod("kvctl.client.KvClient$Builder", "logging", "boolean")
            .because("the client's log messages would appear on the standard error of commands and of users' tests");

    /** Reads the class files, because ArchUnit does not see string constants. */
    @ArchTest
    static void onlyPlatformClassesKnowTheOperatingSystem(JavaClasses all) throws IOException {
        // The grader's script for users begins with #!/bin/sh.
        Pattern forbidden = Pattern.compile("/proc\\b|(?<!#!)/bin/sh|PosixFile|os\\.name|com/sun/jna");
        List<String> violations = new ArrayList<>();
        for (JavaClass each : all.that(not(resideInAnyPackage("kvctl.platform", "kvctl.cluster.platform")))) {
            try (InputStream in =
                    each.getSource().orElseThrow().getUri().toURL().openStream()) {
                String constants = new String(in.readAllBytes(), StandardCharsets.ISO_8859_1);
                forbidden
                        .matcher(constants)
                        .results()
                        .forEach(use -> violations.add(each.getName() + ": " + use.group()));
            }
        }
        assertThat(violations).isEmpty();
    }

    @ArchTest
    static final ArchRule filesAreRenamedAndSyncedPortably = noClasses()
            .that()
            .resideOutsideOfPackage("kvctl.platform")
            .should()
            .accessTargetWhere(DescribedPredicate.describe(
                    "a file is renamed or synced",
                    access -> access.getTarget()
                            .getFullName()
                            .matches("java\\..*\\.(Files\\.move|File\\.renameTo|FileDescriptor\\.sync)\\(.*")))
            .because("Windows needs retries, and macOS needs a flush of the drive");

    @ArchTest
    static final ArchRule onlyTheBuilderConstructsServiceSettings = noClasses()
            .that()
            .haveNameNotMatching(".*\\.(ServiceBuilder|Topology\\$Service)")
            .should()
            .callConstructorWhere(target(owner(nameMatching(".*\\.Topology\\$Service"))))
            .because("a released constructor still compiles when a setting is added, and would drop it");

    @ArchTest
    static final ArchRule topLevelPackagesHaveNoCycles = slices().matching("kvctl.(*)..")
            .should()
            .beFreeOfCycles()
            .because("a layer must not depend on a layer above it");

    private static ArchRule restrictLibraryTo(String allowedPackage, String library, String reason) {
        return noClasses()
                .that()
                .resideOutsideOfPackage(allowedPackage)
                .should()
                .dependOnClassesThat()
                .resideInAPackage(library)
                .because(reason);
    }

    private static DescribedPredicate<JavaClass> ioAndConcurrencyClassPredicate() {
        return resideInAnyPackage(
                        "java.net..",
                        "java.nio.file..",
                        "java.nio.channels..",
                        "java.util.concurrent..",
                        "java.util.logging..",
                        "org.slf4j..",
                        "javax..")
                .and(not(type(TimeUnit.class)))
                .or(DescribedPredicate.describe(
                        "files, threads and loggers",
                        each -> Set.of(
                                        "java.io.File",
                                        "java.io.FileInputStream",
                                        "java.io.FileOutputStream",
                                        "java.io.FileReader",
                                        "java.io.FileWriter",
                                        "java.io.RandomAccessFile",
                                        "java.lang.Process",
                                        "java.lang.ProcessBuilder",
                                        "java.lang.Runtime",
                                        "java.lang.System$Logger",
                                        "java.lang.Thread",
                                        "java.lang.ThreadLocal",
                                        "java.util.Timer",
                                        "java.security.SecureRandom",
                                        "java.time.Clock")
                                .contains(each.getName())))
                .as("sockets, files, threads, locks or loggers");
    }

    private static DescribedPredicate<JavaAccess<?>> nondeterministicAccessPredicate() {
        Map<String, Set<String>> banned = Map.ofEntries(
                Map.entry(
                        "java.lang.System",
                        Set.of(
                                "currentTimeMillis",
                                "nanoTime",
                                "getenv",
                                "getProperty",
                                "identityHashCode",
                                "getLogger",
                                "out",
                                "err")),
                Map.entry("java.lang.Math", Set.of("random")),
                Map.entry("java.lang.StrictMath", Set.of("random")),
                Map.entry("java.util.UUID", Set.of("randomUUID")),
                Map.entry("java.util.random.RandomGenerator", Set.of("getDefault")),
                Map.entry("java.time.Instant", Set.of("now")),
                Map.entry("java.time.LocalDate", Set.of("now")),
                Map.entry("java.time.LocalDateTime", Set.of("now")),
                Map.entry("java.time.ZonedDateTime", Set.of("now")));
        DescribedPredicate<AccessTarget> isBanned = DescribedPredicate.describe(
                "a banned method or field",
                to -> banned.getOrDefault(to.getOwner().getName(), Set.of()).contains(to.getName())
                        || Set.of("parallel", "parallelStream").contains(to.getName()));
        return DescribedPredicate.describe(
                "clocks, unseeded randomness, the environment or parallel streams",
                access -> target(isBanned).test(access) || isUnseededRandom(access));
    }

    /**
     * Returns whether the call creates a random number generator without a seed, or shuffles a list without being given
     * a generator.
     */
    private static boolean isUnseededRandom(JavaAccess<?> access) {
        String call = access.getTarget().getFullName();
        return call.equals("java.util.Random.<init>()")
                || call.equals("java.util.SplittableRandom.<init>()")
                || call.equals("java.util.Collections.shuffle(java.util.List)");
    }
}
