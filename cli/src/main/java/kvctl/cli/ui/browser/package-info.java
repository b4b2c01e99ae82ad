/**
 * The page without nodes: five replicas of the real Raft on the simulator's virtual time. The build compiles this package, and all
 * that it uses, to JavaScript. {@link kvctl.cli.ui.browser.BrowserMain} is what the page's script calls.
 */
package kvctl.cli.ui.browser;
