package kvctl.protocol;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;

/**
 * Generates test data for the codecs: at least one frame of every type, with random field values derived from a seed.
 */
final class Samples {
    private final SplittableRandom random;

    Samples(long seed) {
        random = new SplittableRandom(seed);
    }

    List<Frame> all() {
        List<Frame> frames = new ArrayList<>();
        for (Request request : requests()) {
            frames.add(new Frame.Ask(number(), number(), request));
        }
        for (Response response : responses()) {
            frames.add(new Frame.Answer(number(), response));
        }
        for (Hello.Role role : Hello.Role.values()) {
            frames.add(new Hello(role, text(), id(), text(), number(), id(), id(), 0, ""));
        }
        frames.add(Hello.ofClient(text(), text()).placedAt(1 + id() / 2));
        frames.add(Hello.ofClient(text(), text()).withToken("t" + text()));
        for (HelloReply.Code code : HelloReply.Code.values()) {
            frames.add(new HelloReply.Refused(code, text()));
        }
        frames.add(new HelloReply.Accepted(id(), text(), id(), text(), number(), null));
        frames.add(new HelloReply.Accepted(id(), text(), id(), text(), number(), map()));
        frames.add(new Frame.Peer(new BytesReader(bytes())));
        frames.add(new Frame.Failure(text()));
        return frames;
    }

    private List<Request> requests() {
        List<Request> requests = new ArrayList<>();
        for (Op op : Op.values()) {
            if (op.readsKey()) {
                requests.add(new Request.Get(op, bytes()));
            } else if (op.writes()) {
                requests.add(Request.Write.of(op, tag(), bytes(), number(), bytes()));
            }
        }
        requests.addAll(List.of(
                new Request.Scan(random.nextInt(Limits.SHARDS_MAX), bytes(), bytes(), id()),
                new Request.ReadAs(new Request.Get(bytes()), freshness()),
                new Request.ReadAs(
                        new Request.Scan(random.nextInt(Limits.SHARDS_MAX), bytes(), bytes(), id()), freshness()),
                new Request.AckBy(new Request.Append(tag(), bytes(), bytes()), Ack.LEADER),
                new Request.AckBy(new Request.Delete(tag(), bytes()), Ack.QUORUM),
                new Request.ReadView(random.nextInt(Limits.SHARDS_MAX), random.nextLong(), bytes()),
                new Request.Restore(tag(), random.nextInt(Limits.SHARDS_MAX), number(), List.of(row(), row())),
                new Request.Restore(tag(), 0, number(), List.of(row(), rowThatEnds())),
                new Request.Transact(tag(), txn()),
                new Request.Watch(
                        random.nextInt(Limits.SHARDS_MAX), KeyEvent.Scope.PREFIX, bytes(), Request.Watch.NOW, number()),
                new Request.Watch(0, KeyEvent.Scope.MESSAGES, bytes(), id(), number()),
                new Request.GetMap(),
                new Request.GetStatus(),
                new Request.TransferLeadership(id(), id()),
                new Request.Reconfigure(number(), random.nextLong(), number(), random.nextBoolean(), join()),
                new Request.Reconfigure(number(), number(), 0, false, new Change.Leave(List.of(text(), text()))),
                new Request.Reconfigure(number(), number(), 0, false, new Change.Move(id(), text())),
                new Request.GetConfiguration(number()),
                new Request.SteerMoves(null, 1 + number() / 2),
                new Request.SteerMoves(true, 0),
                new Request.SteerMoves(false, -1),
                new Request.GetShards(),
                new Request.GetVersion(),
                new Request.GetSight(number()),
                new Request.GetEntryTexts(random.nextInt(Limits.ENTRY_TEXTS_MAX + 1)),
                new Request.Campaign(id()),
                new Request.CasValue(tag(), bytes(), bytes(), bytes()),
                new Request.Send(bytes()),
                new Request.Explain(random.nextLong(), new Request.Get(bytes())),
                new Request.Explain(random.nextLong(), new Request.Append(tag(), bytes(), bytes())),
                new Request.GetWay(random.nextLong()),
                new Request.InjectFault(text(), text(), faults(), number(), random.nextLong()),
                new Request.HealFaults(text()),
                new Request.GetVitals(),
                new Request.NoteBackup(),
                new Request.ListFaults(),
                new Request.SendProbe(id(), number()),
                new Request.GetProbes()));
        return requests;
    }

    private List<Response> responses() {
        List<Response> responses = new ArrayList<>(List.of(
                new Response.Value(bytes(), number(), id(), number()),
                new Response.NotFound(number(), id(), number()),
                new Response.Written(number(), random.nextInt(Limits.VALUE_MAX_BYTES + 1), id(), number()),
                new Response.Unchanged(number(), number(), id(), number()),
                new Response.Page(List.of(row(), row()), random.nextBoolean(), number(), id(), number()),
                new Response.ViewPage(
                        random.nextLong(), new Response.Page(List.of(row()), true, number(), id(), number())),
                new Response.Counted(number(), bytes(), number(), id(), number()),
                new Response.Relaxed(
                        level(), new Response.Counted(number(), bytes(), number(), id(), number()), number(), 0, 1),
                new Response.Page(List.of(), random.nextBoolean(), number(), id(), number()),
                new Response.Relaxed(level(), new Response.Value(bytes(), number(), id(), number()), number(), -1, 0),
                new Response.Relaxed(
                        level(), new Response.NotFound(number(), id(), number()), number(), id(), number()),
                new Response.Accepted(number(), id(), number()),
                new Response.Value(bytes(), number(), id(), number(), 1L + id()),
                new Response.Relaxed(
                        level(), new Response.Page(List.of(rowThatEnds(), row()), true, 0, id(), 0), 1, 1, 1),
                new Response.ViewPage(number(), new Response.Page(List.of(rowThatEnds()), false, 0, id(), 0)),
                new Response.Committed(number(), random.nextLong(), id(), number()),
                new Response.Unmet(id(), number(), number(), id(), number()),
                new Response.Events(events(), number(), id(), number()),
                new Response.MapReply(map()),
                new Response.StatusReply(status()),
                new Response.VersionReply(text()),
                new Response.SightReply(sight()),
                new Response.EntryTextsReply(List.of(new EntryText(id(), number(), number(), text()))),
                new Response.WayReply(new Way(id(), number(), number(), List.of(new Way.Step(text(), id(), number())))),
                new Response.Reconfigured(configuration(), configuration(), text()),
                new Response.ConfigurationReply(configuration(), random.nextInt(Limits.SHARDS_MAX)),
                new Response.VitalsReply(new Vitals(
                        number(),
                        number(),
                        number(),
                        number(),
                        random.nextBoolean() ? new Tls.Ends(number(), number()) : null,
                        List.of(new Vitals.Link(text(), random.nextBoolean(), text())),
                        List.of(new FileFlaw(random.nextBoolean(), text(), text(), text())))),
                new Response.ShardsReply(List.of(shard(), shard())),
                new Response.FaultsReply(List.of(
                        new FaultStatus(text(), text(), random.nextLong(), number(), number(), hitFaults()),
                        new FaultStatus(text(), text(), random.nextLong(), number(), 0, List.of()))),
                new Response.ProbesReply(
                        List.of(new Response.Probe(id(), number(), number()), new Response.Probe(id(), number(), 0))),
                new Response.Ok()));
        for (Response.Code code : Response.Code.values()) {
            responses.add(new Response.Refused(code, text(), id()));
        }
        return responses;
    }

    private Response.Row rowThatEnds() {
        return new Response.Row(bytes(), bytes(), number(), 1L + id());
    }

    private Txn txn() {
        return new Txn(
                Stream.of(Txn.Test.values())
                        .map(test -> new Txn.Condition(test, bytes(), number(), bytes()))
                        .toList(),
                Stream.of(Txn.Action.values())
                        .map(action -> new Txn.Write(action, bytes(), bytes(), random.nextLong()))
                        .toList());
    }

    private List<KeyEvent> events() {
        return Stream.of(KeyEvent.Kind.values())
                .map(kind -> new KeyEvent(kind, bytes(), bytes(), number()))
                .toList();
    }

    /** Returns one fault rule of each type. */
    List<Fault> faults() {
        int from = 1 + id() / 2;
        int to = from + 1;
        int chance = 1 + random.nextInt(Fault.CERTAIN);
        int ms = 1 + random.nextInt(Fault.MS_MAX);
        int rate = Fault.RATE_MIN + random.nextInt(Fault.RATE_MAX - Fault.RATE_MIN + 1);
        return List.of(
                new Fault.Cut(from, to),
                new Fault.Delay(from, to, ms, random.nextInt(ms + 1)),
                new Fault.Drop(from, to, chance),
                new Fault.Duplicate(to, from, chance),
                new Fault.Reorder(from, to, chance, ms),
                new Fault.Clog(from, to),
                new Fault.Throttle(from, to, ms),
                new Fault.SlowDisk(from, 1 + random.nextInt(Fault.SYNC_MS_MAX)),
                new Fault.FullDisk(from),
                new Fault.FailingDisk(from),
                new Fault.ClockJump(from, random.nextBoolean() ? ms : -ms),
                new Fault.ClockRate(from, rate));
    }

    private List<FaultStatus.Rule> hitFaults() {
        return faults().stream()
                .map(fault -> new FaultStatus.Rule(fault, number(), number()))
                .toList();
    }

    private Freshness freshness() {
        return new Freshness(level(), random.nextBoolean(), number(), number());
    }

    private Freshness.Level level() {
        return Freshness.Level.values()[random.nextInt(Freshness.Level.values().length)];
    }

    private Change join() {
        return new Change.Join(List.of(new Change.NewGroup(text(), List.of(id(), id()), id())));
    }

    private Configuration configuration() {
        int[] shardGroups = new int[1 + random.nextInt(40)];
        for (int i = 0; i < shardGroups.length; i++) {
            shardGroups[i] = id();
        }
        return new Configuration(
                number(), shardGroups, List.of(new Configuration.Group(id(), text(), List.of(id(), id()), id())));
    }

    private ShardStatus shard() {
        return new ShardStatus(
                random.nextInt(Limits.SHARDS_MAX),
                id(),
                text(),
                number(),
                id(),
                number(),
                number(),
                number(),
                number(),
                number(),
                number(),
                text());
    }

    private Request.Tag tag() {
        return new Request.Tag(number(), random.nextLong(), number(), number());
    }

    private Response.Row row() {
        return new Response.Row(bytes(), bytes(), number());
    }

    private ShardMap map() {
        int[] shardGroups = new int[1 + random.nextInt(40)];
        int[] movingTo = new int[shardGroups.length];
        for (int i = 0; i < shardGroups.length; i++) {
            shardGroups[i] = id();
            movingTo[i] = id();
        }
        return new ShardMap(
                number(),
                number(),
                text(),
                shardGroups,
                movingTo,
                List.of(new ShardMap.Group(id(), text(), List.of(id(), id()), id())),
                List.of(new ShardMap.Node(id(), text(), text(), random.nextInt(65536))),
                new ShardMap.Steering(random.nextBoolean(), number()));
    }

    private NodeStatus status() {
        NodeStatus.Replica replica = new NodeStatus.Replica(
                id(),
                text(),
                text(),
                number(),
                id(),
                number(),
                number(),
                number(),
                number(),
                number(),
                number(),
                List.of(new NodeStatus.Peer(id(), number(), random.nextBoolean())));
        return new NodeStatus(
                id(),
                text(),
                number(),
                number(),
                number(),
                number(),
                number(),
                new NodeStatus.Store(random.nextBoolean(), number(), random.nextInt(101), number(), number(), number()),
                List.of(replica),
                List.of(text(), text()));
    }

    private NodeSight sight() {
        NodeSight.Replica replica = new NodeSight.Replica(
                id(),
                text(),
                number(),
                id(),
                id(),
                number(),
                number(),
                number(),
                number(),
                number(),
                number(),
                List.of(new NodeSight.Stretch(number(), number()), new NodeSight.Stretch(number(), number())),
                number(),
                number(),
                List.of(new NodeSight.Peer(id(), number(), number(), random.nextBoolean())));
        NodeSight.Event event = new NodeSight.Event(number(), number(), text(), id(), number(), id(), number(), text());
        return new NodeSight(id(), number(), List.of(replica, replica), List.of(event));
    }

    private int id() {
        return random.nextInt() >>> (1 + random.nextInt(31));
    }

    private long number() {
        return random.nextLong() >>> random.nextInt(64);
    }

    private String text() {
        return random.nextBoolean() ? "" : "dé\uD83D\uDE00lhi-" + random.nextInt(1000);
    }

    byte[] bytes() {
        byte[] bytes = new byte[random.nextInt(50)];
        random.nextBytes(bytes);
        return bytes;
    }
}
