/**
 * A cluster under a load: what {@code bench}, {@code check}, {@code nemesis}, {@code verify} and {@code demo} have in
 * common.
 *
 * <p>{@code SystemUnderTest} is the cluster, and runs commands on it; {@code CheckLoad} has clients write down what they see,
 * and {@code HistoryChecker} says whether it is right. {@code ClusterMonitor} notes down who led, who owned what and what was broken
 * meanwhile.
 */
package kvctl.cli.verify.workload;
