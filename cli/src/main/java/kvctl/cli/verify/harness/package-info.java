/**
 * The verbs of a case that breaks a cluster and says what must hold. {@code TestContext} has clients, faults and processes of a {@link
 * kvctl.cluster.Cluster}, {@code GroupFixture} one group, and {@code Configurations} who owns what; {@code CaseLog} tells what they did. A
 * bound that is missed throws {@code Failed}, and whatever happens, {@code Teardown} leaves the cluster as it was.
 */
package kvctl.cli.verify.harness;
