/**
 * The in-browser simulation, which runs the web UI without real nodes: five replicas of the real Raft implementation
 * run on the simulator's virtual time. The build compiles this package and its dependencies to JavaScript.
 * {@link kvctl.cli.ui.browser.BrowserMain} is the entry point for the UI's scripts.
 */
package kvctl.cli.ui.browser;
