/**
 * Upgrades data directories of older formats at startup.
 */
package kvctl.storage.upgrade;
