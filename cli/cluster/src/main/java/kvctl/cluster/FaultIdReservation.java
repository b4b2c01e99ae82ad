package kvctl.cluster;

import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;
import kvctl.cluster.RunningFaults.Answer;
import kvctl.cluster.RunningFaults.Asker;
import kvctl.cluster.RunningFaults.Question;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Internal;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * A reservation of a fault id, which keeps other clients from choosing that id until the fault has been injected.
 *
 * <p>The reservation is stored on the first responding node as a fault without an effect, so it works with every
 * release. A node replies to an injection with all its faults, so only the first client to reserve an id finds no other
 * reservation of it. That client then checks that no fault has received the id in the meantime.
 */
@Internal
public final class FaultIdReservation implements AutoCloseable {
    /** The time after which the reservation of a killed client expires. Until then, other clients skip its id. */
    private static final long TTL_MS = 60_000;

    private final ShardMap map;
    private final Asker asker;
    private final String id;
    private final String prefix;
    private final String reservationId;

    /** The node that stores the reservation, or null if none does. */
    private @Nullable String holder;

    private FaultIdReservation(ShardMap map, Asker asker, int number) {
        this.map = map;
        this.asker = asker;
        this.id = "f" + number;
        this.prefix = FaultStatus.RESERVATION_PREFIX + id + ".";
        this.reservationId =
                prefix + HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
    }

    static FaultIdReservation acquire(ShardMap map, Asker asker, int minNumber, Collection<String> unresponsive) {
        List<ShardMap.Node> nodes = map.nodes().stream()
                .filter(node -> !unresponsive.contains(node.name()))
                .toList();
        for (int number = minNumber; ; number++) {
            FaultIdReservation reservation = new FaultIdReservation(map, asker, number);
            if (reservation.tryStore(nodes) && !reservation.isIdInUse(nodes)) {
                return reservation;
            }
            reservation.close();
        }
    }

    /** Returns the reserved id, such as {@code f3}. */
    public String id() {
        return id;
    }

    /**
     * Stores the reservation on the first node that has space for it and for the fault. If there is no such node, the
     * injection goes ahead without a reservation.
     *
     * @return false if another client has reserved the id
     */
    private boolean tryStore(List<ShardMap.Node> nodes) {
        for (ShardMap.Node node : nodes) {
            Request.InjectFault request = new Request.InjectFault(
                    reservationId, "reserves the id " + id, List.of(createHarmlessRule(node.nodeId())), TTL_MS, 0);
            List<String> ids = sendAndListIds(List.of(node), request);
            holder = ids.isEmpty() ? null : node.name();
            if (holder != null && ids.size() < Limits.MAX_ACTIVE_FAULTS) {
                return ids.stream().filter(each -> each.startsWith(prefix)).count() == 1;
            }
            close();
        }
        return true;
    }

    /** Returns the rule that every fault needs. Only older releases enforce it. External programs have no clock faults. */
    private Fault createHarmlessRule(int nodeId) {
        if (map.isOfPrograms()) {
            return new Fault.Delay(nodeId, nodeId == 1 ? 2 : 1, 1, 0);
        }
        return new Fault.ClockRate(nodeId, 1000);
    }

    private boolean isIdInUse(List<ShardMap.Node> nodes) {
        return sendAndListIds(nodes, new Request.ListFaults()).contains(id);
    }

    private List<String> sendAndListIds(List<ShardMap.Node> nodes, Request.OfFaults request) {
        List<Answer> answers = asker.ask(
                nodes.stream().map(node -> new Question(node.name(), request)).toList());
        return answers.stream()
                .flatMap(answer ->
                        answer.response() instanceof Response.FaultsReply reply ? reply.faults().stream() : Stream.of())
                .map(FaultStatus::id)
                .toList();
    }

    /** Releases the reservation. Must be called after the nodes have received the fault. */
    @Override
    public void close() {
        if (holder != null) {
            asker.ask(List.of(new Question(holder, new Request.HealFaults(reservationId))));
            holder = null;
        }
    }
}
