package kvctl.storage.xodus;

import java.util.function.Function;
import jetbrains.exodus.ExodusException;
import kvctl.storage.common.RowCursor;

/** Visits the rows of a Patricia tree. It replaces Xodus's cursor, which reads the value of every node that it passes. */
final class PatriciaCursor implements RowCursor {
    private final XodusLogReader reader;
    private final PatriciaTreeIterator nodes;
    private final byte[] from;
    private final Function<ExodusException, RuntimeException> errorTranslator;
    private byte[] key;
    private boolean isSeeking = true;

    /** Whether the iterator is at a row that {@link #advance} has not returned yet. */
    private boolean isAtNextRow;

    PatriciaCursor(
            XodusLogReader reader,
            long rootAddress,
            byte[] from,
            Function<ExodusException, RuntimeException> errorTranslator) {
        this.reader = reader;
        this.nodes = new PatriciaTreeIterator(reader, rootAddress, 0);
        this.from = from;
        this.key = from;
        this.errorTranslator = errorTranslator;
    }

    @Override
    public boolean advance() {
        if (!findNextRow(true)) {
            return false;
        }
        isAtNextRow = false;
        key = nodes.key();
        return true;
    }

    @Override
    public byte[] peekLowerBound() {
        return findNextRow(false) ? nodes.key() : nodes.nextKeyPrefix();
    }

    /** Moves the iterator towards the next row, and returns whether it has reached one. */
    private boolean findNextRow(boolean mayReadDisk) {
        try {
            while (!isAtNextRow && (mayReadDisk || nodes.isNextNodeCached()) && nodes.advance()) {
                isSeeking = isSeeking && nodes.skipKeysBefore(from);
                isAtNextRow = !isSeeking && nodes.node().valueLength() >= 0;
            }
            return isAtNextRow;
        } catch (ExodusException e) {
            throw errorTranslator.apply(e);
        }
    }

    @Override
    public byte[] key() {
        return key;
    }

    @Override
    public byte[] value() {
        try {
            return nodes.node().readValue(reader);
        } catch (ExodusException e) {
            throw errorTranslator.apply(e);
        }
    }

    @Override
    public int valueLength() {
        return nodes.node().valueLength();
    }
}
