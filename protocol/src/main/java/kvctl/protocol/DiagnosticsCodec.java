package kvctl.protocol;

/**
 * Encodes and decodes node diagnostics ({@link NodeSight}), log entry summaries ({@link EntryText}) and request traces
 * ({@link Way}). Record components are written in declaration order, and lists as a count followed by the items.
 */
final class DiagnosticsCodec {
    private DiagnosticsCodec() {}

    static void write(BytesWriter out, NodeSight sight) {
        out.varint(sight.nodeId());
        out.varint(sight.nowMs());
        out.list(sight.replicas(), DiagnosticsCodec::writeReplica);
        out.list(sight.events(), DiagnosticsCodec::writeEvent);
    }

    static NodeSight read(BytesReader in) throws ProtocolException {
        return new NodeSight(
                in.id(),
                in.varint(),
                in.list(15, DiagnosticsCodec::readReplica),
                in.list(8, DiagnosticsCodec::readEvent));
    }

    private static void writeReplica(BytesWriter out, NodeSight.Replica replica) {
        out.varint(replica.groupId());
        out.string(replica.role());
        out.varint(replica.term());
        out.varint(replica.votedFor());
        out.varint(replica.leaderId());
        out.varint(replica.electionLeftMs());
        out.varint(replica.electionMs());
        out.varint(replica.commitIndex());
        out.varint(replica.lastApplied());
        out.varint(replica.firstIndex());
        out.varint(replica.lastIndex());
        out.varint(replica.stretches().size());
        for (NodeSight.Stretch stretch : replica.stretches()) {
            out.varint(stretch.firstIndex());
            out.varint(stretch.term());
        }
        out.varint(replica.reads());
        out.varint(replica.writes());
        out.varint(replica.peers().size());
        for (NodeSight.Peer peer : replica.peers()) {
            out.varint(peer.nodeId());
            out.varint(peer.matchIndex());
            out.varint(peer.nextIndex());
            out.bool(peer.alive());
        }
    }

    private static NodeSight.Replica readReplica(BytesReader in) throws ProtocolException {
        return new NodeSight.Replica(
                in.id(),
                in.string(),
                in.varint(),
                in.id(),
                in.id(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.list(2, each -> new NodeSight.Stretch(each.varint(), each.varint())),
                in.varint(),
                in.varint(),
                in.list(4, each -> new NodeSight.Peer(each.id(), each.varint(), each.varint(), each.bool())));
    }

    private static void writeEvent(BytesWriter out, NodeSight.Event event) {
        out.varint(event.number());
        out.varint(event.atMs());
        out.string(event.kind());
        out.varint(event.groupId());
        out.varint(event.term());
        out.varint(event.peerId());
        out.varint(event.value());
        out.string(event.text());
    }

    private static NodeSight.Event readEvent(BytesReader in) throws ProtocolException {
        return new NodeSight.Event(
                in.varint(), in.varint(), in.string(), in.id(), in.varint(), in.id(), in.varint(), in.string());
    }

    static void writeEntryText(BytesWriter out, EntryText entry) {
        out.varint(entry.groupId());
        out.varint(entry.index());
        out.varint(entry.term());
        out.string(entry.text());
    }

    static EntryText readEntryText(BytesReader in) throws ProtocolException {
        return new EntryText(in.id(), in.varint(), in.varint(), in.string());
    }

    static void write(BytesWriter out, Way way) {
        out.varint(way.groupId());
        out.varint(way.index());
        out.varint(way.term());
        out.varint(way.steps().size());
        for (Way.Step step : way.steps()) {
            out.string(step.kind());
            out.varint(step.nodeId());
            out.varint(step.atUs());
        }
    }

    static Way readWay(BytesReader in) throws ProtocolException {
        return new Way(
                in.id(),
                in.varint(),
                in.varint(),
                in.list(3, each -> new Way.Step(each.string(), each.id(), each.varint())));
    }
}
