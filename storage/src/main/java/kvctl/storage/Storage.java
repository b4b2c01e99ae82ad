package kvctl.storage;

import static kvctl.storage.common.StorageException.summarize;
import static kvctl.storage.wal.RecordCodec.IDENTITY_KEY;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import kvctl.platform.SystemRandom;
import kvctl.raft.HardState;
import kvctl.raft.Invariant;
import kvctl.raft.Members;
import kvctl.raft.RaftStore;
import kvctl.raft.StateMachine;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.common.DiskUsage;
import kvctl.storage.common.DiskWaitTimer;
import kvctl.storage.common.Prefetch;
import kvctl.storage.common.ReadTimer;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageException;
import kvctl.storage.common.StorageIdentity;
import kvctl.storage.engine.StorageEngine;
import kvctl.storage.memtable.StateStore;
import kvctl.storage.wal.HardStateFile;
import kvctl.storage.wal.MetadataStore;
import kvctl.storage.wal.RecordCodec;
import kvctl.storage.wal.WalSegments;
import kvctl.storage.xodus.XodusEngine;
import kvctl.storage.xodus.XodusLogFiles;
import org.jspecify.annotations.Nullable;

/**
 * The persistent storage of a node: the Raft logs, hard state and state machine tables of all its groups. The data is
 * on disk or in memory, and the code above the storage engine is the same in both cases.
 *
 * <p>Only one thread may use an instance. Data passed to {@link #save} is durable when the call returns. Changes made
 * by {@link #applyAtomically} can be lost in a crash and are then restored from the log. The first failure is fatal:
 * every later call throws {@link StorageException}, and nothing is retried (HAZARDS D8). A pending interrupt of the
 * calling thread is preserved, and neither aborts nor corrupts a save (D3).
 */
public final class Storage implements RaftStore {
    /** Growth of the storage that never closes a view, so that a node with a full disk can be backed up. */
    private static final long MIN_VIEW_GROWTH_BYTES = 16 << 20;

    /** The name of the table that holds a group's membership. No state machine uses this name. */
    private static final String MEMBERS_TABLE = ":members";

    private final String location;
    private final StorageConfig config;
    private final StateStore state;
    private final StorageEngine engine;
    private final BackendComponents backend;
    private final AutoCloseable resources;
    private final RecordCodec codec = new RecordCodec();
    private final NodeMetadata metadata;
    private final GroupCatalog groups;
    private final List<SnapshotSource> openSnapshots = new ArrayList<>();

    private @Nullable HardStateFile hardStateFile;

    /** The manager of the write-ahead log, or null for in-memory storage, which does not persist logs. */
    private @Nullable LogManager logs;

    private boolean inTransaction;
    private boolean inSave;
    private boolean hardStateChanged;
    private @Nullable Throwable failure;

    private Storage(String location, StorageConfig config, BackendComponents backend, AutoCloseable resources) {
        this.location = location;
        this.config = config;
        this.engine = backend.engine();
        this.backend = backend;
        this.resources = resources;
        this.state = new StateStore(engine, backend.worker(), config);
        this.groups = new GroupCatalog(this, state, codec);
        this.metadata = new NodeMetadata(this, backend.metadataStore());
    }

    /**
     * The low-level components on which a {@link Storage} runs.
     *
     * @param segments the files of the write-ahead log, or null if logs are not persisted
     * @param worker the background thread, or null to run background work synchronously
     */
    record BackendComponents(
            StorageEngine engine,
            @Nullable WalSegments segments,
            MetadataStore metadataStore,
            @Nullable Executor worker) {}

    /**
     * Opens the storage in a data directory, creating the directory if necessary.
     *
     * @throws StorageException if the directory is locked, belongs to another node, is corrupt, or was written by a
     *     newer release; the message is a single line for the user
     */
    public static Storage open(Path dir, StorageIdentity identity, StorageConfig config) {
        return open(dir, identity, config, DiskFaultHook.NONE);
    }

    /** Opens or creates the storage in a data directory, with a hook that can inject disk faults. */
    public static Storage open(Path dir, StorageIdentity identity, StorageConfig config, DiskFaultHook faults) {
        return open(dir, identity, config, new XodusLogFiles(dir.resolve("env"), faults));
    }

    static Storage open(Path dir, StorageIdentity identity, StorageConfig config, XodusLogFiles files) {
        files.setNodeName(identity.nodeName());
        return openDirectory(dir, identity, config, DataDirectory.open(dir, config, files));
    }

    /**
     * Opens a storage whose logs and tables are in memory; only the hard state and metadata are in the directory. After
     * a restart, every replica that has stored hard state is marked as recovering.
     *
     * @param maxBytes the memory budget for logs and tables; {@link #freeBytes} returns the unused part
     */
    public static Storage openVolatile(
            Path dir, StorageIdentity identity, StorageConfig config, long maxBytes, DiskFaultHook faults) {
        return openDirectory(dir, identity, config, DataDirectory.openVolatile(dir, config, maxBytes, faults));
    }

    private static Storage openDirectory(
            Path dir, StorageIdentity identity, StorageConfig config, DataDirectory directory) {
        try {
            Storage storage = new Storage(dir.toString(), config, directory.storageBackend(), directory);
            storage.initialize(directory.hardStateFile(), identity, SystemRandom.nextLong());
            return storage;
        } catch (RuntimeException e) {
            directory.close();
            throw e instanceof StorageException
                    ? e
                    : new StorageException("can't open " + dir + ": " + summarize(e), e);
        }
    }

    /**
     * Opens a storage on a simulated disk. See {@link MemoryDisk} for the faults that can be injected.
     *
     * @param incarnation the id that identifies this disk's data, used if the disk is new; otherwise the stored id is
     *     retained
     */
    public static Storage openSimulated(
            MemoryDisk disk, StorageIdentity identity, long incarnation, StorageConfig config) {
        StorageEngine engine = disk.openEngine();
        BackendComponents backend = new BackendComponents(
                engine,
                disk.walSegmentsWithSize(config.segmentBytes()),
                disk.metadataStore(),
                disk.backgroundExecutor());
        Storage storage = new Storage("memory", config, backend, engine);
        storage.initialize(HardStateFile.read(disk.metadataStore()), identity, incarnation);
        return storage;
    }

    /** Opens the tables and node metadata of a {@link SalvagedDirectory}. The result has no logs and no hard state. */
    static Storage openSalvaged(Path dir, StorageEngine engine, MetadataStore metadataStore) {
        BackendComponents backend = new BackendComponents(engine, null, metadataStore, null);
        Storage storage = new Storage(dir.toString(), StorageConfig.DEFAULT, backend, engine);
        storage.hardStateFile = HardStateFile.create(metadataStore, new StorageIdentity("", "NODE", 0), 0);
        storage.groups.load();
        return storage;
    }

    private void initialize(@Nullable HardStateFile existingFile, StorageIdentity identity, long newIncarnation) {
        StorageStartup startup = new StorageStartup(location, backend, state, codec);
        hardStateFile = startup.openHardState(existingFile, identity, newIncarnation);
        groups.load();
        logs = startup.recoverLogs(hardStateFile, groups, config);
        startup.writeIdentityIfNew(identity, incarnation());
    }

    /** Creates the exception for a corrupt part of the tables. {@code verb} is "is" or "are". */
    StorageException newCorruptionException(String subject, String verb) {
        return new StorageException(subject + " in " + location + " " + verb + " corrupt"
                + StorageException.repairHint(hardStateFile.identity().nodeName(), Path.of(location, "env")));
    }

    /**
     * Creates the exception that reports the loss of a file without which the node could violate Raft's guarantees, for
     * example by voting twice.
     *
     * @param file the name of the unreadable file in the data directory
     */
    public StorageException newLostFileException(String file) {
        return StorageException.forLostFile(hardStateFile.identity().nodeName(), Path.of(location, file));
    }

    // ---- restoring groups at startup

    @Override
    public RestoredState loadRaftState(int groupId) {
        checkNotFailed();
        HardStateFile.ReplicaRecord stored = hardStateFile.replicaRecord(groupId);
        HardState hardState = stored == null ? HardState.INITIAL : stored.hardState();
        StoredGroup group = groups.find(groupId);
        long replicaId = hardStateFile.replicaId(groupId);
        if (group == null || logs == null) {
            return new RestoredState(
                    hardState, LogStart.INITIAL, List.of(), isReplicaRecovering(groupId), replicaId, 0);
        }
        return new RestoredState(
                hardState,
                group.log.logStart(),
                logs.loadEntries(group),
                isReplicaRecovering(groupId),
                replicaId,
                group.commitIndex);
    }

    // ---- writing

    @Override
    public void save(List<RaftStateUpdate> saves) {
        checkNotFailed();
        Invariant.check(!inTransaction, "save inside a transaction");
        runWriteUninterruptibly(() -> {
            installSnapshots(saves);
            saves.forEach(this::saveGroupUpdate);
            if (logs != null) {
                logs.flush();
            }
            if (hardStateChanged) {
                hardStateFile.write(logs != null);
                hardStateChanged = false;
            }
            if (logs != null) {
                logs.recordSyncedWalPosition();
                logs.checkpointIfSegmentRolled();
            }
        });
    }

    /** Writes and syncs the hard state although it has not changed, so that the caller can time an idle disk. */
    public void syncUnchangedHardState() {
        hardStateChanged = true;
        save(List.of());
    }

    private void runWriteUninterruptibly(Runnable work) {
        boolean interrupted = Thread.interrupted();
        try {
            work.run();
        } catch (RuntimeException | Error e) {
            throw recordFatalFailure(e);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /**
     * Installs the received snapshots, which must be durable before the WAL records the new start of each group's log.
     * This waits for a flush only if the caller has not prepared a snapshot.
     */
    private void installSnapshots(List<RaftStateUpdate> saves) {
        for (RaftStateUpdate save : saves) {
            if (save.snapshot() != null) {
                while (!save.snapshot().prepareInstall()) {
                    state.flushAndWait();
                }
                inSave = true;
                save.snapshot().install();
                inSave = false;
            }
        }
    }

    private void saveGroupUpdate(RaftStateUpdate save) {
        StoredGroup group = groups.getOrCreate(save.groupId());
        HardStateFile.ReplicaRecord stored = hardStateFile.replicaRecord(group.id);
        if (save.hardState() != null && (stored == null || !save.hardState().equals(stored.hardState()))) {
            hardStateFile.setHardState(group.id, save.hardState(), isReplicaRecovering(group.id));
            hardStateChanged = true;
            if (logs != null) {
                logs.appendHardState(group.id, save.hardState());
            }
        }
        if (logs != null) {
            logs.appendLogUpdate(group, save);
        }
    }

    @Override
    public void applyAtomically(Runnable effects) {
        checkNotFailed();
        Invariant.check(!inTransaction, "apply inside a transaction");
        runWriteUninterruptibly(() -> {
            inTransaction = true;
            state.beginTransaction();
            effects.run();
            inTransaction = false;
            state.commit();
        });
    }

    @Override
    public boolean isTransactionFull() {
        return state.isTransactionFull();
    }

    @Override
    public WritePressure writePressure() {
        checkNotFailed();
        try {
            return logs != null && logs.isWaitingForFlush() ? WritePressure.FULL : state.writePressure();
        } catch (RuntimeException e) {
            throw recordFatalFailure(e);
        }
    }

    /** Returns whether reads are slow enough to be prefetched. Otherwise no request for a {@link Prefetch} has an effect. */
    public boolean isDiskSlow() {
        return engine.isDiskSlow();
    }

    /** Returns the measurements of the table reads on all threads. */
    public ReadTimer readTimer() {
        return engine.readTimer();
    }

    /** Starts to read one page of the tables on another thread, so that an idle disk is measured too. */
    public void startProbeRead() {
        engine.startProbeRead();
    }

    /** Sets the task that any thread runs after it has completed a {@link Prefetch}. */
    public void setPrefetchListener(Runnable listener) {
        engine.setPrefetchListener(listener);
    }

    Prefetch prefetchIfDiskIsSlow(Supplier<Prefetch> start) {
        if (!isDiskSlow()) {
            return Prefetch.NONE;
        }
        checkNotFailed();
        try {
            state.updateLentMemory();
            return start.get();
        } catch (RuntimeException e) {
            throw recordFatalFailure(e);
        }
    }

    public DiskWaitTimer startDiskWaitTimer() {
        return state.startDiskWaitTimer();
    }

    /**
     * Makes the memtables and the row cache shrink by the memory that other uses have borrowed, up to
     * {@link StorageConfig#lendableBytes}. The amount is read before each transaction and by {@link #runMaintenance}.
     */
    public void lendMemory(LongSupplier borrowedBytes) {
        state.lendMemory(borrowedBytes);
    }

    /** Returns the memory that the memtables use. */
    public long memtableBytes() {
        return state.memtableBytes();
    }

    /** Returns the memory that cached rows use. */
    public long cacheBytes() {
        return state.cacheBytes();
    }

    /** Flushes all applied changes and waits until they are durable. */
    void flushTables() {
        runWriteUninterruptibly(state::flushAndWait);
    }

    // ---- membership

    /**
     * Creates a replica that joins an existing group. Call this before the replica is first started; the change is
     * durable on return. The replica then waits until the group's membership includes it.
     *
     * @param replicaId a random, nonzero id that no replica of this group has ever had on this node (HAZARDS M6)
     */
    public void createJoiningReplica(int groupId, long replicaId) {
        checkNotFailed();
        Invariant.check(
                replicaId != 0 && hardStateFile.replicaRecord(groupId) == null,
                "a joining replica must be new and have a nonzero id",
                groupId,
                replicaId);
        try {
            if (!groups.isRemovalDurable(groupId)) {
                state.flushAndWait(); // After a crash, the new replica must not find the tables of its predecessor.
            }
            hardStateFile.addJoiningReplica(groupId, replicaId);
        } catch (RuntimeException e) {
            throw recordFatalFailure(e);
        }
    }

    /** Stores the group's membership in a table next to the state machine's tables, so that snapshots include it. */
    @Override
    public void saveMembers(int groupId, Members members) {
        groups.getOrCreate(groupId).tables.table(MEMBERS_TABLE).put(IDENTITY_KEY, codec.encodeBytes(members.toBytes()));
    }

    @Override
    public @Nullable Members loadMembers(int groupId) {
        byte[] row = groupTables(groupId).table(MEMBERS_TABLE).get(IDENTITY_KEY);
        if (row == null) {
            return null;
        }
        byte[] members = codec.decodeBytes(row);
        if (members == null) {
            throw newCorruptionException("the members of group " + groupId, "are");
        }
        return Members.fromBytes(members);
    }

    // ---- tables and snapshots

    /** Returns the tables of a group. The tables of a new group are empty. */
    public GroupTables groupTables(int groupId) {
        checkNotFailed();
        return groups.getOrCreate(groupId).tables;
    }

    GroupCatalog groups() {
        return groups;
    }

    StateStore stateStore() {
        return state;
    }

    /**
     * Checks that a transaction is active, and writes the group's metadata row if it has changed. Called before each
     * write to the group's tables.
     */
    void prepareTableWrite(StoredGroup group) {
        if (!inTransaction) {
            checkNotFailed();
            throw new IllegalStateException("tables can be written only inside apply");
        }
        if (group.dirty) {
            groups.saveRow(group);
        }
    }

    StateMachine.SnapshotSource openSnapshot(StoredGroup group) {
        checkNotFailed();
        Invariant.check(!inTransaction, "a snapshot must be opened outside a transaction");
        try {
            StorageEngine.ReadView view = state.openView(group.tablePrefix(group.stateGeneration));
            SnapshotSource source = new SnapshotSource(this, group, groups.allocateGeneration(), view);
            openSnapshots.add(source);
            return source;
        } catch (RuntimeException e) {
            throw recordFatalFailure(e);
        }
    }

    TablesView openView(StoredGroup group) {
        checkNotFailed();
        Invariant.check(!inTransaction, "a view must be opened outside a transaction");
        String prefix = group.tablePrefix(group.stateGeneration);
        try {
            return new TablesView(this, state.openView(prefix), prefix);
        } catch (RuntimeException e) {
            throw recordFatalFailure(e);
        }
    }

    StateMachine.SnapshotSink startReceivingSnapshot(StoredGroup group, long index, long term) {
        checkNotFailed();
        return new SnapshotSink(this, group, groups.allocateGeneration(), index, term);
    }

    void installSnapshot(StoredGroup group, long generation, long index, long term) {
        if (!inSave) {
            throw new IllegalStateException("a snapshot can be installed only inside save");
        }
        groups.switchGeneration(group, generation, index, term);
    }

    /**
     * Performs housekeeping, and should be called about once per second when the node is otherwise idle. It flushes
     * the memtable, runs the engine's cleaner, and closes snapshots that have not been
     * read for too long, because an open snapshot prevents reuse of the disk space of every row overwritten since it
     * was opened (HAZARDS D16). Reading such a snapshot returns null.
     *
     * @param nowMs the monotonic time in ms; a snapshot's idle time starts with the first call after it was opened or
     *     read
     */
    public void runMaintenance(long nowMs) {
        checkNotFailed();
        openSnapshots.removeIf(source -> source.closeIfIdle(nowMs, config.snapshotIdleTimeoutMs()));
        try {
            state.runMaintenance();
            if (logs != null) {
                logs.persistCommitIndexesAndWalEnd();
            }
        } catch (RuntimeException e) {
            throw recordFatalFailure(e);
        }
    }

    /**
     * Returns whether a view must be closed, because the storage has grown during its lifetime by more than the space that
     * remains. No file can be deleted while a view is open, so a slow reader would otherwise let the writes fill the disk.
     *
     * @param initialDiskBytes the size of the storage when the view was opened
     * @param remainingBytes the free disk space that writes may still use
     */
    public boolean isViewFillingDisk(long initialDiskBytes, long remainingBytes) {
        DiskUsage usage = diskUsage();
        return usage.durable() && usage.bytes() - initialDiskBytes > Math.max(MIN_VIEW_GROWTH_BYTES, remainingBytes);
    }

    /** Closes the snapshots for followers that {@linkplain #isViewFillingDisk fill the disk}. Their transfers start again. */
    public void closeSnapshotsThatFillDisk(long remainingBytes) {
        openSnapshots.forEach(source -> source.closeIfFillingDisk(remainingBytes));
    }

    // ---- groups

    /** Returns the ids of all groups that have stored data. */
    public List<Integer> groupIds() {
        return List.copyOf(groups.ids());
    }

    @Override
    public void markReplicaRecovered(int groupId) {
        checkNotFailed();
        if (isReplicaRecovering(groupId)) {
            hardStateFile.setHardState(
                    groupId, hardStateFile.replicaRecord(groupId).hardState(), false);
            hardStateChanged = true;
        }
    }

    /**
     * Removes a group. The removal of its hard state and its log is durable on return, and that of its tables once
     * {@link #isRemovalDurable} returns true. After an earlier crash, the group has tables but {@linkplain #hasHardState no
     * hard state}, and the caller must remove it again.
     */
    public void removeGroup(int groupId) {
        checkNotFailed();
        try {
            hardStateFile.removeGroup(groupId);
            hardStateFile.write();
            groups.remove(groupId);
            if (logs != null) {
                logs.appendGroupReset(groupId);
                logs.flush();
                logs.recordSyncedWalPosition();
            }
        } catch (RuntimeException e) {
            throw recordFatalFailure(e);
        }
    }

    /** Returns whether the tables of a removed group are durably deleted, and keeps the flushes running until then. */
    public boolean isRemovalDurable(int groupId) {
        checkNotFailed();
        try {
            return groups.isRemovalDurable(groupId);
        } catch (RuntimeException e) {
            throw recordFatalFailure(e);
        }
    }

    /** Returns whether a replica has a term or a replica id. Without either, it has neither voted nor acknowledged entries. */
    public boolean hasHardState(int groupId) {
        HardStateFile.ReplicaRecord stored = hardStateFile.replicaRecord(groupId);
        return stored != null && (stored.hardState().currentTerm() > 0 || stored.replicaId() != 0);
    }

    /**
     * Returns the id by which the group's members identify the local replica. Returns 0 if the replica is a founding
     * member or does not exist.
     */
    public long replicaId(int groupId) {
        return hardStateFile.replicaId(groupId);
    }

    /** Returns true if the group's replica may have lost data that it acknowledged and has not caught up yet. */
    public boolean isReplicaRecovering(int groupId) {
        HardStateFile.ReplicaRecord stored = hardStateFile.replicaRecord(groupId);
        return stored != null && stored.recovering();
    }

    /** Returns the store for the node's own small metadata values. */
    public NodeMetadata nodeMetadata() {
        return metadata;
    }

    /**
     * Returns the incarnation, a random id that was chosen when the data directory was created. A different incarnation
     * means a different replica (HAZARDS D11).
     */
    public long incarnation() {
        return hardStateFile.dataDirectoryIncarnation();
    }

    public DiskUsage diskUsage() {
        checkNotFailed();
        DiskUsage usage = engine.diskUsage();
        return new DiskUsage(
                usage.durable(),
                usage.bytes() + (logs == null ? 0 : logs.diskUsageBytes()),
                usage.livePercent(),
                usage.cleanedBytes());
    }

    /** Returns the free disk space in bytes, or the remaining memory budget for in-memory storage (HAZARDS D12). */
    public long freeBytes() {
        return engine.freeBytes();
    }

    /** Returns whether the disk is so full that the tables cannot be flushed. */
    public boolean isSpaceExhausted() {
        return engine.isSpaceExhausted();
    }

    // ---- failure and shutdown

    boolean hasFailed() {
        return failure != null;
    }

    void checkNotFailed() {
        if (failure != null) {
            throw new StorageException("the storage in " + location + " stopped: " + summarize(failure), failure);
        }
    }

    /** Records the first failure, after which every operation fails, and returns the exception to throw. */
    StorageException recordFatalFailure(Throwable e) {
        if (failure == null) {
            failure = Objects.requireNonNull(e);
            engine.disableWrites();
        }
        return e instanceof StorageException storageException
                ? storageException
                : new StorageException("the storage in " + location + " failed: " + summarize(e), e);
    }

    /**
     * Closes the storage. Saved data is already durable; the tables are flushed as well, so that the next startup has
     * less to replay.
     */
    @Override
    public void close() {
        openSnapshots.forEach(SnapshotSource::close);
        openSnapshots.clear();
        if (failure == null && !inTransaction) {
            try {
                flushTables();
            } catch (StorageException e) {
                // The next startup restores the unflushed changes from the write-ahead log.
            }
        }
        try {
            resources.close();
        } catch (Exception e) {
            // A failure to close is harmless, because all acknowledged writes are already durable.
        }
        if (failure == null) {
            failure = new IllegalStateException("it is closed");
        }
    }

    /** Runs slow static initializers that log nothing, so that a process can do other work meanwhile. */
    public static void preload() {
        XodusEngine.preload();
    }
}
