package kvctl.storage;

/**
 * What is kept outside the engine, because it must be known when the engine's content comes back older than it was, or not
 * at all (HAZARDS D4): two slots for the promises, a mark, and small facts by name.
 */
interface MetadataStore extends AutoCloseable {
    /** Content of slot 0 or 1; null if never written or not readable. */
    byte[] slot(int slot);

    /** Replaces a slot, durable on return. A crash may leave this slot unreadable, never the other one. */
    void slot(int slot, byte[] content);

    /** Null if there is none. */
    byte[] fact(String name);

    /** Replaces a fact, durable on return. A crash leaves the old one or the new one. */
    void fact(String name, byte[] content);

    /** Last one given to {@link #mark(long)}; after a power cut maybe an older one, or 0. */
    long mark();

    /** Notes up to where the engine is durable; survives the process, not necessarily a power cut. */
    void mark(long durable);

    @Override
    void close();
}
