package kvctl.watch;

/** Implemented by a client's transport to change how many bytes of unread events each watch of that client buffers. */
public interface WatchBufferLimit {
    /** The limit with any other transport. */
    int DEFAULT_BYTES = 256 << 10;

    /** Returns the size of a watch's buffered events beyond which further ones are left in the nodes' history. */
    int maxWatchBufferBytes();
}
