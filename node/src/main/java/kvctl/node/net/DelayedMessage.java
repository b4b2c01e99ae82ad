package kvctl.node.net;

/**
 * A message to another node that faults may hold up.
 *
 * @param bulk in the lane of the log
 * @param large dropped where there is room for small ones still
 */
record DelayedMessage(boolean bulk, boolean large, byte[] bytes) {}
