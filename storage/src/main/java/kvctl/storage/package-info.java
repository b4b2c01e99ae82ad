/**
 * Persists a node's Raft logs, hard state (terms and votes) and state machine tables, and detects corruption. This
 * package is the facade. It depends on its subpackages, and none of them depends on it. From the bottom up, they are
 * {@code common}; {@code wal} and {@code engine}; {@code memtable} and {@code xodus}; and {@code upgrade}.
 *
 * <p>A row takes this path to the disk: {@link kvctl.storage.GroupTables} or {@link kvctl.storage.CountedTable} passes
 * it to {@code StateStore}, which puts it into the active {@code Memtable}. Later, on the background thread,
 * {@code MemtableFlush} writes the memtable to {@code XodusEngine}. Until then, the write-ahead log makes it durable.
 *
 * <dl>
 *   <dt>Entry points
 *   <dd>{@link kvctl.storage.Storage} is the whole storage of a node. {@code GroupTables} and {@code TablesView} give a
 *       state machine its rows, which {@code RowChecksum} protects. {@code StoredGroup} holds what the storage knows
 *       about a group, and {@code LogManager} keeps the logs of all groups.
 *   <dt>Data directory
 *   <dd>{@code DataDirectory} opens the files, with {@code DirectoryLock}. {@code StartupRecovery} reconciles the hard
 *       state with the log and the tables. {@code NodeMetadata} stores the node's own records.
 *   <dt>Snapshots
 *   <dd>{@code SnapshotSource} reads a group's tables in the format of {@code SnapshotChunk}, and {@code SnapshotSink}
 *       stages and installs them.
 *   <dt>Salvage
 *   <dd>{@link kvctl.storage.SalvagedDirectory} reads a damaged directory without changing it, through
 *       {@code SalvageEngine}, {@code SalvagedTables} and {@code SalvagedLogs}. {@link kvctl.storage.MergedLog} merges
 *       the logs of several directories.
 *   <dt>Simulation
 *   <dd>{@link kvctl.storage.MemoryDisk} replaces the files and the engine, and {@code SimulatedWorker} replaces the
 *       background thread.
 * </dl>
 */
package kvctl.storage;
