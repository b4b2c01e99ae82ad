/**
 * The types that all layers of the storage and its callers share: the configuration, the identity, errors and cursors.
 * {@code DiskWaitTimer} limits the time that reading rows takes, {@code DiskFaultHook} injects faults into real files,
 * and {@code CodeProbe} records the rare branches that a simulation reaches.
 */
package kvctl.storage.common;
