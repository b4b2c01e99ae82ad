package kvctl.check;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Builds a history from Jepsen-style events by pairing each invocation ({@code invoke}) with its completion
 * ({@code ok}, {@code fail} or {@code info}) in the same process. The supported register operations are {@code read},
 * {@code write}, {@code cas}, {@code append} and {@code delete}. The key comes from the {@code key} field or from the
 * value (see {@link EventValueLayout}); without a key, all operations use a single register. Nemesis events are ignored.
 * {@link EventOrder} determines the order and times of the events.
 *
 * <p>Two fields are kvctl extensions that other tools do not know: {@code expected-version} in a CAS and
 * {@code version} in a completion. A {@code fail} with a version is a CAS or delete that found that version and changed
 * nothing.
 */
final class EventHistoryBuilder {
    static final String DEFAULT_KEY = "register";
    static final Set<String> EVENT_TYPES = Set.of("invoke", "ok", "fail", "info");

    /**
     * The operations of the key-value service used in many university courses, where a missing key reads as an empty
     * string.
     */
    private static final Set<String> STRING_STORE_OPERATIONS = Set.of("get", "put", "append");

    private record PendingInvocation(HistoryEvent event, Call call) {}

    private List<HistoryEvent> events;
    private final Map<Object, Integer> processIds = new HashMap<>();
    private final Map<Integer, PendingInvocation> pending = new LinkedHashMap<>();
    private final List<Operation> operations = new ArrayList<>();
    private EventValueLayout layout;

    /**
     * Whether the versions embedded in values can be used to order the writes. False if the history contains a delete,
     * which may reset the version, as in etcd.
     */
    private boolean useEmbeddedVersions;

    private EventHistoryBuilder() {}

    static HistoryFormat.Reading buildHistory(List<HistoryEvent> all) throws HistoryFormatException {
        EventHistoryBuilder history = new EventHistoryBuilder();
        EventOrder order = EventOrder.inferFromEvents(withoutNemesisEvents(all));
        history.events = order.events();
        history.assignProcessIds();
        history.layout = EventValueLayout.detect(history.events);
        history.useEmbeddedVersions = history.layout.versioned();
        for (int i = 0; history.useEmbeddedVersions && i < history.events.size(); i++) {
            history.useEmbeddedVersions = parseOperationKind(history.events.get(i)) != Operation.Kind.DELETE;
        }
        for (int i = 0; i < history.events.size(); i++) {
            history.addEvent(history.events.get(i), order.timesNs() == null ? i : order.timesNs()[i]);
        }
        history.pending
                .values()
                .forEach(invocation -> history.operations.add(invocation.call().unknown()));
        String initialValue = history.readsMissingKeysAsEmpty() ? "" : null;
        return new HistoryFormat.Reading(new History(List.copyOf(history.operations), initialValue), order.warning());
    }

    private static List<HistoryEvent> withoutNemesisEvents(List<HistoryEvent> all) throws HistoryFormatException {
        List<HistoryEvent> clientEvents = new ArrayList<>(all.size());
        for (HistoryEvent event : all) {
            Object process = event.getField("process");
            if (process instanceof Long number && (number < 0 || number > Integer.MAX_VALUE)) {
                throw event.createFormatException(":process must be a number from 0 to " + Integer.MAX_VALUE);
            } else if (process == null) {
                throw event.createFormatException(":process is missing");
            }
            if (process instanceof Long || !process.toString().replace(":", "").startsWith("nemesis")) {
                clientEvents.add(event);
            }
        }
        return clientEvents;
    }

    /**
     * Assigns an integer id to each process. Numbered processes keep their numbers, and named processes get the ids
     * after them.
     */
    private void assignProcessIds() {
        int next = -1;
        for (HistoryEvent event : events) {
            if (event.getField("process") instanceof Long number) {
                processIds.put(number, number.intValue());
                next = Math.max(next, number.intValue());
            }
        }
        for (HistoryEvent event : events) {
            if (!processIds.containsKey(event.getField("process"))) {
                processIds.put(event.getField("process"), ++next);
            }
        }
    }

    private void addEvent(HistoryEvent event, long nowNs) throws HistoryFormatException {
        Integer process = processIds.get(event.getField("process"));
        String type = event.requireKeyword("type");
        if (!EVENT_TYPES.contains(type)) {
            throw event.createFormatException(":type :" + type + " is not one of :invoke, :ok, :fail, :info");
        }
        if (type.equals("invoke")) {
            PendingInvocation previous =
                    pending.put(process, new PendingInvocation(event, parseInvocation(event, process, nowNs)));
            if (previous != null) {
                throw event.createFormatException(
                        "process " + event.getField("process") + " starts a new call before its call in line "
                                + previous.event().line() + " has completed");
            }
            return;
        }
        PendingInvocation invocation = pending.remove(process);
        if (invocation == null) {
            throw event.createFormatException(
                    "process " + event.getField("process") + " has a response without a matching call");
        }
        operations.add(
                switch (type) {
                    case "ok" -> parseOkCompletion(invocation.call(), event, nowNs);
                    case "fail" ->
                        event.hasField("version")
                                ? invocation.call().unchanged(nowNs, event.parseVersionField("version"))
                                : invocation.call().failed(nowNs);
                    default -> invocation.call().unknown();
                });
    }

    private Operation parseOkCompletion(Call call, HistoryEvent event, long nowNs) throws HistoryFormatException {
        EventValueLayout.ParsedEventValue parts = layout.splitValue(event, call.kind());
        long version = event.parseVersionField("version");
        if (useEmbeddedVersions && parts.version() instanceof Long reportedVersion) {
            version = reportedVersion;
        }
        if (call.kind() != Operation.Kind.GET) {
            return call.written(nowNs, version);
        }
        String value = event.toScalarString(parts.value());
        return call.read(nowNs, value, value == null && useEmbeddedVersions ? 0 : version);
    }

    private Call parseInvocation(HistoryEvent event, int process, long nowNs) throws HistoryFormatException {
        Operation.Kind kind = parseOperationKind(event);
        EventValueLayout.ParsedEventValue parts = layout.splitValue(event, kind);
        if (layout.keyed() && parts.key() == null) {
            throw event.createFormatException("its :value has no key, unlike those of other events: [key value]");
        }
        String key = parts.key() == null ? DEFAULT_KEY : event.toScalarString(parts.key());
        String argument = null;
        if (kind == Operation.Kind.CAS) {
            if (event.hasField("expected-version")) {
                return Call.cas(
                        process,
                        key,
                        event.parseVersionField("expected-version"),
                        parseWrittenValue(event, parts.value()),
                        nowNs);
            }
            if (!(parts.value() instanceof List<?> pair) || pair.size() != 2) {
                throw event.createFormatException("the :value of a :cas must be [old new]");
            }
            argument = parseWrittenValue(event, pair.get(1));
            return pair.get(0) == null
                    ? Call.cas(process, key, 0, argument, nowNs)
                    : Call.casValue(process, key, event.toScalarString(pair.get(0)), argument, nowNs);
        }
        if (kind == Operation.Kind.PUT || kind == Operation.Kind.APPEND) {
            argument = parseWrittenValue(event, parts.value());
        }
        return new Call(process, kind, key, argument, Operation.NOT_TOLD, null, nowNs);
    }

    static Operation.Kind parseOperationKind(HistoryEvent event) throws HistoryFormatException {
        String f = event.requireKeyword("f");
        Operation.Kind kind = parseOperationKind(f);
        if (kind == null) {
            throw event.createFormatException(":f :" + f + " is not one of :read, :write, :cas, :append, :delete");
        }
        return kind;
    }

    /** Returns the operation kind for a Jepsen {@code :f} name, or null if the name is not a register operation. */
    static Operation.@Nullable Kind parseOperationKind(String f) {
        return switch (f) {
            case "read", "r", "get" -> Operation.Kind.GET;
            case "write", "w", "put" -> Operation.Kind.PUT;
            case "cas" -> Operation.Kind.CAS;
            case "append" -> Operation.Kind.APPEND;
            case "delete" -> Operation.Kind.DELETE;
            default -> null;
        };
    }

    private static String parseWrittenValue(HistoryEvent event, Object argument) throws HistoryFormatException {
        if (argument == null) {
            throw event.createFormatException(
                    "nil can't be written, because it means that the key does not exist: use :delete");
        }
        return event.toScalarString(argument);
    }

    /**
     * Returns whether missing keys read as empty strings in this history: it has only gets, puts and appends, some get
     * returned an empty string, and no get reported a missing key.
     */
    private boolean readsMissingKeysAsEmpty() throws HistoryFormatException {
        boolean readsEmpty = false;
        for (Operation op : operations) {
            readsEmpty |= "".equals(op.value());
            if (op.kind() == Operation.Kind.GET && op.hasCompletedWithResult() && op.value() == null) {
                return false;
            }
        }
        for (int i = 0; readsEmpty && i < events.size(); i++) {
            readsEmpty = STRING_STORE_OPERATIONS.contains(events.get(i).requireKeyword("f"));
        }
        return readsEmpty;
    }
}
