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
     *   name  {@link ClusterEffect}  class  tag  : names in other tools / names in other tools after the parent command
     *   &gt; starter command for beginners : its description
     * </pre>
     *
     * <p>The class name is relative to {@code kvctl.cli}. A trailing star means that the command and its subcommands
     * need kvctl's own nodes and do not work with an external program. The optional tag is one of:
     * <ul>
     * <li>{@code page}: the command may also be run from the web UI;
     * <li>{@code person}: the command is for interactive use and is left out of recordings;
     * <li>{@code class}: like {@code person}, and a script continues even if the cluster did not behave as expected;
     * <li>{@code plain}: the command prints no result, so it accepts every output format.
     * </ul>
     */
    private static final String TABLE = """
            = start : local clusters and kvctl itself
            cluster       reads    command.cluster.ParentCommands$ClusterParentCommand
              up          changes  command.cluster.ClusterUpCommand                 : up run serve / start run create new
              > cluster up : Start three nodes and a shell. Exiting stops them.
              down        changes  command.cluster.ClusterDownCommand               : down shutdown halt / stop halt shutdown
              restart     changes  command.node.ClusterRestartCommand
              repair      changes  command.node.RepairCorruptNodeCommand*
              status      reads    command.node.ClusterStatusCommand               : / ps info top nodes
              list        reads    command.cluster.ClusterListCommand               : clusters list / ls
              use         reads    command.cluster.ClusterUseCommand                : use switch connect / switch select
              logs        reads    command.node.LogsCommand                        : logs tail / log tail
              certs       writes   command.certs.CertsCommand
              clean       changes  command.cluster.ClusterCleanCommand
              verify      reads    command.backup.VerifyReplicasCommand
            repl          reads    command.repl.ReplCommand                  person
            setup         writes   command.cluster.CdsArchiveSetupCommand
            completion    reads    CompletionCommand              person
            version       reads    VersionCommand                 person : ver
            help          reads    HelpCommand                    person : man usage
            = data : keys and their values
            put           writes   command.data.PutCommand                   page   : set add insert write mset setex
              > put KEY VALUE : Store a value under a key.
            get           reads    command.data.GetCommand                   page   : read cat exists mget
              > get KEY : Print the value of a key.
            append        writes   command.data.AppendCommand                page
            delete        writes   command.data.DeleteCommand                page   : del rm remove unset unlink
            cas           writes   command.data.CasCommand                   page   : setnx
            incr          writes   command.data.IncrCommand*                        : incrby increment
            ttl           writes   command.data.TtlCommand*                         : expire pexpire pttl
            persist       writes   command.data.TtlCommand$RemoveTtlCommand*
            txn           writes   command.data.TxnCommand*                         : multi exec begin transaction
            lock          writes   command.lock.LockCommand*                        : flock mutex
            scan          reads    command.data.ScanCommand                         : ls list dir find range
            keys          reads    command.data.KeysCommand
            import        writes   command.importexport.ImportKeysCommand
            export        reads    command.importexport.ExportKeysCommand
            send          writes   command.data.SendMaelstromMessageCommand
            = look : what the cluster is doing
            status        reads    command.status.StatusOverviewCommand             : ps info nodes member members leader leaders state stat stats health healthy ping endpoint
              > status : Show which nodes are running and which are leaders.
            doctor        reads    command.status.DoctorCommand*                    : diagnose checkup
            ui            reads    ui.web.UiCommand                          person : browser gui page web
              > ui : Watch the cluster at work, in a browser.
            top           reads    ui.top.TopCommand                         person
            watch         reads    command.data.WatchCommand*                       : subscribe follow
            log           reads    ui.timeline.RaftLogCommand
            timeline      reads    ui.timeline.TimelineCommand
            explain       writes   ui.timeline.ExplainCommand*
              put         writes   ui.timeline.ExplainCommand$WriteSubcommand
              append      writes   ui.timeline.ExplainCommand$WriteSubcommand
              get         reads    ui.timeline.ExplainCommand$ReadSubcommand
              join        moves    command.shard.ExplainJoinCommand
            shards        reads    command.status.ShardsCommand*                    : partitions slots regions
            locate        reads    command.status.LocateCommand*
            query         reads    command.shard.QueryConfigurationCommand*
            = break : inject and remove faults
            kill          changes  command.node.NodeProcessCommand          page   : crash
              > kill leader-of:KEY : Kill the leader of a key. Another node takes over.
            stop          changes  command.node.NodeProcessCommand          page
            start         changes  command.node.NodeProcessCommand          page   : revive
            restart       changes  command.node.NodeProcessCommand          page   : reboot
            pause         breaks   command.node.NodeProcessCommand          page   : freeze suspend
            resume        changes  command.node.NodeProcessCommand          page   : unpause unfreeze
            partition     breaks   command.fault.NetworkPartitionCommand     page   : split
            isolate       breaks   command.fault.IsolateNodesCommand         page   : disconnect
            cut           breaks   command.fault.LinkFaultCommand            page
            delay         breaks   command.fault.DelayMessagesCommand        page
            drop          breaks   command.fault.LinkFaultCommand            page
            clog          breaks   command.fault.LinkFaultCommand            page
            duplicate     breaks   command.fault.LinkFaultCommand            page
            reorder       breaks   command.fault.ReorderMessagesCommand      page
            throttle      breaks   command.fault.ThrottleLinksCommand        page
            disk          breaks   command.fault.DiskFaultCommand*           page
            clock         breaks   command.fault.ClockFaultCommand*          page
            campaign      changes  command.shard.ForceElectionCommand*       page
            client        writes   command.data.ClientPlacementCommand
            faults        reads    command.fault.ListFaultsCommand
            heal          changes  command.fault.HealFaultsCommand           page
            mend          changes  command.node.RestoreClusterHealthCommand  page   : fix repair recover reset undo
              > mend : Undo everything you broke: faults, kills and pauses.
            = judge : check the cluster's guarantees and measure its performance
            check         changes  verify.check.CheckCommand
              run         changes  verify.check.CheckCommand$RunSubcommand
              start       changes  verify.check.CheckCommand$StartSubcommand
              status      reads    verify.check.CheckCommand$StatusSubcommand
              stop        changes  verify.check.CheckCommand$StopSubcommand
              echo        reads    verify.check.EchoCheckCommand
            nemesis       changes  verify.check.NemesisCommand
              run         changes  verify.check.NemesisCommand$RunSubcommand plain
              start       changes  verify.check.NemesisCommand$StartSubcommand plain
              stop        changes  verify.check.NemesisCommand$StopSubcommand plain
            simulate      reads    verify.simulate.SimulateCommand
            verify        changes  verify.suite.VerifyCommand
            bench         writes   verify.bench.BenchCommand                        : benchmark
              compare     writes   verify.bench.BenchCompareCommand
            = learn : Raft and weaker consistency, demonstrated on the running cluster
            lesson        writes   ui.lesson.LessonCommand                   class
              > lesson : Learn Raft on this cluster: predict, then watch.
            slow          breaks   command.fault.SlowMotionCommand*          page
            demo          writes   verify.suite.DemoCommand*
            = nodes : add, remove and move nodes and shards
            node          moves    command.cluster.ParentCommands$NodeParentCommand
              add         moves    command.node.NodeAddCommand*
              remove      moves    command.node.NodeRemoveCommand*
              replace     moves    command.node.NodeReplaceCommand*
              run         moves    command.node.NodeRunCommand               plain
            replica       moves    command.shard.ReplicaCommand*
              add         moves    command.shard.ReplicaCommand$AddReplicaCommand
              remove      moves    command.shard.ReplicaCommand$RemoveReplicaCommand
              move        moves    command.shard.ReplicaCommand$MoveReplicaCommand
            rebalance     moves    command.shard.RebalanceReplicasCommand*   page
            transfer      changes  command.shard.TransferLeadershipCommand*  page
            join          moves    command.shard.JoinGroupCommand*           page
            leave         moves    command.shard.LeaveGroupCommand*          page
            move          moves    command.shard.MoveShardCommand*           page
            migrate       moves    command.shard.MigrationControlCommand*
              pause       moves    command.shard.MigrationControlCommand$PauseMigrationsCommand plain
              resume      moves    command.shard.MigrationControlCommand$ResumeMigrationsCommand plain
              slow        moves    command.shard.MigrationControlCommand$SlowMigrationsCommand plain
              throttle    moves    command.shard.MigrationControlCommand$ThrottleMigrationsCommand plain
            migrations    reads    command.shard.ListMigrationsCommand*
            = care : backups, checkpoints and deployment to other machines
            backup        reads    command.backup.BackupCommand*
            restore       moves    command.backup.RestoreBackupCommand*
            checkpoint    changes  command.cluster.ParentCommands$CheckpointParentCommand
              save        changes  command.checkpoint.CheckpointSaveCommand
              restore     changes  command.checkpoint.CheckpointRestoreCommand
              list        reads    command.checkpoint.CheckpointListCommand
              delete      changes  command.checkpoint.CheckpointDeleteCommand    plain
            topology      writes   command.deploy.TopologyExportCommand$TopologyParentCommand
              export      writes   command.deploy.TopologyExportCommand
            = scripts : helper commands for scripts
            wait          reads    command.script.WaitCommand
            expect        reads    command.script.ExpectCommand
            expect-error  reads    command.script.ExpectErrorCommand
            sleep         reads    command.script.SleepCommand
            echo          reads    command.script.ScriptEchoCommand
            record        writes   command.repl.RecordSessionCommand         person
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
     * @param synonyms the names that other tools use for the command
     * @param subcommandSynonyms the names that other tools use for the subcommand after its parent command
     */
    public record CommandInfo(
            String name,
            ClusterEffect effect,
            String className,
            boolean requiresBuiltInStore,
            String tag,
            List<String> synonyms,
            List<String> subcommandSynonyms) {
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
     * @param purpose a short description of what the commands are for
     * @param commands the names of the group's top-level commands
     */
    public record HelpGroup(String name, String purpose, List<String> commands) {}

    /** A command that the help overview recommends to beginners, with its description. */
    public record BeginnerCommand(String commandLine, String description) {}

    private static final List<HelpGroup> GROUPS = new ArrayList<>();
    private static final Map<String, CommandInfo> COMMANDS = new LinkedHashMap<>();
    private static final List<BeginnerCommand> STARTER_COMMANDS = new ArrayList<>();

    static {
        String parent = "";
        for (String line : TABLE.split("\n")) {
            int colon = line.indexOf(" : ");
            List<String> fields = splitAtSpaces(colon < 0 ? line : line.substring(0, colon));
            String afterColon = colon < 0 ? "" : line.substring(colon + 3);
            switch (fields.get(0)) {
                case "=" -> GROUPS.add(new HelpGroup(fields.get(1), afterColon, new ArrayList<>()));
                case ">" ->
                    STARTER_COMMANDS.add(
                            new BeginnerCommand(String.join(" ", fields.subList(1, fields.size())), afterColon));
                default -> {
                    boolean isSubcommand = line.startsWith(" ");
                    parent = isSubcommand ? parent : fields.get(0);
                    addCommand(isSubcommand ? parent + " " + fields.get(0) : parent, fields, afterColon);
                }
            }
        }
    }

    private CommandTable() {}

    private static void addCommand(String name, List<String> fields, String afterColon) {
        int slash = afterColon.indexOf('/');
        COMMANDS.put(
                name,
                new CommandInfo(
                        name,
                        ClusterEffect.valueOf(fields.get(1).toUpperCase(Locale.ROOT)),
                        fields.get(2).replace("*", ""),
                        fields.get(2).endsWith("*")
                                || name.indexOf(' ') > 0
                                        && lookup(name.split(" ")[0]).requiresBuiltInStore(),
                        fields.size() > 3 ? fields.get(3) : "",
                        splitAtSpaces(slash < 0 ? afterColon : afterColon.substring(0, slash)),
                        splitAtSpaces(slash < 0 ? "" : afterColon.substring(slash + 1))));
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

    public static Iterable<CommandInfo> commands() {
        return COMMANDS.values();
    }

    /** Returns the commands that the help overview recommends to beginners. */
    public static List<BeginnerCommand> beginnerCommands() {
        return STARTER_COMMANDS;
    }

    /** Returns the subcommands of the named command. */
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
