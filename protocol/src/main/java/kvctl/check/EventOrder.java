package kvctl.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The order in which the events of a history occurred, taken either from their timestamps or from their line order.
 *
 * @param events the events in that order
 * @param timesNs the time of each event, or null if only the order is known
 * @param warning a sentence that tells the user which order was chosen when lines and timestamps disagree; null if they
 *     agree
 */
record EventOrder(List<Event> events, long[] timesNs, String remark) {
    /**
     * The threshold for recognizing nanosecond timestamps: a nanosecond clock has a finer resolution than this, and the
     * average gap between events is at least this long.
     */
    private static final long FINE_NS = 1_000;

    /**
     * The longest plausible delay between an event and the writing of its line. If a line is later than this, line
     * order says nothing about event order.
     */
    private static final long LATE_NS = 10_000_000;

    static EventOrder of(List<Event> events) throws HistoryFormatException {
        long[] timesNs = EventTime.of(events);
        boolean isOneFile = true;
        for (Event event : events) {
            isOneFile &= event.source() == events.get(0).source();
        }
        if (!isOneFile) {
            return ofFiles(events, timesNs);
        }
        return timesNs == null ? new EventOrder(events, null, null) : of(events, timesNs);
    }

    /**
     * Orders events from several files by timestamp alone, so that the order of the files does not matter. Clients that
     * each write their own file may all use the same process name, so if operations of one process would overlap,
     * process names are made unique per file.
     */
    private static EventOrder ofFiles(List<Event> events, long[] timesNs) throws HistoryFormatException {
        if (timesNs == null) {
            throw events.get(0).error("several files can be judged together only if each event has a time");
        }
        String remark = "The events were sorted by time.";
        EventOrder order = sorted(events, timesNs, remark);
        return takesTurns(order.events)
                ? order
                : sorted(events.stream().map(Event::ofItsFile).toList(), timesNs, remark);
    }

    private static EventOrder sorted(List<Event> events, long[] timesNs, String remark) {
        List<Integer> sorted = new ArrayList<>();
        for (int i = 0; i < timesNs.length; i++) {
            sorted.add(i);
        }
        sorted.sort(Comparator.comparingLong(i -> timesNs[i]));
        return new EventOrder(
                sorted.stream().map(events::get).toList(),
                sorted.stream().mapToLong(i -> timesNs[i]).toArray(),
                remark);
    }

    private static EventOrder of(List<Event> events, long[] timesNs) throws HistoryFormatException {
        int back = 1;
        while (back < timesNs.length && timesNs[back] >= timesNs[back - 1]) {
            back++;
        }
        if (back >= timesNs.length) {
            return new EventOrder(events, isFine(events, timesNs) ? timesNs : null, null);
        }
        int line = events.get(back).line();
        if (!isBlockBack(events, timesNs)) {
            String late = "Line " + line + " has a slightly earlier time than the line before; the order of the lines "
                    + "was kept.";
            return new EventOrder(events, null, late);
        }
        String where = "The time goes back in line " + line;
        EventOrder byTime = sorted(events, timesNs, where + ": the events were sorted by time.");
        if (!takesTurns(byTime.events)) {
            String doubled =
                    ", but sorted by time a process would have two calls at once, so the order of the lines was kept. Are these"
                            + " the files of several clients? Then name them one by one: kvctl check FILE FILE ...";
            return new EventOrder(events, null, where + doubled);
        }
        return byTime;
    }

    /**
     * Returns whether the timestamps are precise enough to use. A coarse clock makes sequential operations look
     * concurrent, which hides violations. So if an invocation follows a response with the same timestamp, and the
     * timestamps do not have nanosecond precision, line order is used instead.
     */
    private static boolean isFine(List<Event> events, long[] timesNs) throws HistoryFormatException {
        long lastNs = Long.MIN_VALUE;
        boolean answered = false; // Whether a response has been seen at the timestamp {@code lastNs}.
        boolean tied = false;
        boolean coarse = true;
        for (int i = 0; i < timesNs.length; i++) {
            boolean called = events.get(i).word("type").equals("invoke");
            answered &= timesNs[i] == lastNs;
            tied |= answered && called;
            answered |= !called;
            coarse &= timesNs[i] % FINE_NS == 0;
            lastNs = timesNs[i];
        }
        long spanNs = timesNs.length == 0 ? 0 : lastNs - timesNs[0];
        return !tied || !coarse && spanNs / timesNs.length >= FINE_NS;
    }

    /**
     * Returns whether whole blocks of events are out of time order, as in concatenated files, rather than single events
     * that were logged late. Other events can overtake a late event, but a complete operation cannot. So an event
     * belongs to another block if it is listed after a complete operation whose invocation and response both have later
     * timestamps, or if it would be more than {@link #MAX_LOGGING_DELAY_NS} late.
     */
    private static boolean isBlockBack(List<Event> events, long[] timesNs) throws HistoryFormatException {
        Map<Object, Long> calledNs = new HashMap<>();
        long overtakenNs = Long.MIN_VALUE;
        long latestNs = timesNs[0];
        for (int i = 0; i < timesNs.length; i++) {
            latestNs = Math.max(latestNs, timesNs[i]);
            if (timesNs[i] < overtakenNs || latestNs - timesNs[i] > LATE_NS) {
                return true;
            }
            Object process = events.get(i).get("process");
            if (events.get(i).word("type").equals("invoke")) {
                calledNs.put(process, timesNs[i]);
            } else {
                long callNs = calledNs.getOrDefault(process, Long.MIN_VALUE);
                overtakenNs = Math.max(overtakenNs, Math.min(callNs, timesNs[i]));
            }
        }
        return false;
    }

    /**
     * Returns whether invocations and responses alternate in every process, so that no process has two pending
     * operations.
     */
    private static boolean takesTurns(List<Event> events) throws HistoryFormatException {
        Set<Object> waiting = new HashSet<>();
        for (Event event : events) {
            Object process = event.get("process");
            boolean called = event.word("type").equals("invoke");
            if (called ? !waiting.add(process) : !waiting.remove(process)) {
                return false;
            }
        }
        return true;
    }
}
