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
 * Something that happened to the cluster while it was measured.
 *
 * @param fromNs when it began; of an election and a move, when the new leader or owner was seen
 * @param toNs when it was over
 * @param write the longest one that was under way meanwhile, to the shards that it was about; null: none was
 */
record Incident(Kind kind, String text, long fromNs, long toNs, TimeSeries.Wait write) {
    /** What it was. */
    enum Kind {
        /** Made on purpose. */
        FAULT,
        ELECTION,
        MOVE
    }

    /** A change is seen a little later than it happens, and later still while a node keeps a look waiting. */
    private static final long SEEN_LATE_NS = 3_000_000_000L;

    /** All that the timeline has until the last answer came, in order. */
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

    /** Who answers a write leads or owns, whether a look has seen it yet or not. */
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
