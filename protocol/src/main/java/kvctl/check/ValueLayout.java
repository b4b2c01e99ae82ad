package kvctl.check;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The structure of the {@code :value} field in the events of a history, inferred mainly from the invocations. The value
 * may be preceded by a key, {@code [key value]}, as in jepsen.independent. It may also be preceded by a version,
 * {@code [version value]}, as in Jepsen's etcd tests, where invocations have {@code nil} because the version is not
 * known yet.
 */
record ValueLayout(boolean keyed, boolean versioned) {
    private static final Set<String> VERSIONED = Set.of("value", "version");

    /**
     * The {@code :value} field of an event, split into key, version and register value.
     *
     * @param key the key, or null if there is none
     * @param version the version, or null if there is none
     */
    record Parts(Object key, Object version, Object value) {}

    /**
     * Infers the value layout from invocations, which must all agree. A null field means that there is no evidence yet.
     */
    private static final class Votes {
        private Boolean keyed;
        private Boolean versioned;

        void call(Event event, Operation.Kind kind) throws HistoryFormatException {
            Object value = given(event, kind);
            if (!event.has("key")) {
                boolean hasKey = hasMore(event, kind, value) && ((List<?>) value).get(0) != null;
                if (hasKey || value != null) {
                    keyed = agree(event, keyed, hasKey);
                }
                value = hasKey ? ((List<?>) value).get(1) : value;
            }
            if (value != null) {
                boolean hasVersion = hasMore(event, kind, value) && ((List<?>) value).get(0) == null;
                versioned = agree(event, versioned, hasVersion);
            }
        }

        private static Boolean agree(Event event, Boolean before, boolean now) throws HistoryFormatException {
            if (before != null && before != now) {
                event.scalar(event.get("value"));
                throw event.error("its :value has no key or version before it, unlike those of other events");
            }
            return now;
        }
    }

    static ValueLayout of(List<Event> events) throws HistoryFormatException {
        Votes votes = new Votes();
        for (Event event : events) {
            if (event.word("type").equals("invoke")) {
                votes.call(event, EventHistory.kind(event));
            }
        }
        ValueLayout shape = new ValueLayout(Boolean.TRUE.equals(votes.keyed), Boolean.TRUE.equals(votes.versioned));
        boolean isTold = shape.isVersionToldByWrites(events) || events.stream().anyMatch(ValueLayout::isVersionNamed);
        return new ValueLayout(shape.keyed, shape.versioned || isTold);
    }

    /**
     * Returns whether the event's value is a map such as {@code {:value 7, :version 1}}, with or without a preceding
     * key.
     */
    private static boolean isVersionNamed(Event event) {
        Object value = event.get("value");
        Object last = value instanceof List<?> pair && pair.size() == 2 ? pair.get(1) : value;
        return last instanceof Map<?, ?> map && !named(map).isEmpty();
    }

    /**
     * Returns the entries of a map that has exactly the keys {@code value} and {@code version}, or an empty map for any
     * other map.
     */
    private static Map<String, Object> named(Map<?, ?> map) {
        Map<String, Object> fields = new HashMap<>();
        map.forEach((name, value) -> fields.put(
                Event.plain(String.valueOf(name)), value instanceof JsonReader.Field field ? field.value() : value));
        return fields.keySet().equals(VERSIONED) ? fields : Map.of();
    }

    /**
     * Returns the event's value, converting the flat CAS form {@code [key old new]} that some tools use to
     * {@code [key [old new]]}.
     */
    private static Object given(Event event, Operation.Kind kind) {
        Object value = event.get("value");
        boolean isFlat =
                kind == Operation.Kind.CAS && !event.has("key") && value instanceof List<?> all && all.size() == 3;
        return isFlat ? Arrays.asList(((List<?>) value).get(0), ((List<?>) value).subList(1, 3)) : value;
    }

    /**
     * Returns whether completed writes have the form {@code [version value]}, which is possible even if invocations
     * carry only the value. Reads are not examined, because a read that returned a list would look the same.
     */
    private boolean isVersionToldByWrites(List<Event> events) throws HistoryFormatException {
        for (Event event : events) {
            if (event.word("type").equals("ok") && EventHistory.kind(event) == Operation.Kind.PUT) {
                Object written = parts(event, Operation.Kind.PUT).value();
                return hasMore(event, Operation.Kind.PUT, written) && ((List<?>) written).get(0) instanceof Long;
            }
        }
        return false;
    }

    /**
     * Returns whether a value is a pair of a prefix (a key or version) and the actual value. The actual value of a
     * value-based CAS is itself a pair.
     */
    private static boolean hasMore(Event event, Operation.Kind kind, Object value) {
        if (!(value instanceof List<?> pair) || pair.size() != 2) {
            return false;
        }
        return kind != Operation.Kind.CAS || event.has("expected-version") || pair.get(1) instanceof List<?>;
    }

    Parts parts(Event event, Operation.Kind kind) {
        Object key = event.get("key");
        Object version = null;
        Object value = given(event, kind);
        if (keyed && !event.has("key") && hasMore(event, kind, value)) {
            key = ((List<?>) value).get(0);
            value = ((List<?>) value).get(1);
        }
        if (versioned && hasMore(event, kind, value)) {
            version = ((List<?>) value).get(0);
            value = ((List<?>) value).get(1);
        }
        Map<String, Object> named = versioned && value instanceof Map<?, ?> map ? named(map) : Map.of();
        if (!named.isEmpty()) {
            return new Parts(key, named.get("version"), named.get("value"));
        }
        return new Parts(key, version, value);
    }
}
