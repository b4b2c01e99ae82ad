/**
 * The verbs of a case that breaks a cluster and says what must hold. {@code Lab} has clients, faults and processes of a {@link
 * kvctl.cluster.Cluster}, {@code Team} one group, and {@code Configurations} who owns what; {@code CaseNotes} tells what they did. A
 * bound that is missed throws {@code Failed}, and whatever happens, {@code Tidy} leaves the cluster as it was.
 */
package kvctl.cli.verify.harness;
