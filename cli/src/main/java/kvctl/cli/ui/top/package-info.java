/**
 * {@code top}: the whole cluster on the whole terminal, with keys that break and mend it.
 */
package kvctl.cli.ui.top;
