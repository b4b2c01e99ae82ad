package kvctl.cli.verify.check;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.check.History;
import kvctl.check.Operation;
import kvctl.cli.verify.workload.Timeline;

/**
 * The time that a report shows.
 *
 * @param originNs what it calls 0: the beginning of the load, or of a history that has nothing else
 */
record ReportSpan(long originNs, long fromNs, long toNs) {
    private static final Pattern TIMES = Pattern.compile("\\[(-?\\d{1,18})\\.\\.(-?\\d{1,18}|)]$");

    static ReportSpan of(History history, Timeline timeline) {
        long fromNs = timeline == null ? Long.MAX_VALUE : timeline.startNs();
        long toNs = timeline == null ? Long.MIN_VALUE : timeline.endNs();
        for (Operation op : history.operations()) {
            fromNs = Math.min(fromNs, op.startNs());
            toNs = Math.max(toNs, op.endNs() == Operation.OPEN ? op.startNs() : op.endNs());
        }
        if (fromNs > toNs) {
            return new ReportSpan(0, 0, 1);
        }
        return new ReportSpan(timeline == null ? fromNs : timeline.startNs(), fromNs, Math.max(toNs, fromNs + 1));
    }

    long lengthNs() {
        return toNs - fromNs;
    }

    /** From what the report calls 0. */
    long since(long timeNs) {
        return timeNs - originNs;
    }

    /** An operation as text, with its times as reports tell them. */
    String told(String operation) {
        Matcher times = TIMES.matcher(operation);
        if (!times.find()) {
            return operation;
        }
        String from = moment(Long.parseLong(times.group(1)));
        String to = times.group(2).isEmpty() ? "never answered" : "to " + moment(Long.parseLong(times.group(2)));
        return operation.substring(0, times.start()) + "[" + from + " " + to + "]";
    }

    String moment(long timeNs) {
        return ReportText.moment(since(timeNs), lengthNs());
    }
}
