/**
 * Programs with a port of their own, on a {@link kvctl.node.external.ProgramHost}: their keys are asked for by RESP or HTTP, and they
 * reach each other through proxies that obey faults. Begin with {@link kvctl.node.external.tcp.TcpProgramDriver}.
 */
package kvctl.node.external.tcp;
