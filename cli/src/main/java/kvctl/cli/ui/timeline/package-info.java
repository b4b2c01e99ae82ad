/**
 * What has happened in a cluster, in the terminal: {@code log} draws the logs of a group beside each other, {@code timeline} lists
 * the events, and {@code explain} follows one request.
 */
package kvctl.cli.ui.timeline;
