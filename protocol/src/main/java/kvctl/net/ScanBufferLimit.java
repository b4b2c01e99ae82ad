package kvctl.net;

/** Implemented by a client's transport to change how many bytes of rows each scan of that client buffers. */
public interface ScanBufferLimit {
    /** Returns the limit on a scan's buffered keys and values, which must be enough for the largest possible row. */
    int maxScanBufferBytes();
}
