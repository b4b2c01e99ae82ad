package kvctl.storage.common;

/**
 * Statistics on the space that a node's logs and tables occupy, and on garbage collection.
 *
 * @param durable true if the data is on disk; false if it is in memory and is lost on restart
 * @param bytes the total size, including garbage
 * @param livePercent the share that is live data; the engine's cleaner gradually reclaims the rest
 * @param cleanedBytes the space reclaimed since startup
 */
public record DiskUsage(boolean durable, long bytes, int livePercent, long cleanedBytes) {
    /** Returns where the data is stored: "disk" or "memory". */
    public String storageMedium() {
        return durable ? "disk" : "memory";
    }
}
