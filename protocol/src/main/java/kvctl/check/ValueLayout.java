package kvctl.check;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * How the values in a history's events are made. Its calls tell: a key may stand first, {@code [key value]}, as
 * jepsen.independent has it, and a version before the value, {@code [version value]}, as in the tests of etcd, whose calls
 * don't know it yet and have {@code nil} there.
 */
record ValueLayout(boolean keyed, boolean versioned) {
    private static final Set<String> VERSIONED = Set.of("value", "version");

    /**
     * The value of an event, taken apart.
     *
     * @param key null if it has none
     * @param version null if it has none
     */
    record Parts(Object key, Object version, Object value) {}

    /** What the calls say that were looked at; null: nothing yet. */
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

    /** An answer may be {@code {:value 7, :version 1}}, behind a key or not. */
    private static boolean isVersionNamed(Event event) {
        Object value = event.get("value");
        Object last = value instanceof List<?> pair && pair.size() == 2 ? pair.get(1) : value;
        return last instanceof Map<?, ?> map && !named(map).isEmpty();
    }

    /** The fields of a value with its version; none if it is something else. */
    private static Map<String, Object> named(Map<?, ?> map) {
        Map<String, Object> fields = new HashMap<>();
        map.forEach((name, value) -> fields.put(
                Event.plain(String.valueOf(name)), value instanceof JsonReader.Field field ? field.value() : value));
        return fields.keySet().equals(VERSIONED) ? fields : Map.of();
    }

    /** The event's value; of a cas {@code [key old new]} as others have it, {@code [key [old new]]}. */
    private static Object given(Event event, Operation.Kind kind) {
        Object value = event.get("value");
        boolean isFlat =
                kind == Operation.Kind.CAS && !event.has("key") && value instanceof List<?> all && all.size() == 3;
        return isFlat ? Arrays.asList(((List<?>) value).get(0), ((List<?>) value).subList(1, 3)) : value;
    }

    /** Calls may have the value alone, and only answers {@code [version value]}; a list that was read would look the same. */
    private boolean isVersionToldByWrites(List<Event> events) throws HistoryFormatException {
        for (Event event : events) {
            if (event.word("type").equals("ok") && EventHistory.kind(event) == Operation.Kind.PUT) {
                Object written = parts(event, Operation.Kind.PUT).value();
                return hasMore(event, Operation.Kind.PUT, written) && ((List<?>) written).get(0) instanceof Long;
            }
        }
        return false;
    }

    /** Whether the value is a pair of something and what is meant; what a cas means is a pair itself. */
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
