package kvctl.check;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Builds a history from Jepsen-style events by pairing each invocation ({@code invoke}) with its completion
 * ({@code ok}, {@code fail} or {@code info}) in the same process. The supported register operations are {@code read},
 * {@code write}, {@code cas}, {@code append} and {@code delete}. The key comes from the {@code key} field or from the
 * value (see {@link ValueLayout}); without a key, all operations use a single register. Nemesis events are ignored.
 * {@link EventOrder} determines the order and times of the events.
 *
 * <p>Two fields are kvctl extensions that other tools do not know: {@code expected-version} in a CAS and
 * {@code version} in a completion. A {@code fail} with a version is a CAS or delete that found that version and changed
 * nothing.
 */
final class EventHistory {
    static final String ONE_REGISTER = "register";
    static final Set<String> TYPES = Set.of("invoke", "ok", "fail", "info");

    /**
     * The operations of the key-value service used in many university courses, where a missing key reads as an empty
     * string.
     */
    private static final Set<String> STRING_STORE = Set.of("get", "put", "append");

    private record Begun(Event event, Call call) {}

    private List<Event> events;
    private final Map<Object, Integer> processes = new HashMap<>();
    private final Map<Integer, Begun> underWay = new LinkedHashMap<>();
    private final List<Operation> operations = new ArrayList<>();
    private ValueLayout shape;

    /**
     * Whether the versions embedded in values can be used to order the writes. False if the history contains a delete,
     * which may reset the version, as in etcd.
     */
    private boolean counts;

    private EventHistory() {}

    static HistoryFormat.Reading of(List<Event> all) throws HistoryFormatException {
        EventHistory history = new EventHistory();
        EventOrder order = EventOrder.of(withoutNemesis(all));
        history.events = order.events();
        history.numberProcesses();
        history.shape = ValueLayout.of(history.events);
        history.counts = history.shape.versioned();
        for (int i = 0; history.counts && i < history.events.size(); i++) {
            history.counts = kind(history.events.get(i)) != Operation.Kind.DELETE;
        }
        for (int i = 0; i < history.events.size(); i++) {
            history.take(history.events.get(i), order.timesNs() == null ? i : order.timesNs()[i]);
        }
        history.underWay
                .values()
                .forEach(begun -> history.operations.add(begun.call().unknown()));
        String first = history.isStringStore() ? "" : null;
        return new HistoryFormat.Reading(new History(List.copyOf(history.operations), first), order.remark());
    }

    private static List<Event> withoutNemesis(List<Event> all) throws HistoryFormatException {
        List<Event> clients = new ArrayList<>(all.size());
        for (Event event : all) {
            Object process = event.get("process");
            if (process instanceof Long number && (number < 0 || number > Integer.MAX_VALUE)) {
                throw event.error(":process must be a number from 0 to " + Integer.MAX_VALUE);
            } else if (process == null) {
                throw event.error(":process is missing");
            }
            if (process instanceof Long || !process.toString().replace(":", "").startsWith("nemesis")) {
                clients.add(event);
            }
        }
        return clients;
    }

    /**
     * Assigns an integer id to each process. Numbered processes keep their numbers, and named processes get the ids
     * after them.
     */
    private void numberProcesses() {
        int next = -1;
        for (Event event : events) {
            if (event.get("process") instanceof Long number) {
                processes.put(number, number.intValue());
                next = Math.max(next, number.intValue());
            }
        }
        for (Event event : events) {
            if (!processes.containsKey(event.get("process"))) {
                processes.put(event.get("process"), ++next);
            }
        }
    }

    private void take(Event event, long nowNs) throws HistoryFormatException {
        Integer process = processes.get(event.get("process"));
        String type = event.word("type");
        if (!TYPES.contains(type)) {
            throw event.error(":type :" + type + " is not one of :invoke, :ok, :fail, :info");
        }
        if (type.equals("invoke")) {
            Begun before = underWay.put(process, new Begun(event, call(event, process, nowNs)));
            if (before != null) {
                throw event.error("process " + event.get("process") + " starts a new call before its call in line "
                        + before.event().line() + " is answered");
            }
            return;
        }
        Begun begun = underWay.remove(process);
        if (begun == null) {
            throw event.error("process " + event.get("process") + " has an answer, but made no call");
        }
        operations.add(
                switch (type) {
                    case "ok" -> ok(begun.call(), event, nowNs);
                    case "fail" ->
                        event.has("version")
                                ? begun.call().unchanged(nowNs, event.version("version"))
                                : begun.call().failed(nowNs);
                    default -> begun.call().unknown();
                });
    }

    private Operation ok(Call call, Event event, long nowNs) throws HistoryFormatException {
        ValueLayout.Parts parts = shape.parts(event, call.kind());
        long version = event.version("version");
        if (counts && parts.version() instanceof Long told) {
            version = told;
        }
        if (call.kind() != Operation.Kind.GET) {
            return call.written(nowNs, version);
        }
        String value = event.scalar(parts.value());
        return call.read(nowNs, value, value == null && counts ? 0 : version);
    }

    private Call call(Event event, int process, long nowNs) throws HistoryFormatException {
        Operation.Kind kind = kind(event);
        ValueLayout.Parts parts = shape.parts(event, kind);
        if (shape.keyed() && parts.key() == null) {
            throw event.error("its :value has no key, unlike those of other events: [key value]");
        }
        String key = parts.key() == null ? ONE_REGISTER : event.scalar(parts.key());
        String given = null;
        if (kind == Operation.Kind.CAS) {
            if (event.has("expected-version")) {
                return Call.cas(process, key, event.version("expected-version"), written(event, parts.value()), nowNs);
            }
            if (!(parts.value() instanceof List<?> pair) || pair.size() != 2) {
                throw event.error("the :value of a :cas must be [old new]");
            }
            given = written(event, pair.get(1));
            return pair.get(0) == null
                    ? Call.cas(process, key, 0, given, nowNs)
                    : Call.casValue(process, key, event.scalar(pair.get(0)), given, nowNs);
        }
        if (kind == Operation.Kind.PUT || kind == Operation.Kind.APPEND) {
            given = written(event, parts.value());
        }
        return new Call(process, kind, key, given, Operation.NOT_TOLD, null, nowNs);
    }

    static Operation.Kind kind(Event event) throws HistoryFormatException {
        String f = event.word("f");
        Operation.Kind kind = kind(f);
        if (kind == null) {
            throw event.error(":f :" + f + " is not one of :read, :write, :cas, :append, :delete");
        }
        return kind;
    }

    /** Returns the operation kind for a Jepsen {@code :f} name, or null if the name is not a register operation. */
    static Operation.Kind kind(String f) {
        return switch (f) {
            case "read", "r", "get" -> Operation.Kind.GET;
            case "write", "w", "put" -> Operation.Kind.PUT;
            case "cas" -> Operation.Kind.CAS;
            case "append" -> Operation.Kind.APPEND;
            case "delete" -> Operation.Kind.DELETE;
            default -> null;
        };
    }

    private static String written(Event event, Object argument) throws HistoryFormatException {
        if (argument == null) {
            throw event.error("nil can't be written, because it means that the key does not exist: use :delete");
        }
        return event.scalar(argument);
    }

    /**
     * Returns whether missing keys read as empty strings in this history: it has only gets, puts and appends, some get
     * returned an empty string, and no get reported a missing key.
     */
    private boolean isStringStore() throws HistoryFormatException {
        boolean readsEmpty = false;
        for (Operation op : operations) {
            readsEmpty |= "".equals(op.value());
            if (op.kind() == Operation.Kind.GET && op.done() && op.value() == null) {
                return false;
            }
        }
        for (int i = 0; readsEmpty && i < events.size(); i++) {
            readsEmpty = STRING_STORE.contains(events.get(i).word("f"));
        }
        return readsEmpty;
    }
}
