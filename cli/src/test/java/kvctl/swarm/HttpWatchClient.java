package kvctl.swarm;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.net.URLEncoder;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.protocol.KeyEvent;

/** A watch over server-sent events. After a disconnection, it resumes from the last event id. */
final class HttpWatchClient extends SocketClient {
    private static final Pattern KEY_FIELD = Pattern.compile("\"key\": ?\"([^\"]*)\"");
    private static final Pattern VALUE_FIELD = Pattern.compile("\"value\": ?\"([^\"]*)\"");

    private final KeyEvent.Scope scope;
    private final String watched;

    /** The events since the last id. They count as received with the next id, because a resumed watch repeats them. */
    private final List<Event> uncommitted = new ArrayList<>(0);

    private String position = "";
    private String statusLine;
    private boolean isInBody;
    private String eventType;
    private String eventId;
    private String eventData;

    HttpWatchClient(FleetContext context, int nodeIndex, KeyEvent.Scope scope, String watched) {
        super(context, "HTTP watch", nodeIndex);
        this.scope = scope;
        this.watched = watched;
    }

    @Override
    String beginConnection() {
        statusLine = "";
        isInBody = false;
        uncommitted.clear();
        clearEvent();
        return "GET /v1/watch?" + (scope == KeyEvent.Scope.KEY ? "key=" : "prefix=")
                + URLEncoder.encode(watched, US_ASCII) + (position.isEmpty() ? "" : "&after=" + position)
                + " HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n";
    }

    @Override
    void parseInput() {
        for (String line = pollLine(); line != null; line = pollLine()) {
            if (statusLine.isEmpty()) {
                statusLine = line;
            } else if (!isInBody) {
                isInBody = line.isEmpty();
            } else if (statusLine.contains(" 200 ")) {
                parseStreamLine(line);
            } else if (statusLine.contains(" 410 ")) {
                disconnect();
                onInterrupted(line, false);
            } else {
                reject(line);
            }
        }
    }

    private void parseStreamLine(String line) {
        String value = line.substring(line.indexOf(':') + 1).strip();
        if (line.startsWith("event:")) {
            eventType = value;
        } else if (line.startsWith("id:")) {
            eventId = value;
        } else if (line.startsWith("data:")) {
            eventData = value;
        } else if (line.isEmpty()) {
            dispatchEvent();
            clearEvent();
        }
    }

    private void dispatchEvent() {
        switch (eventType) {
            case "" -> {}
            case "begun" -> onWatching(scope, watched);
            case "ended" -> {
                disconnect();
                onInterrupted(eventData, true);
            }
            default ->
                uncommitted.add(new Event(
                        KeyEvent.Kind.valueOf(eventType.toUpperCase(Locale.ROOT)),
                        findField(KEY_FIELD),
                        findField(VALUE_FIELD)));
        }
        if (!eventId.isEmpty()) {
            position = eventId;
            uncommitted.forEach(this::onEvent);
            uncommitted.clear();
        }
    }

    private String findField(Pattern field) {
        Matcher matcher = field.matcher(eventData);
        return matcher.find() ? matcher.group(1) : "";
    }

    private void clearEvent() {
        eventType = "";
        eventId = "";
        eventData = "";
    }

    @Override
    void onDisconnected(String reason) {
        onInterrupted(reason, true);
    }
}
