/**
 * Polls all nodes of a cluster for their status and evaluates the result: which node leads each group, how many more
 * failures a group can tolerate, and why a cluster is unhealthy.
 */
package kvctl.cluster.view;
