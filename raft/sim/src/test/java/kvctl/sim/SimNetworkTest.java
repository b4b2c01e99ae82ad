package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the simulated network's dead connections and long round trips. */
class SimNetworkTest {
    private record NamedPacket(String describe) implements SimNetwork.Packet {
        @Override
        public long sizeBytes() {
            return 1;
        }

        @Override
        public long digest() {
            return 0;
        }
    }

    private final Simulation simulation = new Simulation(1);
    private final List<String> received = new ArrayList<>();
    private final SimNetwork<NamedPacket> network = new SimNetwork<>(
            simulation, 2, (from, to, packet) -> {}, (from, to, packet) -> received.add(packet.describe()));

    @Test
    void deadConnectionDropsOneDirectionUntilItIsReplaced() {
        network.send(1, 2, new NamedPacket("in flight"));
        network.killConnection(1, 2);
        network.healAll();
        network.send(1, 2, new NamedPacket("on the dead connection"));
        network.send(2, 1, new NamedPacket("opposite direction"));
        network.replaceDeadConnection(1, 2);
        network.send(1, 2, new NamedPacket("on the new connection"));
        simulation.runFor(1_000_000);
        assertThat(received).containsExactlyInAnyOrder("opposite direction", "on the new connection");
    }

    @Test
    void propagationDelayAppliesToEveryMessage() {
        network.setPropagationDelayUs(30_000);
        network.send(1, 2, new NamedPacket("first"));
        network.send(1, 2, new NamedPacket("second"));
        simulation.runFor(30_000);
        assertThat(received).isEmpty();
        simulation.runFor(10_000);
        assertThat(received).containsExactly("first", "second");
    }
}
