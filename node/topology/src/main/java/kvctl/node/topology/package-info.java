/**
 * Reads, validates and writes the topology file, which describes the nodes, groups and settings of a cluster.
 * {@link kvctl.node.topology.Topology} is the validated result, and {@link kvctl.node.topology.TopologyException}
 * reports all problems of a file at once.
 */
package kvctl.node.topology;
