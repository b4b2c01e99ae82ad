package kvctl.node.external;

import java.util.ArrayList;
import java.util.List;
import kvctl.node.topology.Program;
import kvctl.protocol.EntryText;
import kvctl.protocol.Limits;
import kvctl.protocol.NodeSight;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/**
 * Handles status and metadata requests on behalf of an external program, using the state that the program has reported.
 */
record ProgramStatusHandler(ProgramHost stage, ProgramNode actor) {
    private static final int TEXT_CHARS = 40;

    /**
     * The storage status reported for every external program. Its free disk space is unknown, so it is never reported
     * as full.
     */
    private static final NodeStatus.Store STORE = new NodeStatus.Store(true, 0, 100, 0, 0, 0);

    Response answer(Request request) {
        if (request instanceof Request.GetMap) {
            return new Response.MapReply(stage.map());
        } else if (request instanceof Request.GetStatus) {
            return new Response.StatusReply(status());
        } else if (request instanceof Request.GetSight get) {
            return new Response.SightReply(new NodeSight(
                    actor.id(),
                    System.currentTimeMillis(),
                    List.of(sight()),
                    actor.diary().after(get.after())));
        } else if (request instanceof Request.GetEntryTexts get) {
            return new Response.EntryTextsReply(entryTexts(get.count()));
        } else if (request instanceof Request.GetVersion) {
            return new Response.VersionReply("program");
        } else if (request instanceof Request.GetShards) {
            return new Response.ShardsReply(List.of());
        }
        return new Response.Refused(
                Response.Code.BAD_REQUEST, actor.name() + " runs a program; only kvctl's own nodes can do that.", 0);
    }

    private NodeStatus status() {
        ReportedRaftState belief = actor.belief();
        NodeStatus.Replica replica = new NodeStatus.Replica(
                ProgramHost.GROUP_ID,
                Program.GROUP,
                belief.role().word(),
                belief.term(),
                stage.leaderOf(actor),
                commit(),
                commit(),
                last(),
                first(),
                0,
                0,
                List.of());
        return new NodeStatus(
                actor.id(),
                actor.name(),
                actor.process().pid(),
                actor.uptimeMs(),
                1,
                actor.dataBytes(),
                0,
                STORE,
                List.of(replica),
                actor.faults().ids());
    }

    private long commit() {
        return Math.max(0, Math.min(actor.belief().commit(), last()));
    }

    private long last() {
        return Math.max(0, actor.belief().last());
    }

    /**
     * Returns the first log index to display. An entry at index 0 is skipped, because programs use it only as a
     * sentinel to avoid an empty log.
     */
    private long first() {
        return actor.belief().log() == null
                ? last() + 1
                : Math.max(1, actor.belief().first());
    }

    private NodeSight.Replica sight() {
        ReportedRaftState belief = actor.belief();
        List<NodeSight.Stretch> stretches = new ArrayList<>();
        for (long index = first(); index <= last(); index++) {
            if (index == first()
                    || belief.at(index).term() != belief.at(index - 1).term()) {
                stretches.add(new NodeSight.Stretch(index, belief.at(index).term()));
            }
        }
        return new NodeSight.Replica(
                ProgramHost.GROUP_ID,
                belief.role().word(),
                belief.term(),
                stage.id(belief.vote()),
                stage.leaderOf(actor),
                0,
                0,
                commit(),
                commit(),
                first(),
                last(),
                stretches.subList(Math.max(0, stretches.size() - Limits.MAX_REPORTED_TERM_RANGES), stretches.size()),
                0,
                commit(),
                List.of());
    }

    private List<EntryText> entryTexts(int count) {
        List<EntryText> texts = new ArrayList<>();
        for (long index = Math.max(first(), last() - count + 1); index <= last(); index++) {
            ReportedRaftState.Item item = actor.belief().at(index);
            String text = LoggedMessage.shown(item.text(), TEXT_CHARS);
            texts.add(new EntryText(ProgramHost.GROUP_ID, index, item.term(), text));
        }
        return texts;
    }
}
