package kvctl.protocol;

import java.util.List;

/**
 * A page of a shard's deduplication state, as a backup stores it (HAZARDS E16). The encoding is the same in backup
 * files, frames and log entries, so it must never change.
 *
 * @param floor the highest session id that the shard has evicted
 * @param sessions the sessions in ascending order of their ids
 */
public record SavedSessions(Id floor, List<Session> sessions) {
    /** The limit on the sessions of a page, which is applied as one log entry. */
    public static final int MAX_SESSIONS = 2048;

    /** The id of a session within its shard. Sessions are evicted in this order. */
    public record Id(long startMs, long random) implements Comparable<Id> {
        /** Precedes the ids of all sessions. */
        public static final Id ZERO = new Id(0, 0);

        @Override
        public int compareTo(Id other) {
            int order = Long.compare(startMs, other.startMs);
            return order != 0 ? order : Long.compareUnsigned(random, other.random);
        }
    }

    /**
     * One client session.
     *
     * @param hasIdempotencyKey whether the random part of the id is the hash of an idempotency key
     * @param results the cached results of the session's writes, in the format of a node's session rows
     */
    public record Session(Id id, boolean hasIdempotencyKey, byte[] results) {}

    public SavedSessions {
        sessions = List.copyOf(sessions);
    }

    /** Returns the highest id that the page shows to have been in use, or {@link Id#ZERO} if there is none. */
    public Id highestId() {
        return sessions.stream().map(Session::id).reduce(floor, (a, b) -> a.compareTo(b) >= 0 ? a : b);
    }

    /** Returns the approximate size of the encoded sessions. */
    public int sizeBytes() {
        return sessions.stream()
                .mapToInt(session -> 2 * Long.BYTES + session.results.length)
                .sum();
    }

    public void write(BytesWriter out) {
        writeId(out, floor);
        out.writeList(sessions, (writer, session) -> {
            writeId(writer, session.id);
            writer.bool(session.hasIdempotencyKey);
            writer.bytes(session.results);
        });
    }

    public static SavedSessions read(BytesReader in) throws ProtocolException {
        return new SavedSessions(
                readId(in),
                in.readList(
                        Long.BYTES,
                        MAX_SESSIONS,
                        reader -> new Session(readId(reader), reader.bool(), reader.bytes())));
    }

    static void writeId(BytesWriter out, Id id) {
        out.varint(id.startMs);
        out.u64(id.random);
    }

    static Id readId(BytesReader in) throws ProtocolException {
        return new Id(in.varint(), in.u64());
    }
}
