package kvctl.swarm;

import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.KeyEvent;

/** A RESP subscriber of one channel of the {@link ChangeFeed}, or of a pattern that matches all of them. */
final class SubscriberClient extends SocketClient {
    private final String watched;

    /** The elements of the array that is being read. None of them contains a line break. */
    private final List<String> elements = new ArrayList<>(4);

    private int elementCount;

    /**
     * Creates a subscriber.
     *
     * @param watched a channel, or {@link ChangeFeed#PREFIX} for the pattern
     */
    SubscriberClient(FleetContext context, int nodeIndex, String watched) {
        super(context, "subscriber", nodeIndex);
        this.watched = watched;
    }

    @Override
    String beginConnection() {
        elements.clear();
        return watched.equals(ChangeFeed.PREFIX) ? "PSUBSCRIBE " + watched + "*\r\n" : "SUBSCRIBE " + watched + "\r\n";
    }

    @Override
    void parseInput() {
        for (String line = pollLine(); line != null; line = pollLine()) {
            if (line.startsWith("-")) {
                reject(line);
            } else if (line.startsWith("*")) {
                elementCount = Integer.parseInt(line.substring(1));
            } else if (!line.startsWith("$")) {
                elements.add(line);
                if (elements.size() == elementCount) {
                    dispatchArray();
                    elements.clear();
                }
            }
        }
    }

    private void dispatchArray() {
        if (elements.get(0).endsWith("subscribe")) {
            onWatching(KeyEvent.Scope.MESSAGES, watched);
        } else {
            onEvent(new Event(KeyEvent.Kind.MESSAGE, elements.get(elementCount - 2), elements.get(elementCount - 1)));
        }
    }

    @Override
    void onDisconnected(String reason) {
        onInterrupted(reason, false);
    }
}
