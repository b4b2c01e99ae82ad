/**
 * {@code ui}: a page that shows a whole cluster while it runs, and does what is clicked there. Its files are in the resources of this
 * package and of {@code kvctl.node.http}.
 */
package kvctl.cli.ui.web;
