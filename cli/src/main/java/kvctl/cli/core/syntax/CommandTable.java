package kvctl.cli.core.syntax;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The registry of all commands and their metadata. Every new command needs a row here. The command tree, help,
 * suggestions, the web UI, recordings and {@code cli/commands.md} are all derived from it. The table is a text block
 * that is parsed once, on first use and without reflection.
 */
public final class CommandTable {
    /** The effect that a command has on a cluster. */
    public enum Effect {
        /** The command does not modify the cluster. */
        READS,
        /** The command modifies keys or files, or cleans up after itself, so the next command does not have to wait. */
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
         * Returns whether the effect takes time to settle, so that a script that continues immediately sees a different
         * state than an interactive user would.
         */
        public boolean takesTime() {
            return this == CHANGES || this == BREAKS || this == MOVES;
        }
    }

    /**
     * The command table. Each help group has a header line, followed by one line per command in help order. Subcommands
     * are indented below their parent:
     *
     * <pre>
     *   name  {@link Effect}  class  tag  : names in other tools / names in other tools after the parent command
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
            = start : clusters of this machine, and this command itself
            cluster       reads    command.cluster.GroupCommands$Cluster
              up          changes  command.cluster.UpCommand                        : up run serve / start run create new
              > cluster up : Start three nodes and a prompt. Leaving it stops them.
              down        changes  command.cluster.DownCommand                      : down shutdown halt / stop halt shutdown
              restart     changes  command.node.RestartCommand
              repair      changes  command.node.RepairCommand*
              status      reads    command.node.StatusCommand                      : / ps info top nodes
              list        reads    command.cluster.ListCommand                      : clusters list / ls
              use         reads    command.cluster.UseCommand                       : use switch connect / switch select
              logs        reads    command.node.LogsCommand                        : logs tail / log tail
              certs       writes   command.cluster.CertsCommand
              clean       changes  command.cluster.CleanCommand
              verify      reads    command.backup.VerifyReplicas
            repl          reads    command.repl.ReplCommand                  person
            setup         writes   command.cluster.SetupCommand
            completion    reads    Completion                     person
            version       reads    VersionCommand                 person : ver
            help          reads    Help                           person : man usage
            = data : keys and their values
            put           writes   command.data.Put                          page   : set add insert write mset setex
              > put KEY VALUE : Store a value under a key.
            get           reads    command.data.Get                          page   : read cat exists mget
              > get KEY : Print the value of a key.
            append        writes   command.data.Append                       page
            delete        writes   command.data.Delete                       page   : del rm remove unset unlink
            cas           writes   command.data.Cas                          page   : setnx
            incr          writes   command.data.Incr*                               : incrby decr decrby increment
            ttl           writes   command.data.Ttl*                                : expire pexpire pttl
            persist       writes   command.data.Ttl$Persist*
            txn           writes   command.data.TxnCommand*                         : multi exec begin transaction
            scan          reads    command.data.Scan                                : ls list dir find range
            keys          reads    command.data.KeyList
            import        writes   command.importexport.Import
            export        reads    command.importexport.Export
            send          writes   command.data.Send
            = look : what the cluster is doing
            status        reads    command.status.Status                            : ps info nodes member members leader leaders state stat stats health healthy ping endpoint
              > status : Show which nodes run, and which of them lead.
            doctor        reads    command.status.Doctor*                           : diagnose checkup
            ui            reads    ui.web.UiCommand                          person : browser gui page web
              > ui : Watch the cluster at work, in a browser.
            top           reads    ui.top.TopCommand                         person
            watch         reads    command.data.WatchCommand*                       : subscribe follow
            log           reads    ui.timeline.LogCommand
            timeline      reads    ui.timeline.TimelineCommand
            explain       writes   ui.timeline.ExplainCommand*
              put         writes   ui.timeline.ExplainCommand$Write
              append      writes   ui.timeline.ExplainCommand$Write
              get         reads    ui.timeline.ExplainCommand$Read
              join        moves    command.shard.ExplainJoin
            shards        reads    command.status.ShardList*                        : partitions slots regions
            locate        reads    command.status.Locate*
            query         reads    command.shard.Query*
            = break : faults on purpose, and their end
            kill          changes  command.node.ProcessCommand              page
              > kill leader-of:KEY : Kill the leader of a key. Another node takes over.
            stop          changes  command.node.ProcessCommand              page
            start         changes  command.node.ProcessCommand              page
              > start all : Start the nodes that do not run.
            restart       changes  command.node.ProcessCommand              page
            pause         breaks   command.node.ProcessCommand              page
            resume        changes  command.node.ProcessCommand              page
            partition     breaks   command.fault.PartitionCommand            page
            isolate       breaks   command.fault.IsolateCommand              page
            cut           breaks   command.fault.LinkCommand                 page
            delay         breaks   command.fault.DelayCommand                page
            drop          breaks   command.fault.LinkCommand                 page
            duplicate     breaks   command.fault.LinkCommand                 page
            reorder       breaks   command.fault.ReorderCommand              page
            clog          breaks   command.fault.LinkCommand                 page
            throttle      breaks   command.fault.ThrottleCommand             page
            disk          breaks   command.fault.DiskCommand*                page
            clock         breaks   command.fault.ClockCommand*               page
            campaign      changes  command.shard.Campaign*                   page   : elect election timeout
            client        writes   command.data.ClientCommand
            faults        reads    command.fault.FaultsCommand
            heal          changes  command.fault.HealCommand                 page
            mend          changes  command.node.MendCommand                  page   : fix recover reset undo
            = judge : does the cluster keep its promises, and how fast is it?
            check         changes  verify.check.CheckCommand
              run         changes  verify.check.CheckCommand$Run
              start       changes  verify.check.CheckCommand$Start
              status      reads    verify.check.CheckCommand$Status
              stop        changes  verify.check.CheckCommand$End
              echo        reads    verify.check.EchoCommand
            nemesis       changes  verify.check.NemesisCommand
              run         changes  verify.check.NemesisCommand$Run           plain
              start       changes  verify.check.NemesisCommand$Start         plain
              stop        changes  verify.check.NemesisCommand$End           plain
            simulate      reads    verify.simulate.SimulateCommand
            verify        changes  verify.suite.VerifyCommand*
            bench         writes   verify.bench.BenchCommand                        : benchmark
              compare     writes   verify.bench.CompareCommand
            = learn : what Raft and less consistency do, shown on the running cluster
            lesson        writes   ui.lesson.LessonCommand                   class
              > lesson : Learn Raft on this cluster: you guess, then it happens.
            slow          breaks   command.fault.SlowCommand*                page
            demo          writes   verify.suite.DemoCommand*
            = nodes : nodes and shards that come, go and move
            node          moves    command.cluster.GroupCommands$Node
              add         moves    command.node.NodeAddCommand*
              remove      moves    command.node.NodeRemoveCommand*
              replace     moves    command.node.NodeReplaceCommand*
              run         moves    command.node.NodeRunCommand               plain
            replica       moves    command.shard.Replica*
              add         moves    command.shard.Replica$Add
              remove      moves    command.shard.Replica$Remove
              move        moves    command.shard.Replica$Move
            rebalance     moves    command.shard.Rebalance*                  page
            transfer      changes  command.shard.Transfer*                   page
            join          moves    command.shard.Join*                       page
            leave         moves    command.shard.Leave*                      page
            move          moves    command.shard.Move*                       page
            migrate       moves    command.shard.Migrate*
              pause       moves    command.shard.Migrate$Pause               plain
              resume      moves    command.shard.Migrate$Resume              plain
              throttle    moves    command.shard.Migrate$Throttle            plain
            migrations    reads    command.shard.Migrations*
            = care : copies of the data, and clusters elsewhere
            backup        reads    command.backup.Backup*
            restore       moves    command.backup.Restore*
            checkpoint    changes  command.cluster.GroupCommands$Checkpoint
              save        changes  command.checkpoint.CheckpointSaveCommand
              restore     changes  command.checkpoint.CheckpointRestoreCommand
              list        reads    command.checkpoint.CheckpointListCommand
              delete      changes  command.checkpoint.CheckpointDeleteCommand    plain
            topology      writes   command.deploy.ExportCommand$Above
              export      writes   command.deploy.ExportCommand
            = scripts : what scripts need besides
            wait          reads    command.script.Wait
            expect        reads    command.script.Expect
            expect-error  reads    command.script.ExpectError
            sleep         reads    command.script.Sleep
            echo          reads    command.script.Echo
            record        writes   command.repl.RecordCommand                person
            """;

    /**
     * The metadata of one command.
     *
     * @param name the full name, which for a subcommand includes its parent, as in {@code cluster up}
     * @param className the name of the command's class relative to {@code kvctl.cli}, such as {@code command.data.Get}
     * @param requiresBuiltInStore whether the command is rejected for a cluster that runs an external program
     * @param tag {@code page}, {@code person}, {@code class}, {@code plain} or the empty string
     * @param synonyms the names that other tools use for the command
     * @param subcommandSynonyms the names that other tools use for the subcommand after its parent command
     */
    public record Row(
            String name,
            Effect effect,
            String type,
            boolean needsStore,
            String use,
            List<String> elsewhere,
            List<String> elsewhereBelow) {
        /**
         * Returns whether the web UI may run the command. Such a command terminates by itself and concerns what the web
         * UI displays.
         */
        public boolean isForPage() {
            return use.equals("page");
        }

        /**
         * Returns whether the command is meant for an interactive user, because it displays something or prompts for
         * input.
         */
        public boolean isForPerson() {
            return use.equals("person") || isForClass();
        }

        /**
         * Returns whether the command is part of a lecture, so that a script continues with its next line even if this
         * one fails.
         */
        public boolean isForClass() {
            return use.equals("class");
        }

        /**
         * Returns whether {@code -o raw} must be rejected before the command runs. Its result has no raw form, and
         * after the change it would be too late to fail.
         */
        public boolean refusesRaw() {
            return effect.takesTime() && !use.equals("plain");
        }

        /** Returns the command's name without its parent command. */
        public String word() {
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
    public record Group(String name, String purpose, List<String> commands) {}

    /** A command that the help overview recommends to beginners, with its description. */
    public record First(String typed, String does) {}

    private static final List<Group> GROUPS = new ArrayList<>();
    private static final Map<String, Row> ROWS = new LinkedHashMap<>();
    private static final List<First> FIRST = new ArrayList<>();

    static {
        String above = "";
        for (String line : TABLE.split("\n")) {
            int colon = line.indexOf(" : ");
            List<String> facts = words(colon < 0 ? line : line.substring(0, colon));
            String behind = colon < 0 ? "" : line.substring(colon + 3);
            switch (facts.get(0)) {
                case "=" -> GROUPS.add(new Group(facts.get(1), behind, new ArrayList<>()));
                case ">" -> FIRST.add(new First(String.join(" ", facts.subList(1, facts.size())), behind));
                default -> {
                    boolean isBelow = line.startsWith(" ");
                    above = isBelow ? above : facts.get(0);
                    add(isBelow ? above + " " + facts.get(0) : above, facts, behind);
                }
            }
        }
    }

    private CommandTable() {}

    private static void add(String name, List<String> facts, String behind) {
        int slash = behind.indexOf('/');
        ROWS.put(
                name,
                new Row(
                        name,
                        Effect.valueOf(facts.get(1).toUpperCase(Locale.ROOT)),
                        facts.get(2).replace("*", ""),
                        facts.get(2).endsWith("*")
                                || name.indexOf(' ') > 0
                                        && of(name.split(" ")[0]).needsStore(),
                        facts.size() > 3 ? facts.get(3) : "",
                        words(slash < 0 ? behind : behind.substring(0, slash)),
                        words(slash < 0 ? "" : behind.substring(slash + 1))));
        if (name.indexOf(' ') < 0) {
            GROUPS.get(GROUPS.size() - 1).commands().add(name);
        }
    }

    private static List<String> words(String text) {
        List<String> words = new ArrayList<>();
        for (String word : text.split(" ")) {
            if (!word.isEmpty()) {
                words.add(word);
            }
        }
        return words;
    }

    public static List<Group> groups() {
        return GROUPS;
    }

    public static Iterable<Row> rows() {
        return ROWS.values();
    }

    /** Returns the commands that the help overview recommends to beginners. */
    public static List<First> first() {
        return FIRST;
    }

    /** Returns the subcommands of the named command. */
    public static List<Row> below(String name) {
        List<Row> below = new ArrayList<>();
        for (Row row : ROWS.values()) {
            if (row.name().startsWith(name + " ")) {
                below.add(row);
            }
        }
        return below;
    }

    /** Returns whether a top-level command with this name exists. */
    public static boolean has(String name) {
        return name.indexOf(' ') < 0 && ROWS.containsKey(name);
    }

    /** Returns the metadata of the command or subcommand that the arguments start with, or null if there is none. */
    public static Row of(String... words) {
        Row below = words.length < 2 ? null : ROWS.get(words[0] + " " + words[1]);
        return below != null || words.length == 0 ? below : ROWS.get(words[0]);
    }
}
