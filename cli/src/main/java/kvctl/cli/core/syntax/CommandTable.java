package kvctl.cli.core.syntax;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The registry of all commands and their metadata. Every new command needs a row here. The command tree, help,
 * suggestions, the web UI, recordings and {@code cli/docs/commands.md} are all derived from it. The table is a text block
 * that is parsed once, on first use and without reflection.
 */
public final class CommandTable {
    /** The effect that a command has on a cluster. */
    public enum ClusterEffect {
        /** The command does not modify the cluster. */
        READS,
        /**
         * The command modifies keys or files, or undoes its own changes to the cluster, so the next command in a script
         * does not have to wait.
         */
        WRITES,
        /**
         * The command changes which nodes run, which nodes lead or which faults are active, so a script must wait for
         * the consequences.
         */
        CHANGES,
        /** The command injects link, disk or clock faults, which nodes detect only after a delay. */
        BREAKS,
        /** The command starts shard or replica migrations that may still be running when it returns. */
        MOVES;

        /**
         * Returns whether the command's effect on the cluster takes time to settle, so that a script that continues
         * immediately sees a different state than an interactive user would.
         */
        public boolean needsTimeToSettle() {
            return this == CHANGES || this == BREAKS || this == MOVES;
        }
    }

    /**
     * The command table. Each help group has a header line, followed by one line per command in help order. Subcommands
     * are indented below their parent:
     *
     * <pre>
     *   = topic  other names of the topic : purpose
     *   name  {@link ClusterEffect}  {@link InterruptPolicy}  class  tag
     * </pre>
     *
     * <p>The class name is relative to {@code kvctl.cli}. A trailing star means that the command and its subcommands
     * need kvctl's own nodes and do not work with an external program. A plus sign gives the command
     * {@code --max-wait}. The optional tag is one of:
     * <ul>
     * <li>{@code page}: the command may also be run from the web UI;
     * <li>{@code person}: the command is for interactive use and is left out of recordings;
     * <li>{@code class}: like {@code person}, and a script continues even if the cluster did not behave as expected;
     * <li>{@code plain}: the command prints no result, so it accepts every output format.
     * </ul>
     */
    private static final String TABLE = """
            = clusters : local clusters and kvctl itself
            cluster       reads    quick           command.cluster.ParentCommands$ClusterParentCommand
              up          changes  process_control command.cluster.ClusterUpCommand+
              down        changes  process_control command.cluster.ClusterDownCommand
              restart     changes  process_control command.node.ClusterRestartCommand+
              repair      changes  process_control command.node.RepairCorruptNodeCommand*
              recover     changes  repeatable      command.recovery.RecoverClusterCommand*
              status      reads    read            command.node.ClusterStatusCommand
              list        reads    quick           command.cluster.ClusterListCommand
              use         reads    quick           command.cluster.ClusterUseCommand
              logs        reads    read            command.node.LogsCommand
              certs       writes   repeatable      command.certs.CertsCommand
              clean       changes  repeatable      command.cluster.ClusterCleanCommand
              verify      reads    read            command.backup.VerifyReplicasCommand
            repl          reads    quick           command.repl.ReplCommand                  person
            setup         writes   repeatable      command.cluster.CdsArchiveSetupCommand
            completion    reads    quick           CompletionCommand              person
            version       reads    quick           VersionCommand                 person
            help          reads    quick           HelpCommand                    person
            = data : keys and their values
            put           writes   write           command.data.PutCommand                   page
            get           reads    read            command.data.GetCommand                   page
            append        writes   write           command.data.AppendCommand                page
            delete        writes   bulk_write      command.data.DeleteCommand                page
            cas           writes   write           command.data.CasCommand                   page
            incr          writes   write           command.data.IncrCommand*
            ttl           writes   write           command.data.TtlCommand*
            persist       writes   write           command.data.TtlCommand$RemoveTtlCommand*
            txn           writes   write           command.data.TxnCommand*
            lock          writes   workload        command.lock.LockCommand*
            scan          reads    read            command.data.ScanCommand
            keys          reads    read            command.data.KeysCommand
            import        writes   bulk_write      command.importexport.ImportKeysCommand
            export        reads    save            command.importexport.ExportKeysCommand
            send          writes   write           command.data.SendMaelstromMessageCommand
            = monitoring look : what the cluster is doing
            status        reads    read            command.status.StatusOverviewCommand
            doctor        reads    read            command.status.DoctorCommand*
            ui            reads    service         ui.web.UiCommand                          person
            top           reads    service         ui.top.TopCommand                         person
            watch         reads    read            command.data.WatchCommand*
            log           reads    read            ui.timeline.RaftLogCommand
            timeline      reads    read            ui.timeline.TimelineCommand
            explain       writes   quick           ui.timeline.ExplainCommand*
              put         writes   write           ui.timeline.ExplainCommand$WriteSubcommand
              append      writes   write           ui.timeline.ExplainCommand$WriteSubcommand
              get         reads    read            ui.timeline.ExplainCommand$ReadSubcommand
              join        moves    read            command.shard.ExplainJoinCommand+
            shards        reads    read            command.status.ShardsCommand*
            locate        reads    read            command.status.LocateCommand*
            query         reads    read            command.shard.QueryConfigurationCommand*
            = faults break : inject and remove faults
            kill          changes  process_control command.node.NodeProcessCommand          page
            stop          changes  process_control command.node.NodeProcessCommand          page
            start         changes  process_control command.node.NodeProcessCommand          page
            restart       changes  process_control command.node.NodeProcessCommand+         page
            pause         breaks   process_control command.node.NodeProcessCommand          page
            resume        changes  process_control command.node.NodeProcessCommand          page
            partition     breaks   fault           command.fault.NetworkPartitionCommand     page
            isolate       breaks   fault           command.fault.IsolateNodesCommand         page
            cut           breaks   fault           command.fault.LinkFaultCommand            page
            delay         breaks   fault           command.fault.DelayMessagesCommand        page
            drop          breaks   fault           command.fault.LinkFaultCommand            page
            clog          breaks   fault           command.fault.LinkFaultCommand            page
            duplicate     breaks   fault           command.fault.LinkFaultCommand            page
            reorder       breaks   fault           command.fault.ReorderMessagesCommand      page
            throttle      breaks   fault           command.fault.ThrottleLinksCommand        page
            disk          breaks   fault           command.fault.DiskFaultCommand*           page
            clock         breaks   fault           command.fault.ClockFaultCommand*          page
            campaign      changes  reconfiguration command.shard.ForceElectionCommand*       page
            client        writes   quick           command.data.ClientPlacementCommand
            faults        reads    read            command.fault.ListFaultsCommand
            heal          changes  fault           command.fault.HealFaultsCommand           page
            mend          changes  process_control command.node.RestoreClusterHealthCommand  page
            = testing judge : check the cluster's guarantees and measure its performance
            check         changes  read            verify.check.CheckCommand
              run         changes  workload        verify.check.CheckCommand$RunSubcommand
              start       changes  workload        verify.check.CheckCommand$StartSubcommand
              status      reads    read            verify.check.CheckCommand$StatusSubcommand
              stop        changes  workload        verify.check.CheckCommand$StopSubcommand
              echo        reads    workload        verify.check.EchoCheckCommand
            nemesis       changes  quick           verify.check.NemesisCommand
              run         changes  workload        verify.check.NemesisCommand$RunSubcommand plain
              start       changes  workload        verify.check.NemesisCommand$StartSubcommand plain
              stop        changes  workload        verify.check.NemesisCommand$StopSubcommand plain
            simulate      reads    workload        verify.simulate.SimulateCommand
            verify        changes  workload        verify.suite.VerifyCommand
            bench         writes   workload        verify.bench.BenchCommand
              compare     writes   quick           verify.bench.BenchCompareCommand
            = learning learn : Raft and weaker consistency, demonstrated on the running cluster
            lesson        writes   workload        ui.lesson.LessonCommand                   class
            slow          breaks   fault           command.fault.SlowMotionCommand*          page
            snapshot      changes  repeatable      command.shard.CompactLogCommand*          page
            demo          writes   workload        verify.suite.DemoCommand*
            = sharding nodes : add, remove and move nodes and shards
            node          moves    quick           command.cluster.ParentCommands$NodeParentCommand
              add         moves    repeatable      command.node.NodeAddCommand+*
              remove      moves    repeatable      command.node.NodeRemoveCommand+*
              replace     moves    process_control command.node.NodeReplaceCommand+*
              run         moves    node            command.node.NodeRunCommand               plain
            replica       moves    quick           command.shard.ReplicaCommand*
              add         moves    reconfiguration command.shard.ReplicaCommand$AddReplicaCommand+
              remove      moves    reconfiguration command.shard.ReplicaCommand$RemoveReplicaCommand+
              move        moves    reconfiguration command.shard.ReplicaCommand$MoveReplicaCommand+
            rebalance     moves    reconfiguration command.shard.RebalanceReplicasCommand+*  page
            transfer      changes  reconfiguration command.shard.TransferLeadershipCommand*  page
            join          moves    reconfiguration command.shard.JoinGroupCommand+*          page
            leave         moves    reconfiguration command.shard.LeaveGroupCommand+*         page
            move          moves    reconfiguration command.shard.MoveShardCommand+*          page
            migrate       moves    quick           command.shard.MigrationControlCommand*
              pause       moves    reconfiguration command.shard.MigrationControlCommand$PauseMigrationsCommand plain
              resume      moves    reconfiguration command.shard.MigrationControlCommand$ResumeMigrationsCommand plain
              slow        moves    reconfiguration command.shard.MigrationControlCommand$SlowMigrationsCommand plain
              throttle    moves    reconfiguration command.shard.MigrationControlCommand$ThrottleMigrationsCommand plain
              cancel      moves    reconfiguration command.shard.CancelMigrationsCommand+ plain
            migrations    reads    read            command.shard.ListMigrationsCommand*
            = operations care : backups, checkpoints, topology files and deployment
            backup        reads    save            command.backup.BackupCommand*
            restore       moves    restore         command.backup.RestoreBackupCommand*
            checkpoint    changes  quick           command.cluster.ParentCommands$CheckpointParentCommand
              save        changes  repeatable      command.checkpoint.CheckpointSaveCommand
              restore     changes  repeatable      command.checkpoint.CheckpointRestoreCommand
              list        reads    quick           command.checkpoint.CheckpointListCommand
              delete      changes  repeatable      command.checkpoint.CheckpointDeleteCommand    plain
            topology      writes   quick           command.deploy.TopologyExportCommand$TopologyParentCommand
              init        writes   quick           command.deploy.TopologyInitCommand
              export      writes   quick           command.deploy.TopologyExportCommand
            = scripts : helper commands for scripts
            wait          reads    read            command.script.WaitCommand
            expect        reads    quick           command.script.ExpectCommand
            expect-error  reads    quick           command.script.ExpectErrorCommand
            sleep         reads    read            command.script.SleepCommand
            echo          reads    quick           command.script.ScriptEchoCommand
            record        writes   quick           command.repl.RecordSessionCommand         person
            """;

    /**
     * The metadata of one command.
     *
     * @param name the full name, which for a subcommand includes its parent, as in {@code cluster up}
     * @param className the name of the command's class relative to {@code kvctl.cli}, such as
     *     {@code command.data.GetCommand}
     * @param requiresBuiltInStore whether the command is rejected for a cluster that runs a user's external program
     * @param tag {@code page} (allowed in the web UI), {@code person} (interactive), {@code class} (a lesson),
     *     {@code plain} (prints no result) or the empty string
     */
    public record CommandInfo(
            String name,
            ClusterEffect effect,
            InterruptPolicy interruptPolicy,
            String className,
            boolean requiresBuiltInStore,
            boolean hasMaxWait,
            String tag) {
        /**
         * Returns whether the web UI may run the command. Such a command terminates without user input and relates to
         * the cluster state that the web UI displays.
         */
        public boolean isAllowedInWebUi() {
            return tag.equals("page");
        }

        /**
         * Returns whether the command is meant for an interactive user, because it displays something or prompts for
         * input.
         */
        public boolean isInteractive() {
            return tag.equals("person") || isLessonCommand();
        }

        /**
         * Returns whether the command runs an interactive lesson, in which case a script continues with its next line
         * even if the command fails.
         */
        public boolean isLessonCommand() {
            return tag.equals("class");
        }

        /**
         * Returns whether {@code -o raw} must be rejected before the command runs. The command's result has no raw
         * format, and it would be too late to fail once the command has changed the cluster.
         */
        public boolean rejectsRawFormat() {
            return effect.needsTimeToSettle() && !tag.equals("plain");
        }

        /** Returns the command's name without its parent command. */
        public String simpleName() {
            return name.substring(name.indexOf(' ') + 1);
        }
    }

    /**
     * A group of related commands in the help.
     *
     * @param name the group's one-word name
     * @param aliases other names that {@code help} accepts for the group
     * @param purpose a short description of what the commands are for
     * @param commands the names of the group's top-level commands
     */
    public record HelpGroup(String name, List<String> aliases, String purpose, List<String> commands) {}

    private static final List<HelpGroup> GROUPS = new ArrayList<>();
    private static final Map<String, CommandInfo> COMMANDS = new LinkedHashMap<>();

    static {
        String parent = "";
        for (String line : TABLE.split("\n")) {
            int colon = line.indexOf(" : ");
            List<String> fields = splitAtSpaces(colon < 0 ? line : line.substring(0, colon));
            if (fields.get(0).equals("=")) {
                List<String> aliases = fields.subList(2, fields.size());
                GROUPS.add(new HelpGroup(fields.get(1), aliases, line.substring(colon + 3), new ArrayList<>()));
            } else {
                boolean isSubcommand = line.startsWith(" ");
                parent = isSubcommand ? parent : fields.get(0);
                addCommand(isSubcommand ? parent + " " + fields.get(0) : parent, fields);
            }
        }
    }

    private CommandTable() {}

    private static void addCommand(String name, List<String> fields) {
        COMMANDS.put(
                name,
                new CommandInfo(
                        name,
                        ClusterEffect.valueOf(fields.get(1).toUpperCase(Locale.ROOT)),
                        InterruptPolicy.valueOf(fields.get(2).toUpperCase(Locale.ROOT)),
                        fields.get(3).replace("*", "").replace("+", ""),
                        fields.get(3).endsWith("*")
                                || name.indexOf(' ') > 0
                                        && lookup(name.split(" ")[0]).requiresBuiltInStore(),
                        fields.get(3).contains("+"),
                        fields.size() > 4 ? fields.get(4) : ""));
        if (name.indexOf(' ') < 0) {
            GROUPS.get(GROUPS.size() - 1).commands().add(name);
        }
    }

    private static List<String> splitAtSpaces(String text) {
        List<String> words = new ArrayList<>();
        for (String word : text.split(" ")) {
            if (!word.isEmpty()) {
                words.add(word);
            }
        }
        return words;
    }

    public static List<HelpGroup> helpGroups() {
        return GROUPS;
    }

    /** Returns the index of the first argument after the global options, or the number of arguments if there is none. */
    public static int indexOfCommand(String... args) {
        for (int i = 0; i < args.length; i++) {
            int equals = args[i].indexOf('=');
            switch (equals < 0 ? args[i] : args[i].substring(0, equals)) {
                case "-c", "--cluster", "--token-file", "--tls", "-o", "--output", "--color", "--timeout" ->
                    i += equals < 0 ? 1 : 0;
                case "-q", "--quiet", "--no-header", "--no-pager", "--debug" -> {}
                default -> {
                    return i;
                }
            }
        }
        return args.length;
    }

    public static List<CommandInfo> subcommandsOf(String name) {
        List<CommandInfo> subcommands = new ArrayList<>();
        for (CommandInfo row : COMMANDS.values()) {
            if (row.name().startsWith(name + " ")) {
                subcommands.add(row);
            }
        }
        return subcommands;
    }

    /** Returns whether a top-level command with this name exists. */
    public static boolean isTopLevelCommand(String name) {
        return name.indexOf(' ') < 0 && COMMANDS.containsKey(name);
    }

    /** Returns the metadata of the command or subcommand that the arguments start with, or null if there is none. */
    public static @Nullable CommandInfo lookup(String... args) {
        CommandInfo subcommand = args.length < 2 ? null : COMMANDS.get(args[0] + " " + args[1]);
        return subcommand != null || args.length == 0 ? subcommand : COMMANDS.get(args[0]);
    }
}
