package kvctl.node.peer;

/**
 * An encoded message to another node, which injected faults may delay.
 *
 * @param bulk whether the message is sent with the bulk log traffic instead of with the votes and heartbeats
 * @param large whether the message is dropped under backpressure while small messages are still accepted
 */
record DelayablePeerMessage(boolean bulk, boolean large, byte[] bytes) {}
