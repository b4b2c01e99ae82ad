/**
 * The commands that test a cluster: linearizability checks, benchmarks, simulation and the MIT 6.5840 test suites.
 * Within {@code kvctl.cli} they depend only on {@code core} and {@code program}.
 */
package kvctl.cli.verify;
