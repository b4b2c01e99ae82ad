package kvctl.cli.verify.bench;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.IntPredicate;
import kvctl.cli.verify.workload.Timeline;

/**
 * A fault, leader election or shard migration that happened during a benchmark.
 *
 * @param fromNs when the incident started; for an election or a migration, when the new leader or owner was first
 *     observed
 * @param toNs when the incident ended
 * @param slowestWrite the slowest write to the affected shards that was in flight during the incident, or null if there
 *     was none
 */
record Incident(Kind kind, String text, long fromNs, long toNs, TimeSeries.Wait write) {
    /** The type of a cluster event during a benchmark. */
    enum Kind {
        /** A fault that was injected deliberately. */
        FAULT,
        ELECTION,
        MOVE
    }

    /**
     * The maximum delay between a change and its detection. Polling always lags slightly, and lags more while it waits
     * for an unresponsive node.
     */
    private static final long SEEN_LATE_NS = 3_000_000_000L;

    /** Returns the timeline's faults, elections and migrations up to the last response, in chronological order. */
    static List<Incident> of(Timeline timeline, TimeSeries course) {
        List<Incident> incidents = new ArrayList<>();
        for (Timeline.Trouble fault : timeline.faults()) {
            TimeSeries.Wait write = course.longestWrite(shard -> true, fault.fromNs(), fault.toNs());
            incidents.add(new Incident(Kind.FAULT, fault.text(), fault.fromNs(), fault.toNs(), write));
        }
        for (Timeline.Change election : timeline.elections()) {
            Set<Integer> owned = new HashSet<>();
            timeline.owners().stream()
                    .filter(owner -> election.group().equals(owner.group()))
                    .filter(owner -> owner.fromNs() <= election.fromNs() && owner.toNs() >= election.atNs())
                    .forEach(owner -> owned.add(owner.shard()));
            incidents.add(of(Kind.ELECTION, election, owned::contains, course));
        }
        for (Timeline.Change move : timeline.moves()) {
            incidents.add(of(Kind.MOVE, move, shard -> shard == move.shard(), course));
        }
        incidents.removeIf(incident -> incident.fromNs() - course.endNs() > 0);
        incidents.sort(Comparator.comparingLong(Incident::fromNs));
        return incidents;
    }

    /**
     * Creates the incident for an election or a migration. It is dated by the first write that the new leader or owner
     * served, if there is one, because that proves the change even before polling detects it.
     */
    private static Incident of(Kind kind, Timeline.Change change, IntPredicate shards, TimeSeries course) {
        OptionalLong answered = course.handOver(
                shards,
                kind == Kind.ELECTION ? TimeSeries.Wait::node : TimeSeries.Wait::groupId,
                change.fromNs() - SEEN_LATE_NS,
                change.atNs());
        long atNs = answered.orElse(change.atNs());
        TimeSeries.Wait write = course.longestWrite(shards, answered.orElse(change.fromNs()), atNs);
        return new Incident(kind, change.text(), atNs, atNs, write);
    }
}
