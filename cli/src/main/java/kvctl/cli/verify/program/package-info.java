/**
 * The scenarios of {@code kvctl verify --program}, which grade a Raft implementation that uses the Maelstrom protocol.
 *
 * <p>Each scenario runs on a new cluster and decides the fate of every message between the nodes. It uses guesses about
 * the program's messages only to steer the cluster into a situation. A failure always rests on what was observed: a
 * history that is not linearizable, a connected majority that does not respond, a crash, or a reported state that breaks
 * a rule of Raft. A wrong guess can therefore hide a bug, but cannot fail a correct program.
 */
package kvctl.cli.verify.program;
