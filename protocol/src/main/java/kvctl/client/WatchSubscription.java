package kvctl.client;

import java.util.LinkedHashSet;
import java.util.Set;
import kvctl.protocol.WatchTarget;

/**
 * The open watches of a client that have the same target. Nodes know only the target, and send each event once for all
 * of them. It is confined to the transport's event loop.
 */
final class WatchSubscription {
    final WatchTarget target;
    final Set<WatchCursor> cursors = new LinkedHashSet<>(2);

    WatchSubscription(WatchTarget target) {
        this.target = target;
    }
}
