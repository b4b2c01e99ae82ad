package kvctl.storage.xodus;

import static jetbrains.exodus.tree.patricia.PatriciaTreeBase.HAS_CHILDREN_BIT;
import static jetbrains.exodus.tree.patricia.PatriciaTreeBase.HAS_KEY_BIT;
import static jetbrains.exodus.tree.patricia.PatriciaTreeBase.HAS_VALUE_BIT;
import static jetbrains.exodus.tree.patricia.PatriciaTreeBase.MAX_VALID_LOGGABLE_TYPE;
import static jetbrains.exodus.tree.patricia.PatriciaTreeBase.NODE_WO_KEY_WO_VALUE_WO_CHILDREN;
import static jetbrains.exodus.tree.patricia.PatriciaTreeBase.ROOT_BIT;
import static jetbrains.exodus.tree.patricia.PatriciaTreeBase.ROOT_BIT_WITH_BACKREF;
import static kvctl.storage.xodus.XodusLogAppender.varLongBytes;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A node of a Patricia tree, and its encoding in Xodus's format. A node has a key fragment, an optional value, and up
 * to 256 children, each labelled with one byte. Its full key is the concatenation of the fragments and labels from the
 * root. A stored value stays in the log, and the node holds only its address.
 *
 * <p>Nodes are stored in <em>segments</em>: contiguous runs of modified nodes, children first, that end with a root.
 * The root has the tree's row count and, if the segment began in an earlier file, the distance to its start.
 */
final class PatriciaNode {
    static final long NO_ADDRESS = -1;

    private static final int MAX_CHILDREN = 256;
    private static final int MAX_VAR_LONG_BYTES = 9;
    private static final byte[] NO_BYTES = new byte[0];
    private static final long[] NO_ADDRESSES = new long[0];

    /** The address of the node's record, or {@link #NO_ADDRESS} if the node is new or modified. */
    long address = NO_ADDRESS;

    int recordBytes;
    byte[] fragment;

    /** The number of rows in the tree, if this node is a root. */
    long rowCount;

    private byte @Nullable [] newValue;
    private long valueAddress;
    private int valueLength = -1;
    private int childCount;
    private byte[] labels = NO_BYTES;
    private long[] childAddresses = NO_ADDRESSES;

    PatriciaNode(byte[] fragment) {
        this.fragment = fragment;
    }

    // ---- reading

    static PatriciaNode read(XodusLogReader reader, long address) {
        int flags = openNode(reader, address);
        long rowCount = readRootFields(reader, flags);
        PatriciaNode node =
                new PatriciaNode((flags & HAS_KEY_BIT) == 0 ? NO_BYTES : reader.readBytes(reader.readLength()));
        node.address = address;
        node.recordBytes = (int) (reader.recordEnd() - address);
        node.rowCount = rowCount;
        if ((flags & HAS_VALUE_BIT) != 0) {
            node.valueLength = reader.readLength();
            node.valueAddress = reader.position();
            reader.seek(node.valueAddress + node.valueLength);
        }
        if ((flags & HAS_CHILDREN_BIT) != 0) {
            node.readChildren(reader);
        }
        if (reader.position() != reader.recordEnd()) {
            throw reader.newCorruptionError();
        }
        return node;
    }

    private void readChildren(XodusLogReader reader) {
        int header = readChildrenHeader(reader);
        childCount = header >> 3;
        labels = new byte[childCount];
        childAddresses = new long[childCount];
        for (int i = 0; i < childCount; i++) {
            labels[i] = (byte) reader.readByte();
            childAddresses[i] = reader.readUnsigned((header & 7) + 1);
            if (childAddresses[i] >= address) {
                throw reader.newCorruptionError();
            }
        }
    }

    /**
     * Looks up a key without reading any value, and leaves the reader at the key's value.
     *
     * @return the length of the value, or -1 if the tree does not contain the key
     */
    static int findValue(XodusLogReader reader, long rootAddress, byte[] key) {
        return findValue(reader, rootAddress, key, null);
    }

    /** Receives the first node of a lookup that is not cached, and the rest of the key. */
    interface CacheMissListener {
        void onCacheMiss(long address, byte[] keySuffix);
    }

    /** Looks up a key. If there is a listener, the lookup returns -1 instead of reading the disk. */
    static int findValue(XodusLogReader reader, long rootAddress, byte[] key, @Nullable CacheMissListener listener) {
        long address = rootAddress;
        int matched = 0;
        while (address != NO_ADDRESS) {
            if (listener != null && !reader.isRecordCached(address)) {
                listener.onCacheMiss(address, Arrays.copyOfRange(key, matched, key.length));
                return -1;
            }
            int flags = openNode(reader, address);
            readRootFields(reader, flags);
            for (int rest = (flags & HAS_KEY_BIT) == 0 ? 0 : reader.readLength(); rest > 0; rest--) {
                if (matched == key.length || (byte) reader.readByte() != key[matched++]) {
                    return -1;
                }
            }
            int valueLength = (flags & HAS_VALUE_BIT) == 0 ? -1 : reader.readLength();
            if (matched == key.length) {
                return valueLength;
            }
            reader.seek(reader.position() + Math.max(0, valueLength));
            address = (flags & HAS_CHILDREN_BIT) == 0 ? NO_ADDRESS : findStoredChild(reader, key[matched++] & 0xff);
        }
        return -1;
    }

    private static long findStoredChild(XodusLogReader reader, int label) {
        int header = readChildrenHeader(reader);
        int addressBytes = (header & 7) + 1;
        long start = reader.position();
        int low = 0;
        int high = (header >> 3) - 1;
        while (low <= high) {
            int middle = (low + high) >>> 1;
            reader.seek(start + (long) middle * (addressBytes + 1));
            int found = reader.readByte();
            if (found == label) {
                return reader.readUnsigned(addressBytes);
            } else if (found < label) {
                low = middle + 1;
            } else {
                high = middle - 1;
            }
        }
        return NO_ADDRESS;
    }

    static boolean isNodeType(int type) {
        return type >= NODE_WO_KEY_WO_VALUE_WO_CHILDREN && type <= MAX_VALID_LOGGABLE_TYPE;
    }

    static boolean isInnerNodeType(int type) {
        return isNodeType(type) && ((type - NODE_WO_KEY_WO_VALUE_WO_CHILDREN) & HAS_CHILDREN_BIT) != 0;
    }

    static boolean isRootType(int type) {
        return isNodeType(type) && ((type - NODE_WO_KEY_WO_VALUE_WO_CHILDREN) & ROOT_BIT) != 0;
    }

    /** Returns the start of a root's segment if it is in an earlier file, and otherwise the address of the root. */
    static long readSegmentStart(XodusLogReader reader, long rootAddress) {
        int flags = openNode(reader, rootAddress);
        reader.readVarLong();
        return (flags & ROOT_BIT_WITH_BACKREF) == 0 ? rootAddress : rootAddress - reader.readVarLong();
    }

    /** Opens a node's record, and returns the flags that say which fields it has. */
    private static int openNode(XodusLogReader reader, long address) {
        int type = reader.openRecord(address);
        if (!isNodeType(type)) {
            throw reader.newCorruptionError();
        }
        return type - NODE_WO_KEY_WO_VALUE_WO_CHILDREN;
    }

    /** Reads the fields that only a root has, and returns its row count. */
    private static long readRootFields(XodusLogReader reader, int flags) {
        long rowCount = (flags & ROOT_BIT) == 0 ? 0 : reader.readVarLong();
        if ((flags & ROOT_BIT_WITH_BACKREF) != 0) {
            reader.readVarLong();
        }
        return rowCount;
    }

    /** Reads a number whose low three bits are the size of an address minus one, and the others the child count. */
    private static int readChildrenHeader(XodusLogReader reader) {
        int header = reader.readLength();
        if (header >> 3 > MAX_CHILDREN) {
            throw reader.newCorruptionError();
        }
        return header;
    }

    // ---- contents

    /** Returns the length of the value, or -1 if the node has none. */
    int valueLength() {
        return valueLength;
    }

    /** Reads the stored value, which the node must have. */
    byte[] readValue(XodusLogReader reader) {
        seekToValue(reader);
        return reader.readBytes(valueLength);
    }

    void seekToValue(XodusLogReader reader) {
        reader.seekInRecord(address, valueAddress);
    }

    /** Replaces the value, or removes it if {@code value} is null. */
    void setValue(byte @Nullable [] value) {
        newValue = value;
        valueLength = value == null ? -1 : value.length;
    }

    int childCount() {
        return childCount;
    }

    byte labelAt(int index) {
        return labels[index];
    }

    long childAddressAt(int index) {
        return childAddresses[index];
    }

    /** Returns the index of the child with the label or, if there is none, the bitwise complement of its position. */
    int indexOf(byte label) {
        int low = 0;
        int high = childCount - 1;
        while (low <= high) {
            int middle = (low + high) >>> 1;
            int order = Byte.compareUnsigned(labels[middle], label);
            if (order == 0) {
                return middle;
            } else if (order < 0) {
                low = middle + 1;
            } else {
                high = middle - 1;
            }
        }
        return ~low;
    }

    void setChild(byte label, long childAddress) {
        int index = indexOf(label);
        if (index < 0) {
            index = ~index;
            if (childCount == labels.length) {
                labels = Arrays.copyOf(labels, Math.min(MAX_CHILDREN, 2 * childCount + 2));
                childAddresses = Arrays.copyOf(childAddresses, labels.length);
            }
            System.arraycopy(labels, index, labels, index + 1, childCount - index);
            System.arraycopy(childAddresses, index, childAddresses, index + 1, childCount - index);
            childCount++;
            labels[index] = label;
        }
        childAddresses[index] = childAddress;
    }

    void removeChild(byte label) {
        int index = indexOf(label);
        childCount--;
        System.arraycopy(labels, index + 1, labels, index, childCount - index);
        System.arraycopy(childAddresses, index + 1, childAddresses, index, childCount - index);
    }

    /** Returns the approximate size of the record that the node would need now. */
    int estimateBytes() {
        return 8 + fragment.length + valueLength + 6 * childCount;
    }

    // ---- writing

    /**
     * Appends the node to the log, and sets {@link #address} and {@link #recordBytes}. Its children must be stored.
     *
     * @param segmentStart the address of the first node of the current segment, or {@link #NO_ADDRESS}
     */
    void write(XodusLogAppender out, XodusLogReader reader, int structureId, boolean isRoot, long segmentStart) {
        int addressBytes = childAddressBytes();
        int childrenHeader = childCount << 3 | (addressBytes - 1);
        int flags = (isRoot ? ROOT_BIT : 0)
                | (fragment.length > 0 ? HAS_KEY_BIT : 0)
                | (valueLength >= 0 ? HAS_VALUE_BIT : 0)
                | (childCount > 0 ? HAS_CHILDREN_BIT : 0);
        int dataBytes = (isRoot ? varLongBytes(rowCount) : 0)
                + (fragment.length > 0 ? varLongBytes(fragment.length) + fragment.length : 0)
                + (valueLength >= 0 ? varLongBytes(valueLength) + valueLength : 0)
                + (childCount > 0 ? varLongBytes(childrenHeader) + childCount * (1 + addressBytes) : 0);
        address = out.reserve(XodusLogAppender.recordBytes(structureId, dataBytes + (isRoot ? MAX_VAR_LONG_BYTES : 0)));
        if (isRoot && segmentStart != NO_ADDRESS && segmentStart < XodusLogFiles.fileStartOf(address)) {
            flags |= ROOT_BIT_WITH_BACKREF;
            dataBytes += varLongBytes(address - segmentStart);
        }
        recordBytes = XodusLogAppender.recordBytes(structureId, dataBytes);
        out.beginRecord(NODE_WO_KEY_WO_VALUE_WO_CHILDREN + flags, structureId, dataBytes);
        if (isRoot) {
            out.writeVarLong(rowCount);
        }
        if ((flags & ROOT_BIT_WITH_BACKREF) != 0) {
            out.writeVarLong(address - segmentStart);
        }
        writeFragmentAndValue(out, reader);
        if (childCount > 0) {
            out.writeVarLong(childrenHeader);
            for (int i = 0; i < childCount; i++) {
                out.writeByte(labels[i]);
                out.writeUnsigned(childAddresses[i], addressBytes);
            }
        }
    }

    private void writeFragmentAndValue(XodusLogAppender out, XodusLogReader reader) {
        if (fragment.length > 0) {
            out.writeVarLong(fragment.length);
            out.write(fragment);
        }
        if (valueLength >= 0) {
            out.writeVarLong(valueLength);
            if (newValue != null) {
                out.write(newValue);
            } else {
                reader.seek(valueAddress);
                out.copy(reader, valueLength);
            }
        }
    }

    private int childAddressBytes() {
        long allBits = 1;
        for (int i = 0; i < childCount; i++) {
            allBits |= childAddresses[i];
        }
        return Long.BYTES - Long.numberOfLeadingZeros(allBits) / 8;
    }
}
