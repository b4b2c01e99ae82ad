package kvctl.swarm;

import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Watch;
import kvctl.protocol.KeyEvent;

/** A watch of the Java client. Many of them share one {@link KvClient}, and end when it is closed. */
final class NativeWatchClient extends FleetClient {
    private final KvClient client;
    private final KeyEvent.Scope scope;
    private final String watched;

    NativeWatchClient(FleetContext context, KvClient client, KeyEvent.Scope scope, String watched) {
        super(context, scope == KeyEvent.Scope.KEY ? "key watch" : "prefix watch");
        this.client = client;
        this.scope = scope;
        this.watched = watched;
    }

    @Override
    void connect() {
        Watch watch = client.watch(scope, watched, null);
        watch.begun()
                .whenCompleteAsync(
                        (unused, thrown) -> {
                            if (thrown == null) {
                                onWatching(scope, watched);
                                readEvents(watch);
                            } else {
                                onFailure(watch, KvClient.failure(thrown));
                            }
                        },
                        context.eventLoop());
    }

    private void readEvents(Watch watch) {
        watch.nextAsync()
                .whenCompleteAsync(
                        (events, thrown) -> {
                            if (thrown == null) {
                                events.forEach(event ->
                                        onEvent(new Event(event.kind(), event.keyAsString(), event.valueAsString())));
                                readEvents(watch);
                            } else {
                                onFailure(watch, KvClient.failure(thrown));
                            }
                        },
                        context.eventLoop());
    }

    private void onFailure(Watch watch, KvException failure) {
        watch.close();
        if (failure.code() == KvException.Code.CONFLICT) {
            onInterrupted(failure.getMessage(), false);
        } else if (isConnecting() || namesLimit(failure)) {
            onRejected(messageWithHint(failure));
        } else {
            fail(Property.WATCH, "failed with " + failure.code() + ": " + failure.getMessage());
        }
    }
}
