package kvctl.cli.verify.check;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.check.History;
import kvctl.check.Operation;
import kvctl.cli.verify.workload.Timeline;

/**
 * The time range that a check report covers.
 *
 * @param originNs the time that the report displays as zero: the start of the workload or, without a timeline, of the
 *     first operation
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

    /** Converts a timestamp to nanoseconds since the report's time origin. */
    long since(long timeNs) {
        return timeNs - originNs;
    }

    /**
     * Replaces the raw timestamps at the end of an operation's description with formatted times relative to the
     * report's origin.
     */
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
