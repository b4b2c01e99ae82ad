/** Topologies as files for those who run clusters elsewhere: Docker Compose, Kubernetes, systemd. */
package kvctl.cli.command.deploy;
