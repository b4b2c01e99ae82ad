/**
 * The memtables and caches in front of the storage engine.
 *
 * <p>{@code StateStore} owns the {@code RowCache} and each {@code Memtable}, and runs a {@code MemtableFlush} in the
 * background. Rows are held in a {@code RowMap}, whose arrays come from a {@code ChunkPool}, and sorted by a
 * {@code MemtablePartition}. {@code StateStoreView} and {@code MemtableCursor} merge memtables with the engine's rows.
 *
 * <p>Row counts stay exact although puts do not read. {@code BlindWrites} tracks those puts in one memtable, and
 * {@code ReplacedRowLedger} adds up the {@code ReplacedRows} that they have overwritten.
 */
package kvctl.storage.memtable;
