package kvctl.storage;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.TreeMap;
import kvctl.raft.HardState;

/**
 * The Raft hard state of a node, stored outside the storage engine so that it survives loss or rollback of the node's
 * other data (HAZARDS D4). It records the identity of the directory's owner and, for each group, the term, the vote and
 * whether the replica is recovering from data loss. Writes alternate between the two slots of a {@link MetadataStore}.
 */
final class HardStateFile {
    static final int FORMAT = 4;

    /** The oldest on-disk format that can still be read; see {@link Format2Upgrader} and {@link Format3Upgrader}. */
    private static final int OLDEST = 2;

    /**
     * The on-disk format that is used once any replica has a replica id. Until then, releases that do not support
     * replica ids can still read the directory.
     */
    static final int WITH_REPLICAS = 5;

    private final MetadataStore witness;
    private final TreeMap<Integer, Promise> promises = new TreeMap<>();
    private int format = FORMAT;
    private long number;
    private Identity identity;
    private long incarnation;

    /**
     * The latest hard state of one replica, with its recovery flag and replica id.
     *
     * @param recovering true if entries that the replica acknowledged may be missing from storage
     * @param replicaId the replica id; see {@link kvctl.raft.Store.RestoredState}
     */
    record Promise(HardState hardState, boolean forgetful, long replica) {}

    private HardStateFile(MetadataStore witness) {
        this.witness = witness;
    }

    /** Reads the hard state from the newest readable slot. Returns null if neither slot is readable. */
    static HardStateFile read(MetadataStore witness) {
        HardStateFile newest = null;
        for (int slot = 0; slot < 2; slot++) {
            byte[] content = witness.slot(slot);
            HardStateFile each = content == null ? null : decode(witness, content);
            if (each != null && (newest == null || each.number > newest.number)) {
                newest = each;
            }
        }
        return newest;
    }

    static HardStateFile create(MetadataStore witness, Identity identity, long incarnation) {
        HardStateFile fence = new HardStateFile(witness);
        fence.identity = identity;
        fence.incarnation = incarnation;
        return fence;
    }

    /** Returns the on-disk format version of this file. */
    int format() {
        return format;
    }

    Identity identity() {
        return identity;
    }

    long incarnation() {
        return incarnation;
    }

    /** Returns the hard state record of a group, or null if none has been stored. */
    Promise promise(int groupId) {
        return promises.get(groupId);
    }

    Map<Integer, Promise> promises() {
        return promises;
    }

    /** Updates a group's hard state and recovery flag in memory. The change becomes durable with {@link #write}. */
    void promise(int groupId, HardState hardState, boolean forgetful) {
        promises.put(groupId, new Promise(hardState, forgetful, replica(groupId)));
    }

    /**
     * Records a new replica that joins an existing group, whose members will identify it by {@code replicaId}. The
     * change is durable on return.
     */
    void join(int groupId, long replica) {
        format = WITH_REPLICAS;
        promises.put(groupId, new Promise(HardState.INITIAL, false, replica));
        write();
    }

    long replica(int groupId) {
        Promise promise = promises.get(groupId);
        return promise == null ? 0 : promise.replica();
    }

    /** Records that the whole directory has been upgraded to the current format. The change is durable on return. */
    void upgrade() {
        if (format < FORMAT) {
            format = FORMAT;
            write();
        }
    }

    /**
     * Marks every replica as recovering, because the node may have lost acknowledged data. The change is durable on
     * return.
     */
    void forget() {
        promises.replaceAll((groupId, promise) -> new Promise(promise.hardState(), true, promise.replica()));
        write();
    }

    /** Removes a group's record in memory. The change becomes durable with {@link #write}. */
    void remove(int groupId) {
        promises.remove(groupId);
    }

    /**
     * Returns true if hard state {@code a} has a higher term than {@code b}, or the same term and a vote that {@code b}
     * does not have.
     */
    static boolean newer(HardState a, HardState b) {
        return a.currentTerm() > b.currentTerm()
                || (a.currentTerm() == b.currentTerm()
                        && a.votedFor() != HardState.NO_NODE
                        && a.votedFor() != b.votedFor());
    }

    /** Writes the hard state to both slots. It is durable on return. */
    void write() {
        write(false);
    }

    /**
     * Writes the hard state durably. It normally goes to both slots, so that nothing is lost if one slot becomes
     * corrupt.
     *
     * @param isInWal true if only terms and votes have changed and the write-ahead log also has them, so that one slot
     *     is enough
     */
    void write(boolean inJournal) {
        writeNext();
        if (!inJournal) {
            writeNext();
        }
    }

    private void writeNext() {
        number++;
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeInt(format);
            out.writeLong(number);
            out.writeUTF(identity.clusterId());
            out.writeUTF(identity.nodeName());
            out.writeInt(identity.nodeId());
            out.writeLong(incarnation);
            out.writeInt(promises.size());
            for (Map.Entry<Integer, Promise> each : promises.entrySet()) {
                HardState promised = each.getValue().hardState();
                out.writeInt(each.getKey());
                out.writeLong(promised.currentTerm());
                out.writeInt(promised.votedFor());
                out.writeBoolean(each.getValue().forgetful());
                if (format >= WITH_REPLICAS) {
                    out.writeLong(each.getValue().replica());
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        witness.slot((int) (number & 1), bytes.toByteArray());
    }

    /**
     * Checks that this release can read the given on-disk format.
     *
     * @throws StorageException if the format is too new or too old
     */
    static void checkFormat(int format, String where) {
        if (format > WITH_REPLICAS) {
            throw new StorageException(where + " was written in format " + format + ", but this release reads only up "
                    + "to "
                    + WITH_REPLICAS + "; use the newer release");
        }
        if (format < OLDEST) {
            throw new StorageException(where + " was written in format " + format
                    + ", which assigned keys to other shards; start with an empty directory");
        }
    }

    private static HardStateFile decode(MetadataStore witness, byte[] content) {
        try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(content))) {
            int format = in.readInt();
            checkFormat(format, "promises");
            HardStateFile fence = new HardStateFile(witness);
            fence.format = format;
            fence.number = in.readLong();
            fence.identity = new Identity(in.readUTF(), in.readUTF(), in.readInt());
            fence.incarnation = in.readLong();
            int groups = in.readInt();
            for (int i = 0; i < groups; i++) {
                int groupId = in.readInt();
                HardState promised = new HardState(in.readLong(), in.readInt());
                boolean forgetful = in.readBoolean();
                long replica = format >= WITH_REPLICAS ? in.readLong() : 0;
                fence.promises.put(groupId, new Promise(promised, forgetful, replica));
            }
            return fence;
        } catch (IOException e) {
            return null;
        }
    }
}
