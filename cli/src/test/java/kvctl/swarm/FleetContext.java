package kvctl.swarm;

import io.netty.channel.EventLoopGroup;
import java.util.function.BooleanSupplier;

/**
 * The state that the clients of a fleet share.
 *
 * @param eventLoop the single thread that serves all sockets and runs all callbacks of the clients
 * @param isCapacityGuaranteed whether the nodes must accept the whole fleet
 * @param hasLoadStarted whether a load or a fault may have displaced the events that a watch needs
 */
record FleetContext(
        RunContext run,
        ChangeFeed feed,
        EventLoopGroup eventLoop,
        boolean isCapacityGuaranteed,
        BooleanSupplier hasLoadStarted) {}
