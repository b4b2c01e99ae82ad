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
 * The promises of a node as they stand outside the engine (HAZARDS D4): whose directory it is, and per group the term,
 * the vote and whether the replica is forgetful. Written to the two slots of a {@link MetadataStore} in turn.
 */
final class HardStateFile {
    static final int FORMAT = 4;

    /** Can still be read: {@link Format2}, {@link Format3}. */
    private static final int OLDEST = 2;

    /** Written as soon as a replica has a number: versions that know of none can read the directory until then. */
    static final int WITH_REPLICAS = 5;

    private final MetadataStore witness;
    private final TreeMap<Integer, Promise> promises = new TreeMap<>();
    private int format = FORMAT;
    private long number;
    private Identity identity;
    private long incarnation;

    /**
     * Latest promise of a group.
     *
     * @param forgetful acknowledged entries may be missing from the engine
     * @param replica see {@link kvctl.raft.Store.Restored}
     */
    record Promise(HardState hardState, boolean forgetful, long replica) {}

    private HardStateFile(MetadataStore witness) {
        this.witness = witness;
    }

    /** @return null if neither slot is readable */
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

    /** In which it was written. */
    int format() {
        return format;
    }

    Identity identity() {
        return identity;
    }

    long incarnation() {
        return incarnation;
    }

    /** @return null if the group never promised anything */
    Promise promise(int groupId) {
        return promises.get(groupId);
    }

    Map<Integer, Promise> promises() {
        return promises;
    }

    /** Takes effect with {@link #write}. */
    void promise(int groupId, HardState hardState, boolean forgetful) {
        promises.put(groupId, new Promise(hardState, forgetful, replica(groupId)));
    }

    /** The group's replica joins others, who will know it by this number; durable on return. */
    void join(int groupId, long replica) {
        format = WITH_REPLICAS;
        promises.put(groupId, new Promise(HardState.INITIAL, false, replica));
        write();
    }

    long replica(int groupId) {
        Promise promise = promises.get(groupId);
        return promise == null ? 0 : promise.replica();
    }

    /** Everything in the directory is in the format of this version; durable on return. */
    void upgrade() {
        if (format < FORMAT) {
            format = FORMAT;
            write();
        }
    }

    /** Every replica may have forgotten something; durable on return. */
    void forget() {
        promises.replaceAll((groupId, promise) -> new Promise(promise.hardState(), true, promise.replica()));
        write();
    }

    /** Takes effect with {@link #write}. */
    void remove(int groupId) {
        promises.remove(groupId);
    }

    /** True if a replica that promised {@code a} can't only have promised {@code b}. */
    static boolean newer(HardState a, HardState b) {
        return a.currentTerm() > b.currentTerm()
                || (a.currentTerm() == b.currentTerm()
                        && a.votedFor() != HardState.NOBODY
                        && a.votedFor() != b.votedFor());
    }

    /** Durable on return. */
    void write() {
        write(false);
    }

    /**
     * Durable on return, in both slots: one that is damaged takes nothing with it.
     *
     * @param inJournal only terms and votes have changed, and the journal has them: one slot is enough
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

    /** @throws StorageException unless it is the format of this version */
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
