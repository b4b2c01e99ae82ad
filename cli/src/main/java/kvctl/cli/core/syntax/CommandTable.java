package kvctl.cli.core.syntax;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * All that is known of a command beside what it does when it runs. Who adds one adds a line here; the tree of commands, help,
 * suggestions, the page, recordings and {@code cli/commands.md} are made from it. A text that is read once, without reflection,
 * when somebody first asks.
 */
public final class CommandTable {
    /** What a command does to a cluster. */
    public enum Effect {
        /** Nothing. */
        READS,
        /** It changes keys or files, or tidies up behind itself: the next command need not wait for anything. */
        WRITES,
        /** It changes who runs, who leads or what is broken: a script has to wait for what comes of it. */
        CHANGES,
        /** It breaks links, disks or clocks, which nodes notice only after a while. */
        BREAKS,
        /** Shards or replicas are on their way when it ends. */
        MOVES;

        /** A script that goes on at once finds something else than a person does. */
        public boolean takesTime() {
            return this == CHANGES || this == BREAKS || this == MOVES;
        }
    }

    /**
     * Below the first line of each group a line for each command, in the order of the help; those below another command stand below
     * its line, moved in:
     *
     * <pre>
     *   name  {@link Effect}  class  use  : what other tools call it / what they call it where its group has been typed
     *   &gt; what a beginner types first : what that does
     * </pre>
     *
     * The class is one of {@code kvctl.cli}; a star behind it says that the command, with those below it, needs kvctl's own nodes
     * and no program will do. The use is empty, or {@code page}: it may be run on the page of {@code ui}, too; {@code
     * person}: it is for who sits at the prompt, so no recording has it; {@code class}: the same, and a script goes on if
     * the cluster did not play along; or {@code plain}: any format will do, as it has nothing to show.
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
     * A command.
     *
     * @param name with the command before it if it stands below one: {@code cluster up}
     * @param type name of its class, as {@code data.Get}
     * @param needsStore it is refused for a cluster of somebody's own program
     * @param use {@code page}, {@code person}, {@code class}, {@code plain} or nothing
     * @param elsewhere what other tools call it
     * @param elsewhereBelow what they call it where the first of its two words has been typed
     */
    public record Row(
            String name,
            Effect effect,
            String type,
            boolean needsStore,
            String use,
            List<String> elsewhere,
            List<String> elsewhereBelow) {
        /** It ends by itself and is about what the page shows. */
        public boolean isForPage() {
            return use.equals("page");
        }

        /** It shows something to who sits there, or asks. */
        public boolean isForPerson() {
            return use.equals("person") || isForClass();
        }

        /** An audience is waiting for the next line of the script, whatever came of this one. */
        public boolean isForClass() {
            return use.equals("class");
        }

        /** What it has done is told in rows, which have no raw form; and then it is too late to refuse that. */
        public boolean refusesRaw() {
            return effect.takesTime() && !use.equals("plain");
        }

        /** Its name where it stands. */
        public String word() {
            return name.substring(name.indexOf(' ') + 1);
        }
    }

    /**
     * Commands that people look for in the same place.
     *
     * @param name one word
     * @param purpose what they are for
     * @param commands names of those that stand below no other one
     */
    public record Group(String name, String purpose, List<String> commands) {}

    /** What a beginner needs first: a command as it is typed, and what it does. */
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

    /** The commands that a beginner needs first. */
    public static List<First> first() {
        return FIRST;
    }

    /** Those that stand below a command. */
    public static List<Row> below(String name) {
        List<Row> below = new ArrayList<>();
        for (Row row : ROWS.values()) {
            if (row.name().startsWith(name + " ")) {
                below.add(row);
            }
        }
        return below;
    }

    /** A command has this name, and stands below no other one. */
    public static boolean has(String name) {
        return name.indexOf(' ') < 0 && ROWS.containsKey(name);
    }

    /** What is known of the command that these words begin with; null: they begin with none. */
    public static Row of(String... words) {
        Row below = words.length < 2 ? null : ROWS.get(words[0] + " " + words[1]);
        return below != null || words.length == 0 ? below : ROWS.get(words[0]);
    }
}
