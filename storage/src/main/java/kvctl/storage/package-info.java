/**
 * Persists a node's Raft logs, hard state (terms and votes) and state machine tables, and detects corruption. This is
 * the only package that depends on Xodus, the embedded database that stores the tables.
 *
 * <p>A row takes this path to the disk: {@link kvctl.storage.GroupTables} or {@link kvctl.storage.CountedTable} passes
 * it to {@code StateStore}, which puts it into the active {@code Memtable}. Later, on the background thread,
 * {@code MemtableFlush} writes the memtable to {@code XodusEngine}. Until then, the write-ahead log makes it durable.
 *
 * <dl>
 *   <dt>Entry points
 *   <dd>{@link kvctl.storage.Storage} is the whole storage of a node, set up with {@code StorageConfig} and
 *       {@code StorageIdentity}. It reports {@code DiskUsage} and fails with {@code StorageException}.
 *       {@code GroupTables} and {@code TablesView} give a state machine its rows, which a {@code RowCursor} iterates, a {@code RowVisitor} scans and
 *       {@code RowChecksum} protects. {@code DiskWaitTimer} limits the time that reading them takes. {@code StoredGroup} and {@code RecordCodec} hold and encode what the storage
 *       knows about a group.
 *   <dt>Data directory
 *   <dd>{@code DataDirectory} opens the files, with {@code DirectoryLock} and {@code BallastFile}. {@code HardStateFile}
 *       and {@code NodeMetadata} are kept in a {@code MetadataStore}, which is a {@code FileMetadataStore} on disk.
 *       {@code StartupRecovery} reconciles them with the log and the tables.
 *   <dt>Write-ahead log
 *   <dd>{@code LogManager} keeps the logs of all groups, each with a {@code GroupLogIndex}, in the
 *   {@code WriteAheadLog}. Its files are {@code WalSegments}, which are {@code FileWalSegments} on disk.
 *   <dt>Memtables and caches
 *   <dd>{@code StateStore} owns the {@code RowCache} and each {@code Memtable}, and runs a {@code MemtableFlush} as a
 *       {@code BackgroundTask}. Rows are held in a {@code RowMap}, whose arrays come from a {@code ChunkPool}, and
 *       sorted by a {@code MemtablePartition}. {@code StateStoreView} and {@code MemtableCursor} merge
 *       memtables with the engine's rows.
 *   <dt>Row counts
 *   <dd>{@code CountedTable} keeps counts exact although puts do not read. {@code BlindWrites} tracks those puts in one
 *       memtable, and {@code ReplacedRowLedger} adds up the {@code ReplacedRows} that they have overwritten.
 *   <dt>Snapshots
 *   <dd>{@code SnapshotSource} reads a group's tables in the format of {@code SnapshotChunk}, and {@code SnapshotSink}
 *       stages and installs them.
 *   <dt>Storage engine
 *   <dd>{@code XodusEngine} implements {@code StorageEngine}. An {@code XodusTransaction} writes trees of
 *       {@code PatriciaNode}s with {@code PatriciaTreeWriter} and {@code XodusLogAppender}; {@code XodusLogReader} and
 *       {@code PatriciaTreeIterator} read them, with an {@code InnerNodeCache}.
 *       {@code XodusLogFiles} does the file I/O, and verifies it with
 *       {@code ChecksumTrailer} and {@code CachePageChecksums}. {@code OpenFileLimit} bounds the number of open files.
 *   <dt>Cleaner
 *   <dd>{@code XodusCleaner} uses {@code FileUtilization} to make a {@code CleaningPlan}, and runs it as a
 *       {@code CleaningPass}.
 *   <dt>Older formats
 *   <dd>{@code FromFormat2Upgrader} and {@code FromFormat3Upgrader}, with its {@code LegacyLogReader}, upgrade a data
 *       directory at startup.
 *   <dt>Simulation and fault injection
 *   <dd>{@link kvctl.storage.MemoryDisk} replaces the files and the engine, with {@code MemoryWalSegments},
 *       {@code MemoryTablesView}, {@code EntryCursor} and {@code SimulatedWorker}. {@code CodeProbe} records the rare branches that a
 *       simulation reaches. {@code DiskFaultHook} injects faults into real files.
 * </dl>
 */
package kvctl.storage;
