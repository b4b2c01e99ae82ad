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
import kvctl.cli.core.monitor.MessageFiles;
import kvctl.cli.core.monitor.MessageFilter;
import kvctl.cli.core.monitor.MessageText;
import kvctl.cli.core.monitor.StageHistory;
import kvctl.cli.core.monitor.StageHistory.Mark;
import kvctl.cli.core.output.Json;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.node.external.LoggedMessage;
import kvctl.node.external.ProgramDiagnostic;
import kvctl.text.UserException;

/**
 * Paginates the message log for the web UI's sequence diagram. Each request returns only the rows that fit on the
 * screen, so the UI stays fast however many messages have been logged.
 */
final class MessageWindow {
    private static final int ROWS_MOST = 200;
    private static final int TYPES_MOST = 40;

    private final Supplier<ClusterDir> dir;

    /** The message types found in the log up to {@link #scannedPosition}. The web UI offers them as filters. */
    private final Set<String> types = new TreeSet<>();

    private boolean hasServices;
    private long surveyed;

    /** A row of the sequence diagram: either a message or a marker. Exactly one of the two is null. */
    private record Row(long atUs, LoggedMessage message, Mark mark) {}

    /**
     * Creates a pager for the message log of a cluster.
     *
     * @param dir supplies the cluster's directory, or null if the cluster runs on another machine
     */
    MessageWindow(Supplier<ClusterDir> dir) {
        this.dir = dir;
    }

    /**
     * Returns the diagram rows around a point in time as JSON, or a JSON error if the request is invalid.
     *
     * @param query URL-encoded form data. {@code rows} is the number of rows to return on each side of the point in
     *     time. That point is given by {@code at} (in microseconds) or {@code until} (a time of day) and defaults to
     *     now. The filters {@code node} and {@code type} may be repeated.
     */
    synchronized String answer(String query) {
        try {
            ClusterDir now = dir.get();
            if (!ProgramHostDir.isIn(now)) {
                return problem("Only a cluster of programs on this machine has a message log.");
            }
            return answer(new StageHistory(now), fields(query));
        } catch (UserException | IllegalArgumentException | UncheckedIOException e) {
            return problem(e.getMessage());
        }
    }

    private String answer(StageHistory history, Map<String, Set<String>> asked) {
        List<String> nodes = history.nodes();
        MessageFiles files = history.messages();
        survey(files, nodes);
        MessageFilter filter =
                new MessageFilter(nodes, asked.getOrDefault("node", Set.of()), asked.getOrDefault("type", Set.of()));
        int most = Math.max(1, Math.min(ROWS_MOST, Integer.parseInt(one(asked, "rows", "1"))));
        long atUs = asked.containsKey("until")
                ? history.untilUs(one(asked, "until", ""))
                : Long.parseLong(one(asked, "at", Long.toString(System.currentTimeMillis() * 1000)));
        long place = files.at(atUs + 1);
        List<Row> before = new ArrayList<>();
        List<Row> after = new ArrayList<>();
        files.backward(place, 0, filter, collecting(before, most));
        files.forward(place, MessageFiles.END, filter, collecting(after, most));
        Collections.reverse(before);
        for (Mark mark : history.marks()) {
            (mark.atUs() <= atUs ? before : after).add(new Row(mark.atUs(), null, mark));
        }
        before.sort(Comparator.comparingLong(Row::atUs));
        after.sort(Comparator.comparingLong(Row::atUs));

        Json json = new Json()
                .open('{')
                .name("at")
                .number(atUs)
                .name("time")
                .text(ProgramDiagnostic.formatTimeOfDay(atUs / 1000));
        LoggedMessage first = files.first();
        LoggedMessage last = files.last();
        json.name("first").number(first == null ? atUs : first.loggedUs());
        json.name("last").number(last == null ? atUs : last.loggedUs());
        json.name("lanes").open('[').text(MessageFilter.CLIENTS);
        nodes.forEach(json::text);
        if (hasServices) {
            json.text(MessageFilter.SERVICES);
        }
        json.close(']').name("types").open('[');
        types.forEach(
                type -> json.open('[').text(type).text(MessageText.shown(type)).close(']'));
        json.close(']').name("before").open('[');
        before.subList(Math.max(0, before.size() - most), before.size()).forEach(row -> row(json, nodes, row));
        json.close(']').name("after").open('[');
        after.stream().limit(most).forEach(row -> row(json, nodes, row));
        return json.close(']').close('}').toString();
    }

    private void survey(MessageFiles files, List<String> nodes) {
        if (surveyed > files.end()) { // The log has shrunk, so the cluster was recreated.
            surveyed = 0;
            hasServices = false;
            types.clear();
        }
        MessageFilter ofServices = new MessageFilter(nodes, Set.of(MessageFilter.SERVICES), Set.of());
        Predicate<LoggedMessage> noting = message -> {
            if (types.size() < TYPES_MOST) {
                types.add(message.type());
            }
            hasServices = hasServices || ofServices.test(message);
            return false; // Skip further messages with the same sender, receiver and type; they add nothing.
        };
        surveyed = files.forward(surveyed, MessageFiles.END, noting, message -> true);
    }

    private static Predicate<LoggedMessage> collecting(List<Row> rows, int most) {
        return message -> rows.add(new Row(message.loggedUs(), message, null)) && rows.size() < most;
    }

    private static void row(Json json, List<String> nodes, Row row) {
        json.open('{')
                .name("at")
                .number(row.atUs())
                .name("time")
                .text(ProgramDiagnostic.formatTimeOfDay(row.atUs() / 1000));
        LoggedMessage message = row.message();
        if (message == null) {
            json.name("text")
                    .text(row.mark().text())
                    .name("wrong")
                    .bool(row.mark().isWrong());
        } else {
            json.name("from").text(MessageFilter.lane(nodes, message.from()));
            json.name("to").text(MessageFilter.lane(nodes, message.to()));
            json.name("way").text(MessageText.shown(message.from() + " → " + message.to()));
            json.name("type").text(MessageText.shown(message.type()));
            json.name("kind")
                    .text(
                            MessageText.isLost(message)
                                    ? "lost"
                                    : message.outcome().label());
            json.name("fate").text(MessageText.fate(message));
            json.name("gist").text(MessageText.gist(message));
            json.name("body").text(MessageText.shown(message.body()));
        }
        json.close('}');
    }

    private static Map<String, Set<String>> fields(String query) {
        Map<String, Set<String>> fields = new HashMap<>();
        for (String field : query.split("&", -1)) {
            String[] parts = field.split("=", 2);
            fields.computeIfAbsent(parts[0], name -> new HashSet<>())
                    .add(parts.length < 2 ? "" : URLDecoder.decode(parts[1], StandardCharsets.UTF_8));
        }
        return fields;
    }

    private static String one(Map<String, Set<String>> fields, String name, String otherwise) {
        return fields.getOrDefault(name, Set.of(otherwise)).iterator().next();
    }

    private static String problem(String text) {
        return new Json().open('{').name("err").text(text).close('}').toString();
    }
}
