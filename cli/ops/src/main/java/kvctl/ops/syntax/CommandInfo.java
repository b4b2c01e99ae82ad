package kvctl.ops.syntax;

import static kvctl.ops.syntax.ClusterEffect.BREAKS;
import static kvctl.ops.syntax.ClusterEffect.CHANGES;
import static kvctl.ops.syntax.ClusterEffect.MOVES;
import static kvctl.ops.syntax.ClusterEffect.READS;
import static kvctl.ops.syntax.ClusterEffect.WRITES;
import static kvctl.ops.syntax.CommandInfo.Trait.BUILT_IN_STORE_ONLY;
import static kvctl.ops.syntax.CommandInfo.Trait.CLUSTER_OPERAND;
import static kvctl.ops.syntax.CommandInfo.Trait.CONTINUES_SCRIPT;
import static kvctl.ops.syntax.CommandInfo.Trait.FULL_JIT;
import static kvctl.ops.syntax.CommandInfo.Trait.INTERACTIVE;
import static kvctl.ops.syntax.CommandInfo.Trait.LARGE_HEAP;
import static kvctl.ops.syntax.CommandInfo.Trait.MAX_WAIT;
import static kvctl.ops.syntax.CommandInfo.Trait.NO_CLUSTER;
import static kvctl.ops.syntax.CommandInfo.Trait.NO_RESULT;
import static kvctl.ops.syntax.CommandInfo.Trait.STORES_VALUE;
import static kvctl.ops.syntax.CommandInfo.Trait.SYSTEM_SHELL;
import static kvctl.ops.syntax.CommandInfo.Trait.WEB_UI;
import static kvctl.ops.syntax.InterruptPolicy.BULK_WRITE;
import static kvctl.ops.syntax.InterruptPolicy.FAULT;
import static kvctl.ops.syntax.InterruptPolicy.PROCESS_CONTROL;
import static kvctl.ops.syntax.InterruptPolicy.QUICK;
import static kvctl.ops.syntax.InterruptPolicy.READ;
import static kvctl.ops.syntax.InterruptPolicy.RECONFIGURATION;
import static kvctl.ops.syntax.InterruptPolicy.REPEATABLE;
import static kvctl.ops.syntax.InterruptPolicy.SAVE;
import static kvctl.ops.syntax.InterruptPolicy.SERVICE;
import static kvctl.ops.syntax.InterruptPolicy.WORKLOAD;
import static kvctl.ops.syntax.InterruptPolicy.WRITE;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * All commands and their metadata, in the order of the help. The command tree, help, suggestions, the web UI, recordings
 * and {@code cli/docs/commands.md} are derived from it. A new command needs a constant here, and the compiler then asks
 * for its case in {@code CommandFactory}.
 */
public enum CommandInfo {
    CLUSTER(HelpGroup.CLUSTERS, "cluster", READS, QUICK),
    CLUSTER_UP(CLUSTER, "up", CHANGES, PROCESS_CONTROL, MAX_WAIT, CLUSTER_OPERAND),
    CLUSTER_DOWN(CLUSTER, "down", CHANGES, PROCESS_CONTROL, CLUSTER_OPERAND),
    CLUSTER_RUN(CLUSTER, "run", READS, WORKLOAD, NO_RESULT, NO_CLUSTER, SYSTEM_SHELL),
    CLUSTER_RESTART(CLUSTER, "restart", CHANGES, PROCESS_CONTROL, MAX_WAIT),
    CLUSTER_REPAIR(CLUSTER, "repair", CHANGES, PROCESS_CONTROL, BUILT_IN_STORE_ONLY),
    CLUSTER_RECOVER(CLUSTER, "recover", CHANGES, REPEATABLE, BUILT_IN_STORE_ONLY, FULL_JIT, LARGE_HEAP),
    CLUSTER_STATUS(CLUSTER, "status", READS, READ, CLUSTER_OPERAND),
    CLUSTER_LIST(CLUSTER, "list", READS, QUICK, NO_CLUSTER),
    CLUSTER_USE(CLUSTER, "use", READS, QUICK, NO_CLUSTER),
    CLUSTER_LOGS(CLUSTER, "logs", READS, READ),
    CLUSTER_CERTS(CLUSTER, "certs", WRITES, REPEATABLE, NO_CLUSTER),
    CLUSTER_CLEAN(CLUSTER, "clean", CHANGES, REPEATABLE, NO_CLUSTER),
    CLUSTER_VERIFY(CLUSTER, "verify", READS, READ),
    REPL(HelpGroup.CLUSTERS, "repl", READS, QUICK, INTERACTIVE),
    SETUP(HelpGroup.CLUSTERS, "setup", WRITES, REPEATABLE, NO_CLUSTER),
    COMPLETION(HelpGroup.CLUSTERS, "completion", READS, QUICK, INTERACTIVE, NO_CLUSTER),
    VERSION(HelpGroup.CLUSTERS, "version", READS, QUICK, INTERACTIVE, NO_CLUSTER),
    HELP(HelpGroup.CLUSTERS, "help", READS, QUICK, INTERACTIVE, NO_CLUSTER),

    PUT(HelpGroup.DATA, "put", WRITES, WRITE, WEB_UI, STORES_VALUE),
    GET(HelpGroup.DATA, "get", READS, READ, WEB_UI),
    EDIT(HelpGroup.DATA, "edit", WRITES, WRITE, BUILT_IN_STORE_ONLY, INTERACTIVE),
    APPEND(HelpGroup.DATA, "append", WRITES, WRITE, WEB_UI, STORES_VALUE),
    DELETE(HelpGroup.DATA, "delete", WRITES, BULK_WRITE, WEB_UI),
    CAS(HelpGroup.DATA, "cas", WRITES, WRITE, WEB_UI, STORES_VALUE),
    INCR(HelpGroup.DATA, "incr", WRITES, WRITE, BUILT_IN_STORE_ONLY),
    TTL(HelpGroup.DATA, "ttl", WRITES, WRITE, BUILT_IN_STORE_ONLY),
    PERSIST(HelpGroup.DATA, "persist", WRITES, WRITE, BUILT_IN_STORE_ONLY),
    TXN(HelpGroup.DATA, "txn", WRITES, WRITE, BUILT_IN_STORE_ONLY, STORES_VALUE),
    LOCK(HelpGroup.DATA, "lock", WRITES, WORKLOAD, BUILT_IN_STORE_ONLY, SYSTEM_SHELL),
    SCAN(HelpGroup.DATA, "scan", READS, READ, LARGE_HEAP),
    KEYS(HelpGroup.DATA, "keys", READS, READ, LARGE_HEAP),
    IMPORT(HelpGroup.DATA, "import", WRITES, BULK_WRITE, FULL_JIT),
    EXPORT(HelpGroup.DATA, "export", READS, SAVE, LARGE_HEAP),
    SEND(HelpGroup.DATA, "send", WRITES, WRITE, STORES_VALUE),

    STATUS(HelpGroup.MONITORING, "status", READS, READ),
    DOCTOR(HelpGroup.MONITORING, "doctor", READS, READ, BUILT_IN_STORE_ONLY),
    UI(HelpGroup.MONITORING, "ui", READS, SERVICE, INTERACTIVE),
    TOP(HelpGroup.MONITORING, "top", READS, SERVICE, INTERACTIVE),
    WATCH(HelpGroup.MONITORING, "watch", READS, READ, BUILT_IN_STORE_ONLY),
    LOG(HelpGroup.MONITORING, "log", READS, READ),
    TIMELINE(HelpGroup.MONITORING, "timeline", READS, READ),
    EXPLAIN(HelpGroup.MONITORING, "explain", WRITES, QUICK, BUILT_IN_STORE_ONLY),
    EXPLAIN_PUT(EXPLAIN, "put", WRITES, WRITE, STORES_VALUE),
    EXPLAIN_APPEND(EXPLAIN, "append", WRITES, WRITE, STORES_VALUE),
    EXPLAIN_GET(EXPLAIN, "get", READS, READ),
    EXPLAIN_JOIN(EXPLAIN, "join", MOVES, READ, MAX_WAIT),
    SHARDS(HelpGroup.MONITORING, "shards", READS, READ, BUILT_IN_STORE_ONLY),
    LOCATE(HelpGroup.MONITORING, "locate", READS, READ, BUILT_IN_STORE_ONLY),
    QUERY(HelpGroup.MONITORING, "query", READS, READ, BUILT_IN_STORE_ONLY),

    KILL(HelpGroup.FAULTS, "kill", CHANGES, PROCESS_CONTROL, WEB_UI),
    STOP(HelpGroup.FAULTS, "stop", CHANGES, PROCESS_CONTROL, WEB_UI),
    START(HelpGroup.FAULTS, "start", CHANGES, PROCESS_CONTROL, WEB_UI),
    RESTART(HelpGroup.FAULTS, "restart", CHANGES, PROCESS_CONTROL, MAX_WAIT, WEB_UI),
    PAUSE(HelpGroup.FAULTS, "pause", BREAKS, PROCESS_CONTROL, WEB_UI),
    RESUME(HelpGroup.FAULTS, "resume", CHANGES, PROCESS_CONTROL, WEB_UI),
    PARTITION(HelpGroup.FAULTS, "partition", BREAKS, FAULT, WEB_UI),
    ISOLATE(HelpGroup.FAULTS, "isolate", BREAKS, FAULT, WEB_UI),
    CUT(HelpGroup.FAULTS, "cut", BREAKS, FAULT, WEB_UI),
    DELAY(HelpGroup.FAULTS, "delay", BREAKS, FAULT, WEB_UI),
    DROP(HelpGroup.FAULTS, "drop", BREAKS, FAULT, WEB_UI),
    CLOG(HelpGroup.FAULTS, "clog", BREAKS, FAULT, WEB_UI),
    DUPLICATE(HelpGroup.FAULTS, "duplicate", BREAKS, FAULT, WEB_UI),
    REORDER(HelpGroup.FAULTS, "reorder", BREAKS, FAULT, WEB_UI),
    THROTTLE(HelpGroup.FAULTS, "throttle", BREAKS, FAULT, WEB_UI),
    DISK(HelpGroup.FAULTS, "disk", BREAKS, FAULT, BUILT_IN_STORE_ONLY, WEB_UI),
    CLOCK(HelpGroup.FAULTS, "clock", BREAKS, FAULT, BUILT_IN_STORE_ONLY, WEB_UI),
    CAMPAIGN(HelpGroup.FAULTS, "campaign", CHANGES, RECONFIGURATION, BUILT_IN_STORE_ONLY, WEB_UI),
    CLIENT(HelpGroup.FAULTS, "client", WRITES, QUICK),
    FAULTS(HelpGroup.FAULTS, "faults", READS, READ),
    HEAL(HelpGroup.FAULTS, "heal", CHANGES, FAULT, WEB_UI),
    MEND(HelpGroup.FAULTS, "mend", CHANGES, PROCESS_CONTROL, WEB_UI),

    CHECK(HelpGroup.TESTING, "check", CHANGES, READ, FULL_JIT, LARGE_HEAP),
    CHECK_RUN(CHECK, "run", CHANGES, WORKLOAD),
    CHECK_START(CHECK, "start", CHANGES, WORKLOAD),
    CHECK_STATUS(CHECK, "status", READS, READ),
    CHECK_STOP(CHECK, "stop", CHANGES, WORKLOAD),
    CHECK_ECHO(CHECK, "echo", READS, WORKLOAD),
    NEMESIS(HelpGroup.TESTING, "nemesis", CHANGES, QUICK, FULL_JIT, LARGE_HEAP),
    NEMESIS_RUN(NEMESIS, "run", CHANGES, WORKLOAD, NO_RESULT),
    NEMESIS_START(NEMESIS, "start", CHANGES, WORKLOAD, NO_RESULT),
    NEMESIS_STOP(NEMESIS, "stop", CHANGES, WORKLOAD, NO_RESULT),
    SIMULATE(HelpGroup.TESTING, "simulate", READS, WORKLOAD, NO_CLUSTER, FULL_JIT, LARGE_HEAP),
    VERIFY(HelpGroup.TESTING, "verify", CHANGES, WORKLOAD, NO_CLUSTER, FULL_JIT, LARGE_HEAP),
    BENCH(HelpGroup.TESTING, "bench", WRITES, WORKLOAD, FULL_JIT, LARGE_HEAP),
    BENCH_COMPARE(BENCH, "compare", WRITES, QUICK, NO_CLUSTER),

    LESSON(HelpGroup.LEARNING, "lesson", WRITES, WORKLOAD, INTERACTIVE, CONTINUES_SCRIPT),
    SLOW(HelpGroup.LEARNING, "slow", BREAKS, FAULT, BUILT_IN_STORE_ONLY, WEB_UI),
    SNAPSHOT(HelpGroup.LEARNING, "snapshot", CHANGES, REPEATABLE, BUILT_IN_STORE_ONLY, WEB_UI),
    DEMO(HelpGroup.LEARNING, "demo", WRITES, WORKLOAD, BUILT_IN_STORE_ONLY),

    NODE(HelpGroup.SHARDING, "node", MOVES, QUICK),
    NODE_ADD(NODE, "add", MOVES, REPEATABLE, MAX_WAIT, BUILT_IN_STORE_ONLY),
    NODE_REMOVE(NODE, "remove", MOVES, REPEATABLE, MAX_WAIT, BUILT_IN_STORE_ONLY),
    NODE_REPLACE(NODE, "replace", MOVES, PROCESS_CONTROL, MAX_WAIT, BUILT_IN_STORE_ONLY),
    NODE_RUN(NODE, "run", MOVES, InterruptPolicy.NODE, NO_RESULT, NO_CLUSTER, SYSTEM_SHELL, FULL_JIT, LARGE_HEAP),
    REPLICA(HelpGroup.SHARDING, "replica", MOVES, QUICK, BUILT_IN_STORE_ONLY),
    REPLICA_ADD(REPLICA, "add", MOVES, RECONFIGURATION, MAX_WAIT),
    REPLICA_REMOVE(REPLICA, "remove", MOVES, RECONFIGURATION, MAX_WAIT),
    REPLICA_MOVE(REPLICA, "move", MOVES, RECONFIGURATION, MAX_WAIT),
    REBALANCE(HelpGroup.SHARDING, "rebalance", MOVES, RECONFIGURATION, MAX_WAIT, BUILT_IN_STORE_ONLY, WEB_UI),
    TRANSFER(HelpGroup.SHARDING, "transfer", CHANGES, RECONFIGURATION, BUILT_IN_STORE_ONLY, WEB_UI),
    JOIN(HelpGroup.SHARDING, "join", MOVES, RECONFIGURATION, MAX_WAIT, BUILT_IN_STORE_ONLY, WEB_UI),
    LEAVE(HelpGroup.SHARDING, "leave", MOVES, RECONFIGURATION, MAX_WAIT, BUILT_IN_STORE_ONLY, WEB_UI),
    MOVE(HelpGroup.SHARDING, "move", MOVES, RECONFIGURATION, MAX_WAIT, BUILT_IN_STORE_ONLY, WEB_UI),
    MIGRATE(HelpGroup.SHARDING, "migrate", MOVES, QUICK, BUILT_IN_STORE_ONLY),
    MIGRATE_PAUSE(MIGRATE, "pause", MOVES, RECONFIGURATION, NO_RESULT),
    MIGRATE_RESUME(MIGRATE, "resume", MOVES, RECONFIGURATION, NO_RESULT),
    MIGRATE_SLOW(MIGRATE, "slow", MOVES, RECONFIGURATION, NO_RESULT),
    MIGRATE_THROTTLE(MIGRATE, "throttle", MOVES, RECONFIGURATION, NO_RESULT),
    MIGRATE_CANCEL(MIGRATE, "cancel", MOVES, RECONFIGURATION, MAX_WAIT, NO_RESULT),
    MIGRATIONS(HelpGroup.SHARDING, "migrations", READS, READ, BUILT_IN_STORE_ONLY),

    BACKUP(HelpGroup.OPERATIONS, "backup", READS, SAVE, BUILT_IN_STORE_ONLY),
    RESTORE(HelpGroup.OPERATIONS, "restore", MOVES, InterruptPolicy.RESTORE, BUILT_IN_STORE_ONLY),
    CHECKPOINT(HelpGroup.OPERATIONS, "checkpoint", CHANGES, QUICK),
    CHECKPOINT_SAVE(CHECKPOINT, "save", CHANGES, REPEATABLE),
    CHECKPOINT_RESTORE(CHECKPOINT, "restore", CHANGES, REPEATABLE),
    CHECKPOINT_LIST(CHECKPOINT, "list", READS, QUICK),
    CHECKPOINT_DELETE(CHECKPOINT, "delete", CHANGES, REPEATABLE, NO_RESULT),
    TOPOLOGY(HelpGroup.OPERATIONS, "topology", WRITES, QUICK),
    TOPOLOGY_INIT(TOPOLOGY, "init", WRITES, QUICK, NO_CLUSTER),
    TOPOLOGY_EXPORT(TOPOLOGY, "export", WRITES, QUICK, NO_CLUSTER),

    WAIT(HelpGroup.SCRIPTS, "wait", READS, READ),
    EXPECT(HelpGroup.SCRIPTS, "expect", READS, QUICK),
    EXPECT_ERROR(HelpGroup.SCRIPTS, "expect-error", READS, QUICK),
    SLEEP(HelpGroup.SCRIPTS, "sleep", READS, READ),
    ECHO(HelpGroup.SCRIPTS, "echo", READS, QUICK),
    RECORD(HelpGroup.SCRIPTS, "record", WRITES, QUICK, INTERACTIVE);

    /** The optional properties of a command. */
    enum Trait {
        /** The command accepts {@code --max-wait}. */
        MAX_WAIT,
        /** The command and its subcommands need kvctl's own nodes, and reject a cluster of external programs. */
        BUILT_IN_STORE_ONLY,
        /** The web UI may run the command, which ends without user input and concerns the state that it displays. */
        WEB_UI,
        /** The command displays something or prompts for input, and is left out of recordings. */
        INTERACTIVE,
        /** A script continues with its next line even if the cluster did not behave as the command expected. */
        CONTINUES_SCRIPT,
        /** The command prints no result, so it accepts every output format. */
        NO_RESULT,
        /** The command does not act on the selected cluster. */
        NO_CLUSTER,
        /** The command's arguments, if it has any, say which cluster it acts on. */
        CLUSTER_OPERAND,
        /** The command is typed in a system shell, and not in the REPL. */
        SYSTEM_SHELL,
        /** The command writes a value from its arguments, which a redirection must not cut short. */
        STORES_VALUE,
        /** The command is CPU-intensive, so the launcher enables the optimizing compiler. */
        FULL_JIT,
        /** The command may buffer many values of up to 4 MiB, so the launcher does not limit the heap. */
        LARGE_HEAP
    }

    private final HelpGroup group;
    private final @Nullable CommandInfo parent;
    private final String fullName;
    private final ClusterEffect effect;
    private final InterruptPolicy interruptPolicy;
    private final List<Trait> traits;

    /** Declares a top-level command. */
    CommandInfo(HelpGroup group, String name, ClusterEffect effect, InterruptPolicy interruptPolicy, Trait... traits) {
        this.group = group;
        this.parent = null;
        this.fullName = name;
        this.effect = effect;
        this.interruptPolicy = interruptPolicy;
        this.traits = List.of(traits);
    }

    /** Declares a subcommand. */
    CommandInfo(
            CommandInfo parent, String name, ClusterEffect effect, InterruptPolicy interruptPolicy, Trait... traits) {
        this.group = parent.group;
        this.parent = parent;
        this.fullName = parent.fullName + " " + name;
        this.effect = effect;
        this.interruptPolicy = interruptPolicy;
        this.traits = List.of(traits);
    }

    HelpGroup group() {
        return group;
    }

    @Nullable
    CommandInfo parent() {
        return parent;
    }

    /** Returns the name as it is typed, which for a subcommand includes its parent, as in {@code cluster up}. */
    public String fullName() {
        return fullName;
    }

    /** Returns the command's name without its parent command. */
    public String simpleName() {
        return fullName.substring(fullName.indexOf(' ') + 1);
    }

    public ClusterEffect effect() {
        return effect;
    }

    public InterruptPolicy interruptPolicy() {
        return interruptPolicy;
    }

    public boolean hasMaxWait() {
        return traits.contains(MAX_WAIT);
    }

    public boolean requiresBuiltInStore() {
        return traits.contains(BUILT_IN_STORE_ONLY) || (parent != null && parent.requiresBuiltInStore());
    }

    public boolean isAllowedInWebUi() {
        return traits.contains(WEB_UI);
    }

    /** Returns whether the command, with or without arguments, acts on the cluster that the global options select. */
    public boolean actsOnSelectedCluster(boolean hasArguments) {
        return !traits.contains(NO_CLUSTER) && !(hasArguments && traits.contains(CLUSTER_OPERAND));
    }

    public boolean needsSystemShell() {
        return traits.contains(SYSTEM_SHELL);
    }

    public boolean storesValue() {
        return traits.contains(STORES_VALUE);
    }

    public boolean needsFullJit() {
        return traits.contains(FULL_JIT);
    }

    public boolean needsLargeHeap() {
        return traits.contains(LARGE_HEAP);
    }

    public boolean isInteractive() {
        return traits.contains(INTERACTIVE);
    }

    public boolean continuesScriptAfterFailure() {
        return traits.contains(CONTINUES_SCRIPT);
    }

    /**
     * Returns whether {@code -o raw} must be rejected before the command runs. The command's result has no raw format,
     * and it would be too late to fail once the command has changed the cluster.
     */
    public boolean rejectsRawFormat() {
        return effect.needsTimeToSettle() && !traits.contains(NO_RESULT);
    }
}
