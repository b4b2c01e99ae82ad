package kvctl.protocol;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Generates test data for the codecs: at least one frame of every type, with random field values derived from a seed.
 */
final class SampleFrames {
    private final SplittableRandom random;

    SampleFrames(long seed) {
        random = new SplittableRandom(seed);
    }

    List<Frame> allFrames() {
        List<Frame> frames = new ArrayList<>();
        for (Request request : requests()) {
            frames.add(new Frame.Ask(randomLong(), randomLong(), request));
        }
        for (Response response : responses()) {
            frames.add(new Frame.Answer(randomLong(), response));
        }
        for (Hello.Role role : Hello.Role.values()) {
            frames.add(new Hello(
                    role,
                    randomText(),
                    randomInt(),
                    randomText(),
                    randomLong(),
                    randomInt(),
                    randomInt(),
                    0,
                    "",
                    "",
                    0));
        }
        frames.add(Hello.ofClient(randomText(), randomText()).placedAt(1 + randomInt() / 2));
        frames.add(Hello.ofClient(randomText(), randomText()).withToken("t" + randomText()));
        frames.add(Hello.ofClient(randomText(), randomText()).withForwardTo(1 + randomInt() / 2));
        for (HelloReply.Code code : HelloReply.Code.values()) {
            frames.add(new HelloReply.Refused(code, randomText()));
        }
        frames.add(new HelloReply.Accepted(randomInt(), randomText(), randomInt(), randomText(), randomLong(), null));
        frames.add(new HelloReply.Accepted(
                randomInt(), randomText(), randomInt(), randomText(), randomLong(), shardMap()));
        frames.add(new HelloReply.Accepted(Hello.VERSION, "demo", 1, "n1", 7, null, 4_000_000_000L));
        frames.add(new Frame.Peer(new BytesReader(randomBytes())));
        frames.add(new Frame.Failure(randomText()));
        return frames;
    }

    private List<Request> requests() {
        List<Request> requests = new ArrayList<>();
        for (Op op : Op.values()) {
            if (op.readsKey()) {
                requests.add(new Request.Get(op, randomBytes()));
            } else if (op.writes()) {
                requests.add(Request.Write.of(op, requestId(), randomBytes(), randomLong(), randomBytes()));
            }
        }
        requests.addAll(List.of(
                new Request.Scan(random.nextInt(Limits.MAX_SHARDS), randomBytes(), randomBytes(), randomInt()),
                new Request.MergedScan(
                        List.of(0, random.nextInt(Limits.MAX_SHARDS)), randomBytes(), randomBytes(), randomInt()),
                new Request.ReadAs(new Request.Get(randomBytes()), randomReadConsistency()),
                new Request.GetMany(List.of(randomBytes(), randomBytes()), random.nextBoolean()),
                new Request.ReadAs(new Request.GetMany(List.of(randomBytes()), true), randomReadConsistency()),
                new Request.ReadAs(
                        new Request.Scan(random.nextInt(Limits.MAX_SHARDS), randomBytes(), randomBytes(), randomInt()),
                        randomReadConsistency()),
                new Request.AckBy(new Request.Append(requestId(), randomBytes(), randomBytes()), Ack.LEADER),
                new Request.AckBy(new Request.Delete(requestId(), randomBytes()), Ack.QUORUM),
                new Request.ReadSnapshot(random.nextInt(Limits.MAX_SHARDS), random.nextLong(), randomBytes()),
                new Request.Restore(
                        requestId(), random.nextInt(Limits.MAX_SHARDS), randomLong(), List.of(row(), row())),
                new Request.Restore(requestId(), 0, randomLong(), List.of(row(), rowWithTtl())),
                new Request.ReadSessions(0, randomLong(), new SavedSessions.Id(randomLong(), random.nextLong())),
                new Request.RestoreSessions(random.nextInt(Limits.MAX_SHARDS), savedSessions()),
                new Request.Transact(requestId(), txn()),
                new Request.PutMany(
                        requestId(), List.of(randomBytes(), randomBytes()), List.of(randomBytes(), randomBytes())),
                new Request.Watch(
                        random.nextInt(Limits.MAX_SHARDS),
                        KeyEvent.Scope.PREFIX,
                        randomBytes(),
                        Request.Watch.NOW,
                        randomLong()),
                new Request.Watch(0, KeyEvent.Scope.MESSAGES, randomBytes(), randomInt(), randomLong())));
        requests.addAll(watchStreamRequests());
        requests.addAll(adminRequests());
        return requests;
    }

    private List<Request> watchStreamRequests() {
        return List.of(
                new Request.PollStream(
                        randomInt(),
                        random.nextLong(),
                        randomLong(),
                        List.of(
                                new Request.PollStream.ShardPosition(0, Request.Watch.NOW),
                                new Request.PollStream.ShardPosition(random.nextInt(Limits.MAX_SHARDS), randomInt())),
                        List.of(new WatchTarget(KeyEvent.Scope.KEY, randomBytes())),
                        List.of(new WatchTarget(KeyEvent.Scope.MESSAGES, randomBytes())),
                        randomLong()),
                new Request.InterruptPoll(randomInt(), random.nextLong(), randomLong()));
    }

    private Response streamUpdate() {
        return new Response.StreamUpdate(
                randomLong(),
                List.of(
                        new Response.StreamUpdate.Range(0, randomLong(), randomLong(), Request.Watch.NOW, List.of()),
                        new Response.StreamUpdate.Range(1, randomLong(), randomLong(), randomInt(), keyEvents())),
                List.of(random.nextInt(Limits.MAX_SHARDS)),
                randomLong(),
                randomText());
    }

    private List<Request> adminRequests() {
        return List.of(
                new Request.GetMap(),
                new Request.GetStatus(),
                new Request.TransferLeadership(randomInt(), randomInt()),
                new Request.Reconfigure(
                        randomLong(), random.nextLong(), randomLong(), random.nextBoolean(), randomAddGroupChange()),
                new Request.Reconfigure(
                        randomLong(), randomLong(), 0, false, new Change.Leave(List.of(randomText(), randomText()))),
                new Request.Reconfigure(
                        randomLong(), randomLong(), 0, false, new Change.Move(randomInt(), randomText())),
                new Request.GetConfiguration(randomLong()),
                new Request.SetMigrationSettings(null, 1 + randomLong() / 2),
                new Request.SetMigrationSettings(true, 0),
                new Request.CancelMigrations(7),
                new Request.SetMigrationSettings(false, -1),
                new Request.SetMigrationSettings(false, -1, MigrationPhase.FREEZE, -1),
                new Request.SetMigrationSettings(null, -1, null, ShardMap.MigrationSettings.MAX_PHASE_DELAY_MS),
                new Request.GetMigrations(),
                new Request.GetShards(),
                new Request.GetVersion(),
                new Request.GetDiagnostics(randomLong()),
                new Request.GetEntryTexts(random.nextInt(Limits.MAX_ENTRY_SUMMARIES + 1)),
                new Request.Campaign(randomInt()),
                new Request.CompactLog(1),
                new Request.CasValue(requestId(), randomBytes(), randomBytes(), randomBytes()),
                new Request.Send(randomBytes()),
                new Request.Explain(random.nextLong(), new Request.Get(randomBytes())),
                new Request.Explain(random.nextLong(), new Request.Append(requestId(), randomBytes(), randomBytes())),
                new Request.GetTrace(random.nextLong()),
                new Request.InjectFault(randomText(), randomText(), faultRules(), randomLong(), random.nextLong()),
                new Request.HealFaults(randomText()),
                new Request.GetHostHealth(),
                new Request.NoteBackup(),
                new Request.GetMemoryUsage(),
                new Request.ListFaults(),
                new Request.SendProbe(randomInt(), randomLong()),
                new Request.GetProbes());
    }

    private List<Response> responses() {
        List<Response> responses = new ArrayList<>(List.of(
                new Response.Value(randomBytes(), randomLong(), randomInt(), randomLong()),
                new Response.NotFound(randomLong(), randomInt(), randomLong()),
                new Response.Written(
                        randomLong(), random.nextInt(Limits.MAX_VALUE_BYTES + 1), randomInt(), randomLong()),
                new Response.Unchanged(randomLong(), randomLong(), randomInt(), randomLong()),
                new Response.Page(List.of(row(), row()), random.nextBoolean(), randomLong(), randomInt(), randomLong()),
                new Response.MergedPage(List.of(row()), randomBytes(), List.of(7L, -1L), randomInt(), randomLong(), 0),
                new Response.MergedPage(List.of(row(), rowWithTtl()), new byte[0], List.of(0L), randomInt(), 0, 0),
                new Response.MergedPage(List.of(rowWithTtl()), new byte[0], List.of(1L), 1, 2, 3),
                new Response.ViewPage(
                        random.nextLong(),
                        new Response.Page(List.of(row()), true, randomLong(), randomInt(), randomLong())),
                new Response.Counted(randomLong(), randomBytes(), randomLong(), randomInt(), randomLong()),
                new Response.WeakRead(
                        randomConsistencyLevel(),
                        new Response.Counted(randomLong(), randomBytes(), randomLong(), randomInt(), randomLong()),
                        randomLong(),
                        0,
                        1),
                new Response.Page(List.of(), random.nextBoolean(), randomLong(), randomInt(), randomLong()),
                new Response.WeakRead(
                        randomConsistencyLevel(),
                        new Response.Value(randomBytes(), randomLong(), randomInt(), randomLong()),
                        randomLong(),
                        -1,
                        0),
                new Response.WeakRead(
                        randomConsistencyLevel(),
                        new Response.NotFound(randomLong(), randomInt(), randomLong()),
                        randomLong(),
                        randomInt(),
                        randomLong()),
                new Response.Accepted(randomLong(), randomInt(), randomLong()),
                new Response.Duplicate(new Response.Written(7, 1, 1, 9)),
                new Response.Value(randomBytes(), randomLong(), randomInt(), randomLong(), 1L + randomInt()),
                new Response.WeakRead(
                        randomConsistencyLevel(),
                        new Response.Page(List.of(rowWithTtl(), row()), true, 0, randomInt(), 0),
                        1,
                        1,
                        1),
                new Response.ViewPage(randomLong(), new Response.Page(List.of(rowWithTtl()), false, 0, randomInt(), 0)),
                sessionPage(),
                new Response.WrittenMany(List.of(randomLong(), randomLong()), randomInt(), randomLong()),
                new Response.Committed(randomLong(), random.nextLong(), randomInt(), randomLong()),
                new Response.Unmet(randomInt(), randomLong(), randomLong(), randomInt(), randomLong()),
                new Response.Events(keyEvents(), randomLong(), randomInt(), randomLong())));
        responses.add(streamUpdate());
        responses.addAll(adminResponses());
        for (Response.Code code : Response.Code.values()) {
            responses.add(new Response.Refused(code, randomText(), randomInt()));
        }
        return responses;
    }

    private List<Response> adminResponses() {
        return List.of(
                new Response.MapReply(shardMap()),
                new Response.StatusReply(nodeStatus()),
                new Response.VersionReply(randomText()),
                new Response.DiagnosticsReply(randomNodeDiagnostics()),
                new Response.EntryTextsReply(
                        List.of(new EntryText(randomInt(), randomLong(), randomLong(), randomText()))),
                new Response.EntryTextsReply(List.of(
                        new EntryText(randomInt(), randomLong(), randomLong(), randomText(), List.of(randomText())))),
                new Response.TraceReply(new RequestTrace(
                        randomInt(),
                        randomLong(),
                        randomLong(),
                        List.of(new RequestTrace.Step(randomText(), randomInt(), randomLong())))),
                new Response.Reconfigured(clusterConfiguration(), clusterConfiguration(), randomText()),
                new Response.ConfigurationReply(clusterConfiguration(), random.nextInt(Limits.MAX_SHARDS)),
                new Response.MemoryUsageReply(
                        List.of(new MemoryUsage(randomText(), randomLong(), randomLong(), randomLong()))),
                new Response.HostHealthReply(new HostHealth(
                        randomLong(),
                        randomLong(),
                        randomLong(),
                        randomLong(),
                        random.nextBoolean() ? new Tls.Expiry(randomLong(), randomLong()) : null,
                        List.of(new HostHealth.Link(randomText(), random.nextBoolean(), randomText())),
                        List.of(new FileFlaw(random.nextBoolean(), randomText(), randomText(), randomText())),
                        Hello.OLDEST_VERSION)),
                new Response.MigrationsReply(List.of(
                        new MigrationStatus(7, 3, 1, 2, MigrationPhase.CATCH_UP, -1, false),
                        new MigrationStatus(8, 3, 1, 2, null, 12, true))),
                new Response.ShardsReply(List.of(shardStatus(), shardStatus())),
                new Response.FaultsReply(List.of(
                        new FaultStatus(
                                randomText(),
                                randomText(),
                                random.nextLong(),
                                randomLong(),
                                randomLong(),
                                faultRulesWithCounters()),
                        new FaultStatus(randomText(), randomText(), random.nextLong(), randomLong(), 0, List.of()))),
                new Response.ProbesReply(List.of(
                        new Response.Probe(randomInt(), randomLong(), randomLong()),
                        new Response.Probe(randomInt(), randomLong(), 0))),
                new Response.Ok());
    }

    private SavedSessions savedSessions() {
        SavedSessions.Id id = new SavedSessions.Id(randomLong(), random.nextLong());
        return new SavedSessions(id, List.of(new SavedSessions.Session(id, random.nextBoolean(), randomBytes())));
    }

    private Response sessionPage() {
        Response.Page keys = new Response.Page(List.of(rowWithTtl()), false, 0, randomInt(), 0);
        return new Response.SessionPage(savedSessions(), false, new Response.ViewPage(randomLong(), keys));
    }

    private Response.Row rowWithTtl() {
        return new Response.Row(randomBytes(), randomBytes(), randomLong(), 1L + randomInt());
    }

    private Txn txn() {
        return new Txn(
                Stream.of(Txn.Test.values())
                        .map(test -> new Txn.Condition(test, randomBytes(), randomLong(), randomBytes()))
                        .toList(),
                Stream.of(Txn.Action.values())
                        .map(action -> new Txn.Write(action, randomBytes(), randomBytes(), random.nextLong()))
                        .toList());
    }

    private List<KeyEvent> keyEvents() {
        return Stream.of(KeyEvent.Kind.values())
                .map(kind -> new KeyEvent(kind, randomBytes(), randomBytes(), randomLong()))
                .toList();
    }

    /** Returns one fault rule of each type. */
    List<Fault> faultRules() {
        int from = 1 + randomInt() / 2;
        int to = from + 1;
        int probability = 1 + random.nextInt(Fault.CERTAIN);
        int ms = 1 + random.nextInt(Fault.MS_MAX);
        int rate = Fault.RATE_MIN + random.nextInt(Fault.RATE_MAX - Fault.RATE_MIN + 1);
        return List.of(
                new Fault.Cut(from, to),
                new Fault.Delay(from, to, ms, random.nextInt(ms + 1)),
                new Fault.Drop(from, to, probability),
                new Fault.Duplicate(to, from, probability),
                new Fault.Reorder(from, to, probability, ms),
                new Fault.Clog(from, to),
                new Fault.Throttle(from, to, ms),
                new Fault.SlowDisk(from, 1 + random.nextInt(Fault.SYNC_MS_MAX)),
                new Fault.SlowReads(from, 1 + ms % Fault.SYNC_MS_MAX),
                new Fault.FullDisk(from),
                new Fault.FailingDisk(from),
                new Fault.ClockJump(from, random.nextBoolean() ? ms : -ms),
                new Fault.ClockRate(from, rate),
                new Fault.DropReplies(from));
    }

    private List<FaultStatus.Rule> faultRulesWithCounters() {
        return faultRules().stream()
                .map(fault -> new FaultStatus.Rule(fault, randomLong(), randomLong()))
                .toList();
    }

    private Freshness randomReadConsistency() {
        return new Freshness(randomConsistencyLevel(), random.nextBoolean(), randomLong(), randomLong());
    }

    private Freshness.Level randomConsistencyLevel() {
        return Freshness.Level.values()[random.nextInt(Freshness.Level.values().length)];
    }

    private Change randomAddGroupChange() {
        return new Change.Join(
                List.of(new Change.NewGroup(randomText(), List.of(randomInt(), randomInt()), randomInt())));
    }

    private Configuration clusterConfiguration() {
        int[] shardGroups = new int[1 + random.nextInt(40)];
        for (int i = 0; i < shardGroups.length; i++) {
            shardGroups[i] = randomInt();
        }
        return new Configuration(
                randomLong(),
                shardGroups,
                List.of(new Configuration.Group(
                        randomInt(), randomText(), List.of(randomInt(), randomInt()), randomInt())),
                random.nextBoolean() ? Placement.BALANCED : new Placement(1 + random.nextInt(Placement.MAX_VNODES)));
    }

    private @Nullable HashRing ringOrNull() {
        return random.nextBoolean()
                ? null
                : new HashRing(
                        1 + random.nextInt(Placement.MAX_VNODES),
                        List.of(new HashRing.Member(randomInt(), randomText(), randomInt())));
    }

    private ShardStatus shardStatus() {
        return new ShardStatus(
                random.nextInt(Limits.MAX_SHARDS),
                randomInt(),
                randomText(),
                randomLong(),
                randomInt(),
                randomLong(),
                randomLong(),
                randomLong(),
                randomLong(),
                randomLong(),
                randomLong(),
                randomText());
    }

    private Request.WriteId requestId() {
        return new Request.WriteId(randomLong(), random.nextLong(), randomLong(), randomLong());
    }

    private Response.Row row() {
        return new Response.Row(randomBytes(), randomBytes(), randomLong());
    }

    private ShardMap shardMap() {
        int[] shardGroups = new int[1 + random.nextInt(40)];
        int[] movingTo = new int[shardGroups.length];
        for (int i = 0; i < shardGroups.length; i++) {
            shardGroups[i] = randomInt();
            movingTo[i] = randomInt();
        }
        return new ShardMap(
                randomLong(),
                randomLong(),
                randomText(),
                shardGroups,
                movingTo,
                List.of(
                        new ShardMap.Group(
                                ShardMap.CONTROLLER, randomText(), List.of(randomInt()), randomInt(), ringOrNull()),
                        new ShardMap.Group(randomInt(), randomText(), List.of(randomInt(), randomInt()), randomInt())),
                List.of(new ShardMap.Node(
                        randomInt(),
                        randomText(),
                        randomText(),
                        random.nextInt(65536),
                        random.nextBoolean() ? "" : "a")),
                new ShardMap.MigrationSettings(random.nextBoolean(), randomLong() >>> 1));
    }

    private NodeStatus nodeStatus() {
        NodeStatus.Replica replica = new NodeStatus.Replica(
                randomInt(),
                randomText(),
                randomText(),
                randomLong(),
                randomInt(),
                randomLong(),
                randomLong(),
                randomLong(),
                randomLong(),
                randomLong(),
                randomLong(),
                List.of(new NodeStatus.Peer(randomInt(), randomLong(), random.nextBoolean())));
        return new NodeStatus(
                randomInt(),
                randomText(),
                randomLong(),
                randomLong(),
                randomLong(),
                randomLong(),
                randomLong(),
                new NodeStatus.Store(
                        random.nextBoolean(),
                        randomLong(),
                        random.nextInt(101),
                        randomLong(),
                        randomLong(),
                        randomLong()),
                List.of(replica),
                List.of(randomText(), randomText()),
                random.nextBoolean(),
                random.nextBoolean() ? List.of() : List.of(randomInt()),
                random.nextBoolean()
                        ? List.of()
                        : List.of(new PlacementTask(
                                randomInt(), randomText(), randomText(), randomLong(), random.nextBoolean())),
                random.nextBoolean() ? List.of() : List.of(new GroupVoters(randomInt(), List.of(randomInt()))),
                random.nextBoolean()
                        ? List.of()
                        : List.of(new SlowNode(
                                randomInt(), SlowNode.Cause.values()[random.nextInt(3)], randomInt(), randomInt())));
    }

    private NodeDiagnostics randomNodeDiagnostics() {
        NodeDiagnostics.Replica replica = new NodeDiagnostics.Replica(
                randomInt(),
                randomText(),
                randomLong(),
                randomInt(),
                randomInt(),
                randomLong(),
                randomLong(),
                randomLong(),
                randomLong(),
                randomLong(),
                randomLong(),
                List.of(
                        new NodeDiagnostics.TermRange(randomLong(), randomLong()),
                        new NodeDiagnostics.TermRange(randomLong(), randomLong())),
                randomLong(),
                randomLong(),
                List.of(new NodeDiagnostics.Peer(randomInt(), randomLong(), randomLong(), random.nextBoolean())));
        NodeDiagnostics.Event event = new NodeDiagnostics.Event(
                randomLong(),
                randomLong(),
                randomText(),
                randomInt(),
                randomLong(),
                randomInt(),
                randomLong(),
                randomText());
        return new NodeDiagnostics(randomInt(), randomLong(), List.of(replica, replica), List.of(event));
    }

    private int randomInt() {
        return random.nextInt() >>> (1 + random.nextInt(31));
    }

    private long randomLong() {
        return random.nextLong() >>> random.nextInt(64);
    }

    private String randomText() {
        return random.nextBoolean() ? "" : "dé\uD83D\uDE00lhi-" + random.nextInt(1000);
    }

    byte[] randomBytes() {
        byte[] bytes = new byte[random.nextInt(50)];
        random.nextBytes(bytes);
        return bytes;
    }
}
