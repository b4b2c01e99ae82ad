package kvctl.cli.ui.web;

import java.io.UncheckedIOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.Supplier;
import kvctl.cli.core.monitor.ExternalProgramHistory;
import kvctl.cli.core.monitor.ExternalProgramHistory.TimelineMarker;
import kvctl.cli.core.monitor.MessageFilter;
import kvctl.cli.core.monitor.MessageFormatter;
import kvctl.cli.core.monitor.MessageLogReader;
import kvctl.cli.core.output.JsonWriter;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.node.external.ExternalProgramDiagnostic;
import kvctl.node.external.LoggedMessage;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Paginates the message log for the web UI's sequence diagram. Each request returns only the rows that fit on the
 * screen, so the UI stays fast however many messages have been logged.
 */
final class SequenceDiagramPager {
    private static final int MAX_ROWS = 200;
    private static final int MAX_MESSAGE_TYPES = 40;

    private final Supplier<ClusterDir> dir;

    /** The message types found in the log up to {@link #scannedPosition}. The web UI offers them as filters. */
    private final Set<String> types = new TreeSet<>();

    private boolean hasServices;
    private long scannedPosition;

    /**
     * A row of the sequence diagram: either a message or a marker (a warning or a node state change). Exactly one of
     * the two is null.
     */
    private record DiagramRow(
            long atUs,
            @Nullable LoggedMessage message,
            @Nullable TimelineMarker mark) {}

    /**
     * Creates a pager for the message log of a cluster.
     *
     * @param dir supplies the cluster's directory, or null if the cluster runs on another machine
     */
    SequenceDiagramPager(Supplier<ClusterDir> dir) {
        this.dir = dir;
    }

    /**
     * Returns the diagram rows around a point in time as JSON, or a JSON error if the request is invalid.
     *
     * @param query URL-encoded form data. {@code rows} is the number of rows to return on each side of the point in
     *     time. That point is given by {@code at} (in microseconds) or {@code until} (a time of day) and defaults to
     *     now. The filters {@code node} and {@code type} may be repeated.
     */
    synchronized String handleQuery(String query) {
        try {
            ClusterDir clusterDir = dir.get();
            if (!ProgramHostDir.existsIn(clusterDir)) {
                return errorJson("Only a cluster of external programs on this machine has a message log.");
            }
            return buildResponse(new ExternalProgramHistory(clusterDir), parseQuery(query));
        } catch (UserException | IllegalArgumentException | UncheckedIOException e) {
            return errorJson(e.getMessage());
        }
    }

    private String buildResponse(ExternalProgramHistory history, Map<String, Set<String>> params) {
        List<String> nodes = history.nodeNames();
        MessageLogReader files = history.messages();
        scanNewMessages(files, nodes);
        MessageFilter filter =
                new MessageFilter(nodes, params.getOrDefault("node", Set.of()), params.getOrDefault("type", Set.of()));
        int maxRows = Math.max(1, Math.min(MAX_ROWS, Integer.parseInt(paramOrDefault(params, "rows", "1"))));
        long atUs = params.containsKey("until")
                ? history.parseEndTimeUs(paramOrDefault(params, "until", ""))
                : Long.parseLong(paramOrDefault(params, "at", Long.toString(System.currentTimeMillis() * 1000)));
        long position = files.findPosition(atUs + 1);
        List<DiagramRow> before = new ArrayList<>();
        List<DiagramRow> after = new ArrayList<>();
        files.readBackward(position, 0, filter, collectRowsInto(before, maxRows));
        files.readForward(position, MessageLogReader.END, filter, collectRowsInto(after, maxRows));
        Collections.reverse(before);
        for (TimelineMarker mark : history.readTimelineMarkers()) {
            (mark.atUs() <= atUs ? before : after).add(new DiagramRow(mark.atUs(), null, mark));
        }
        before.sort(Comparator.comparingLong(DiagramRow::atUs));
        after.sort(Comparator.comparingLong(DiagramRow::atUs));

        JsonWriter json = new JsonWriter()
                .beginContainer('{')
                .fieldName("at")
                .numberValue(atUs)
                .fieldName("time")
                .stringValue(ExternalProgramDiagnostic.formatTimeOfDay(atUs / 1000));
        LoggedMessage first = files.firstMessage();
        LoggedMessage last = files.lastMessage();
        json.fieldName("first").numberValue(first == null ? atUs : first.loggedUs());
        json.fieldName("last").numberValue(last == null ? atUs : last.loggedUs());
        json.fieldName("lanes").beginContainer('[').stringValue(MessageFilter.CLIENTS);
        nodes.forEach(json::stringValue);
        if (hasServices) {
            json.stringValue(MessageFilter.SERVICES);
        }
        json.endContainer(']').fieldName("types").beginContainer('[');
        types.forEach(type -> json.beginContainer('[')
                .stringValue(type)
                .stringValue(MessageFormatter.escape(type))
                .endContainer(']'));
        json.endContainer(']').fieldName("before").beginContainer('[');
        before.subList(Math.max(0, before.size() - maxRows), before.size()).forEach(row -> writeRow(json, nodes, row));
        json.endContainer(']').fieldName("after").beginContainer('[');
        after.stream().limit(maxRows).forEach(row -> writeRow(json, nodes, row));
        return json.endContainer(']').endContainer('}').toString();
    }

    private void scanNewMessages(MessageLogReader files, List<String> nodes) {
        if (scannedPosition > files.endPosition()) { // The message log has shrunk, so the cluster was recreated.
            scannedPosition = 0;
            hasServices = false;
            types.clear();
        }
        MessageFilter serviceFilter = new MessageFilter(nodes, Set.of(MessageFilter.SERVICES), Set.of());
        Predicate<LoggedMessage> recordType = message -> {
            if (types.size() < MAX_MESSAGE_TYPES) {
                types.add(message.type());
            }
            hasServices = hasServices || serviceFilter.test(message);
            // Skip further messages with the same sender, receiver and type; this scan only collects message types, so
            // they add nothing.
            return false;
        };
        scannedPosition = files.readForward(scannedPosition, MessageLogReader.END, recordType, message -> true);
    }

    private static Predicate<LoggedMessage> collectRowsInto(List<DiagramRow> rows, int maxRows) {
        return message -> rows.add(new DiagramRow(message.loggedUs(), message, null)) && rows.size() < maxRows;
    }

    private static void writeRow(JsonWriter json, List<String> nodes, DiagramRow row) {
        json.beginContainer('{')
                .fieldName("at")
                .numberValue(row.atUs())
                .fieldName("time")
                .stringValue(ExternalProgramDiagnostic.formatTimeOfDay(row.atUs() / 1000));
        LoggedMessage message = row.message();
        if (message == null) {
            json.fieldName("text")
                    .stringValue(row.mark().text())
                    .fieldName("wrong")
                    .booleanValue(row.mark().isWarning());
        } else {
            json.fieldName("from").stringValue(MessageFilter.diagramLaneOf(nodes, message.from()));
            json.fieldName("to").stringValue(MessageFilter.diagramLaneOf(nodes, message.to()));
            json.fieldName("way").stringValue(MessageFormatter.escape(message.from() + " → " + message.to()));
            json.fieldName("type").stringValue(MessageFormatter.escape(message.type()));
            json.fieldName("kind")
                    .stringValue(
                            MessageFormatter.isLost(message)
                                    ? "lost"
                                    : message.outcome().label());
            json.fieldName("fate").stringValue(MessageFormatter.formatDeliveryStatus(message));
            json.fieldName("gist").stringValue(MessageFormatter.bodyWithoutType(message));
            json.fieldName("body").stringValue(MessageFormatter.escape(message.body()));
        }
        json.endContainer('}');
    }

    private static Map<String, Set<String>> parseQuery(String query) {
        Map<String, Set<String>> fields = new HashMap<>();
        for (String field : query.split("&", -1)) {
            String[] parts = field.split("=", 2);
            fields.computeIfAbsent(parts[0], name -> new HashSet<>())
                    .add(parts.length < 2 ? "" : URLDecoder.decode(parts[1], StandardCharsets.UTF_8));
        }
        return fields;
    }

    private static String paramOrDefault(Map<String, Set<String>> fields, String name, String defaultValue) {
        return fields.getOrDefault(name, Set.of(defaultValue)).iterator().next();
    }

    private static String errorJson(String text) {
        return new JsonWriter()
                .beginContainer('{')
                .fieldName("err")
                .stringValue(text)
                .endContainer('}')
                .toString();
    }
}
