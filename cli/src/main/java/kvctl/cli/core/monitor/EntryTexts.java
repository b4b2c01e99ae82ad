package kvctl.cli.core.monitor;

import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvClient;
import kvctl.client.Replicas;
import kvctl.protocol.EntryText;
import kvctl.protocol.NodeSight;

/** The contents of log entries, whichever node told them. */
public final class EntryTexts {
    private record Place(int groupId, long index, long term) {}

    private final Map<Place, String> texts = new HashMap<>();

    /** @param told a list for each node */
    public EntryTexts(Collection<List<EntryText>> told) {
        told.stream()
                .flatMap(List::stream)
                .forEach(each -> texts.put(new Place(each.groupId(), each.index(), each.term()), each.text()));
    }

    /** The last entries of a node's logs; none if it does not answer at once, or is too old to tell. */
    public static CompletableFuture<List<EntryText>> ask(KvClient client, int nodeId, int count) {
        return Replicas.entryTexts(client, nodeId, count, NodePollResult.QUICK_MS)
                .exceptionally(unknown -> List.of());
    }

    /** Null if no node told of that entry. */
    public String of(NodeSight.Replica replica, long index) {
        return texts.get(new Place(replica.groupId(), index, replica.termAt(index)));
    }
}
