package kvctl.node.http;

import io.netty.channel.ChannelHandlerContext;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import kvctl.client.Replicas;
import kvctl.node.net.Gateway;
import kvctl.protocol.EntryText;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeSight;
import kvctl.protocol.ShardMap;

/**
 * Streams this node's view of the cluster as server-sent events until the client disconnects. The events {@code map}
 * (the shard map), {@code faults} (the active faults on this node) and {@code entries} (the latest entries of its logs)
 * are sent when they change, and {@code sight} (its diagnostics) ten times per second. A client that reads slowly
 * receives fewer events.
 */
final class StatusEventStream {
    private static final long EVERY_MS = 100;
    private static final long ANSWER_MS = 1_000;
    private static final int ENTRIES = 12;

    private final ChannelHandlerContext ctx;
    private final Gateway node;
    private ShardMap told;
    private List<Fault> faults = List.of();
    private List<EntryText> entries = List.of();
    private long known;
    private boolean asks;

    /**
     * The JSON form of an injected fault: its description and the rules that implement it on this node, such as
     * {@code cut 1>2}.
     */
    private record Fault(String id, String text, List<String> rules) {
        static Fault of(FaultStatus status) {
            List<String> rules = status.rules().stream()
                    .map(rule -> rule.fault().text(String::valueOf))
                    .toList();
            return new Fault(status.id(), status.description(), rules);
        }
    }

    StatusEventStream(ChannelHandlerContext ctx, Gateway node) {
        this.ctx = ctx;
        this.node = node;
    }

    /** Starts the event stream. The connection cannot be used for other requests afterwards. */
    void begin() {
        EventStream.begin(ctx);
        Future<?> clock = ctx.executor().scheduleAtFixedRate(this::look, 0, EVERY_MS, TimeUnit.MILLISECONDS);
        ctx.channel().closeFuture().addListener(done -> clock.cancel(false));
    }

    private void look() {
        if (asks || !ctx.channel().isWritable()) {
            return;
        }
        asks = true;
        Replicas.entryTexts(node.client(), node.node().id(), ENTRIES, ANSWER_MS).thenAccept(this::tell);
        node.client().sightAsync(node.node().id(), known, ANSWER_MS).whenComplete((sight, failure) -> {
            asks = false;
            if (sight != null) {
                tell(sight);
            }
        });
    }

    private void tell(List<EntryText> last) {
        if (!last.equals(entries)) {
            entries = last;
            send("entries", entries);
        }
    }

    private void tell(NodeSight sight) {
        ShardMap map = node.map();
        if (told == null || told.revision() != map.revision()) {
            told = map;
            send("map", map);
        }
        List<Fault> inForce = node.faults().stream().map(Fault::of).toList();
        if (!inForce.equals(faults)) {
            faults = inForce;
            send("faults", faults);
        }
        List<NodeSight.Event> events = sight.events();
        if (!events.isEmpty()) {
            known = events.get(events.size() - 1).number();
        }
        send("sight", sight);
    }

    private void send(String kind, Object data) {
        EventStream.send(ctx, kind, null, data);
    }
}
