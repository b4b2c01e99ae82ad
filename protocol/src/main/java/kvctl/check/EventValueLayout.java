package kvctl.check;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The structure of the {@code :value} field in the events of a history, inferred mainly from the invocations. The value
 * may be preceded by a key, {@code [key value]}, as in jepsen.independent. It may also be preceded by a version,
 * {@code [version value]}, as in Jepsen's etcd tests, where invocations have {@code nil} because the version is not
 * known yet.
 */
record EventValueLayout(boolean keyed, boolean versioned) {
    private static final Set<String> VERSIONED_VALUE_FIELDS = Set.of("value", "version");

    /**
     * The {@code :value} field of an event, split into key, version and register value.
     *
     * @param key the key, or null if there is none
     * @param version the version, or null if there is none
     */
    record ParsedEventValue(@Nullable Object key, @Nullable Object version, Object value) {}

    /**
     * Infers from the invocations, which must all agree, whether a history's values are preceded by a key or a version.
     * A null field means that there is no evidence yet.
     */
    private static final class HistoryValueLayoutDetector {
        private Boolean keyed;
        private Boolean versioned;

        void updateFromInvocation(HistoryEvent event, Operation.Kind kind) throws HistoryFormatException {
            Object value = normalizedValue(event, kind);
            if (!event.hasField("key")) {
                boolean hasKey = hasKeyOrVersionPrefix(event, kind, value) && ((List<?>) value).get(0) != null;
                if (hasKey || value != null) {
                    keyed = requireConsistentLayout(event, keyed, hasKey);
                }
                value = hasKey ? ((List<?>) value).get(1) : value;
            }
            if (value != null) {
                boolean hasVersion = hasKeyOrVersionPrefix(event, kind, value) && ((List<?>) value).get(0) == null;
                versioned = requireConsistentLayout(event, versioned, hasVersion);
            }
        }

        private static Boolean requireConsistentLayout(HistoryEvent event, @Nullable Boolean before, boolean now)
                throws HistoryFormatException {
            if (before != null && before != now) {
                event.toScalarString(event.getField("value"));
                throw event.createFormatException(
                        "its :value has no key or version before it, unlike those of other events");
            }
            return now;
        }
    }

    static EventValueLayout detect(List<HistoryEvent> events) throws HistoryFormatException {
        HistoryValueLayoutDetector detector = new HistoryValueLayoutDetector();
        for (HistoryEvent event : events) {
            if (event.requireKeyword("type").equals("invoke")) {
                detector.updateFromInvocation(event, EventHistoryBuilder.parseOperationKind(event));
            }
        }
        EventValueLayout layout =
                new EventValueLayout(Boolean.TRUE.equals(detector.keyed), Boolean.TRUE.equals(detector.versioned));
        boolean responsesHaveVersions =
                layout.writesReportVersions(events) || events.stream().anyMatch(EventValueLayout::hasVersionedValueMap);
        return new EventValueLayout(layout.keyed, layout.versioned || responsesHaveVersions);
    }

    /**
     * Returns whether the event's value is a map such as {@code {:value 7, :version 1}}, with or without a preceding
     * key.
     */
    private static boolean hasVersionedValueMap(HistoryEvent event) {
        Object value = event.getField("value");
        Object last = value instanceof List<?> pair && pair.size() == 2 ? pair.get(1) : value;
        return last instanceof Map<?, ?> map && !versionedValueFields(map).isEmpty();
    }

    /**
     * Returns the entries of a map that has exactly the keys {@code value} and {@code version}, or an empty map for any
     * other map.
     */
    private static Map<String, Object> versionedValueFields(Map<?, ?> map) {
        Map<String, Object> fields = new HashMap<>();
        map.forEach((name, value) -> fields.put(
                HistoryEvent.normalizeKeyword(String.valueOf(name)),
                value instanceof JsonReader.Field field ? field.value() : value));
        return fields.keySet().equals(VERSIONED_VALUE_FIELDS) ? fields : Map.of();
    }

    /**
     * Returns the event's value, converting the flat CAS form {@code [key old new]} that some tools use to
     * {@code [key [old new]]}.
     */
    private static Object normalizedValue(HistoryEvent event, Operation.Kind kind) {
        Object value = event.getField("value");
        boolean isFlat =
                kind == Operation.Kind.CAS && !event.hasField("key") && value instanceof List<?> all && all.size() == 3;
        return isFlat ? Arrays.asList(((List<?>) value).get(0), ((List<?>) value).subList(1, 3)) : value;
    }

    /**
     * Returns whether completed writes have the form {@code [version value]}, which is possible even if invocations
     * carry only the value. Reads are not examined, because a read that returned a list would look the same.
     */
    private boolean writesReportVersions(List<HistoryEvent> events) throws HistoryFormatException {
        for (HistoryEvent event : events) {
            if (event.requireKeyword("type").equals("ok")
                    && EventHistoryBuilder.parseOperationKind(event) == Operation.Kind.PUT) {
                Object written = splitValue(event, Operation.Kind.PUT).value();
                return hasKeyOrVersionPrefix(event, Operation.Kind.PUT, written)
                        && ((List<?>) written).get(0) instanceof Long;
            }
        }
        return false;
    }

    /**
     * Returns whether a value is a pair of a prefix (a key or version) and the actual value. The actual value of a
     * value-based CAS is itself a pair.
     */
    private static boolean hasKeyOrVersionPrefix(HistoryEvent event, Operation.Kind kind, Object value) {
        if (!(value instanceof List<?> pair) || pair.size() != 2) {
            return false;
        }
        return kind != Operation.Kind.CAS || event.hasField("expected-version") || pair.get(1) instanceof List<?>;
    }

    ParsedEventValue splitValue(HistoryEvent event, Operation.Kind kind) {
        Object key = event.getField("key");
        Object version = null;
        Object value = normalizedValue(event, kind);
        if (keyed && !event.hasField("key") && hasKeyOrVersionPrefix(event, kind, value)) {
            key = ((List<?>) value).get(0);
            value = ((List<?>) value).get(1);
        }
        if (versioned && hasKeyOrVersionPrefix(event, kind, value)) {
            version = ((List<?>) value).get(0);
            value = ((List<?>) value).get(1);
        }
        Map<String, Object> fields = versioned && value instanceof Map<?, ?> map ? versionedValueFields(map) : Map.of();
        if (!fields.isEmpty()) {
            return new ParsedEventValue(key, fields.get("version"), fields.get("value"));
        }
        return new ParsedEventValue(key, version, value);
    }
}
