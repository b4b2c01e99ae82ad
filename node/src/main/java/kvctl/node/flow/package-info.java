/**
 * Flow control: decides when requests and background jobs may use the event loop, the memory and the links. The code is
 * deterministic, and only the node's event loop thread uses it.
 */
package kvctl.node.flow;
