package kvctl.swarm;

import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import kvctl.client.KvException;
import kvctl.protocol.KeyEvent;
import org.jspecify.annotations.Nullable;

/**
 * One watch, subscription or idle connection of a fleet. Subclasses implement a protocol and report what happens, and
 * this class decides whether the manual allows it. Only the fleet's event loop changes the state.
 */
abstract class FleetClient {
    enum State {
        NEW,
        CONNECTING,
        ESTABLISHED,
        /** A node did not accept the client. */
        REFUSED,
        /** The client was established and has ended. */
        ENDED
    }

    private static final long RETRY_DELAY_MS = 500;
    private static final Pattern NUMBER = Pattern.compile("\\b\\d");
    private static final Pattern SETTING = Pattern.compile("(?i)\\bheap\\b|open[ -]file|ulimit|nofile");

    final FleetContext context;

    /** The type of the client, for reports. */
    final String type;

    private volatile State state = State.NEW;
    private volatile @Nullable EventChecker events;
    private volatile String lastFailure = "none";
    private boolean wasEstablished;

    FleetClient(FleetContext context, String type) {
        this.context = context;
        this.type = type;
    }

    /** Returns whether a refusal names a limit and the setting that raises it. */
    static boolean namesLimit(String message) {
        return NUMBER.matcher(message).find() && SETTING.matcher(message).find();
    }

    static boolean namesLimit(KvException failure) {
        return namesLimit(messageWithHint(failure));
    }

    static String messageWithHint(KvException failure) {
        return failure.getMessage() + failure.hint().map(hint -> " " + hint).orElse("");
    }

    /** Starts an attempt to establish the client. */
    abstract void connect();

    final void start() {
        state = State.CONNECTING;
        connect();
    }

    final State state() {
        return state;
    }

    /** Returns whether the first attempt is still to be made, or an attempt is in progress. */
    final boolean isConnecting() {
        State current = state;
        return current == State.NEW || current == State.CONNECTING;
    }

    /** Returns what the client is still waiting for, or null if it is up to date or has ended. */
    final @Nullable String describeBacklog() {
        if (isConnecting()) {
            return type + " is not established; last failure: " + lastFailure;
        }
        Event missing = events == null || state != State.ESTABLISHED ? null : events.firstMissing();
        return missing == null ? null : type + " has not received " + missing;
    }

    /** Reports that the node has confirmed the watch or subscription. A resumed watch keeps its expected events. */
    final void onWatching(KeyEvent.Scope scope, String watched) {
        if (events == null) {
            events = context.feed().newChecker(scope, watched);
        }
        onEstablished();
    }

    final void onEstablished() {
        if (state == State.CONNECTING) {
            wasEstablished = true;
            state = State.ESTABLISHED;
        }
    }

    final void onEvent(Event event) {
        if (state == State.ESTABLISHED) {
            String problem = events.receive(event);
            if (problem != null) {
                fail(Property.WATCH, problem);
            }
        }
    }

    /** Reports that an attempt to establish the client has failed. */
    final void onRejected(String reason) {
        if (namesLimit(reason)) {
            if (context.isCapacityGuaranteed()) {
                fail(Property.CAPACITY, "was refused within the guaranteed capacity: " + reason);
            }
            state = State.REFUSED;
        } else if (wasEstablished || context.run().faults().hasFaultBegun()) {
            retry(reason);
        } else {
            fail(Property.CAPACITY, "was refused without a limit and its setting: " + reason);
            state = State.REFUSED;
        }
    }

    /**
     * Reports that a watch or subscription has failed explicitly. Before the load, no client is more than one change
     * behind, so the manual does not allow that.
     */
    final void onInterrupted(String reason, boolean canResume) {
        if (!context.hasLoadStarted().getAsBoolean()) {
            fail(Property.WATCH, "ended although it had not fallen behind: " + reason);
        } else if (canResume) {
            retry(reason);
        } else {
            end();
        }
    }

    private void retry(String reason) {
        lastFailure = reason;
        if (state == State.CONNECTING || state == State.ESTABLISHED) {
            state = State.CONNECTING;
            Runnable attempt = () -> {
                if (state == State.CONNECTING) {
                    connect();
                }
            };
            context.eventLoop().schedule(attempt, RETRY_DELAY_MS, TimeUnit.MILLISECONDS);
        }
    }

    final void fail(Property property, String problem) {
        if (state == State.CONNECTING || state == State.ESTABLISHED) {
            context.run().violations().add(property, type + " " + problem);
            end();
        }
    }

    /** Stops checking the client. Its connection or watch stays open. */
    final void end() {
        state = State.ENDED;
    }
}
