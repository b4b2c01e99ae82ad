package kvctl.storage;

import static kvctl.storage.StorageException.reason;

import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import kvctl.raft.HardState;
import kvctl.raft.Invariant;
import kvctl.raft.Members;
import kvctl.raft.StateMachine;
import kvctl.raft.Store;

/**
 * The persistent storage of a node: the Raft logs, hard state and state machine tables of all its groups. The data is
 * on disk or in memory, and the code above the storage engine is the same in both cases.
 *
 * <p>Only one thread may use an instance. Data passed to {@link #save} is durable when the call returns. Changes made
 * by {@link #applyAtomically} can be lost in a crash and are then restored from the log. The first failure is fatal: every later
 * call throws {@link StorageException}, and nothing is retried (HAZARDS D8). A pending interrupt of the calling thread
 * is preserved, and neither aborts nor corrupts a save (D3).
 */
public final class Storage implements Store {
    static final String META = "meta";
    static final byte[] IDENTITY_KEY = {0};
    static final byte GROUP = 1;
    static final byte APPLIED = 2;

    /** The name of the table that holds a group's membership. No state machine uses this name. */
    private static final String MEMBERS = ":members";

    private final String where;
    private final StorageConfig config;
    private final StateStore state;
    private final Engine engine;
    private final Segments segments;
    private final Executor worker;
    private final MetadataStore witness;
    private final AutoCloseable opened;
    private final Records records = new Records();
    private final NodeMetadata facts;
    private final TreeMap<Integer, Group> groups = new TreeMap<>();
    final TableGarbageCollector garbage;
    private final List<SnapshotSource> sources = new ArrayList<>();

    private HardStateFile fence;

    /** The manager of the write-ahead log, or null for in-memory storage, which does not persist logs. */
    private LogManager logs;

    private long nextGeneration = 1;
    private boolean inTransaction;
    private boolean inSave;
    private boolean promisesChanged;
    private Throwable failure;

    private Storage(String where, StorageConfig config, Disk disk, AutoCloseable opened) {
        this.where = where;
        this.config = config;
        this.engine = disk.engine();
        this.segments = disk.segments();
        this.worker = disk.worker();
        this.witness = disk.witness();
        this.opened = opened;
        this.state = new StateStore(engine, worker, config);
        this.facts = new NodeMetadata(this, witness);
        this.garbage = new TableGarbageCollector(state);
    }

    /**
     * The low-level components on which a {@link Storage} runs.
     *
     * @param segments the files of the write-ahead log, or null if logs are not persisted
     * @param worker the background thread, or null to run background work synchronously
     */
    record Disk(Engine engine, Segments segments, MetadataStore witness, Executor worker) {}

    /**
     * Opens the storage in a data directory, creating the directory if necessary.
     *
     * @throws StorageException if the directory is locked, belongs to another node, is corrupt, or was written by a
     *     newer release; the message is a single line for the user
     */
    public static Storage open(Path dir, Identity identity, StorageConfig config) {
        return open(dir, identity, config, DiskFaults.NONE);
    }

    /** Opens or creates the storage in a data directory, with a hook that can inject disk faults. */
    public static Storage open(Path dir, Identity identity, StorageConfig config, DiskFaults faults) {
        return open(dir, identity, config, new XodusFiles(dir.resolve("env"), faults));
    }

    static Storage open(Path dir, Identity identity, StorageConfig config, XodusFiles files) {
        files.node(identity.nodeName());
        return start(dir, identity, config, DataDirectory.open(dir, config, files));
    }

    /**
     * Opens a storage whose logs and tables are in memory; only the hard state and metadata are in the directory. After
     * a restart, every replica that has stored hard state is marked as recovering.
     *
     * @param maxBytes the memory budget for logs and tables; {@link #freeBytes} returns the unused part
     */
    public static Storage openForgetful(
            Path dir, Identity identity, StorageConfig config, long maxBytes, DiskFaults faults) {
        return start(dir, identity, config, DataDirectory.openForgetful(dir, config, maxBytes, faults));
    }

    private static Storage start(Path dir, Identity identity, StorageConfig config, DataDirectory directory) {
        try {
            Storage storage = new Storage(dir.toString(), config, directory.disk(), directory);
            storage.start(directory.fence(), identity, new SecureRandom().nextLong());
            return storage;
        } catch (RuntimeException e) {
            directory.close();
            throw e instanceof StorageException ? e : new StorageException("can't open " + dir + ": " + reason(e), e);
        }
    }

    /**
     * Opens a storage on a simulated disk. See {@link MemoryDisk} for the faults that can be injected.
     *
     * @param incarnation the incarnation to use if the disk is new; otherwise the stored one is retained
     */
    public static Storage inMemory(MemoryDisk disk, Identity identity, long incarnation, StorageConfig config) {
        Engine engine = disk.engine();
        Disk all = new Disk(engine, disk.segments(config.segmentBytes()), disk.witness(), disk.worker());
        Storage storage = new Storage("memory", config, all, engine);
        storage.start(HardStateFile.read(disk.witness()), identity, incarnation);
        return storage;
    }

    // ---- startup

    private void start(HardStateFile found, Identity identity, long newIncarnation) {
        byte[] row = state.get(META, IDENTITY_KEY);
        fence = found;
        if (row != null) {
            if (found == null) {
                throw StorageException.forgot(identity.nodeName(), Path.of(where, "promises"));
            }
            records.checkFormat(row, where, remedy());
            records.identity(row).checkIs(identity, where);
            if (found.incarnation() != records.incarnation(row)) {
                throw new StorageException(
                        where + " is mixed from two directories; put back the env that belongs to its promises");
            }
        }
        if (fence == null) {
            fence = HardStateFile.create(witness, identity, newIncarnation);
            fence.write();
        }
        fence.identity().checkIs(identity, where);
        if (row != null && records.format(row) <= Format3.FORMAT) {
            new Format3(state, records, fence).takeOver(segments, witness.mark());
        }
        fence.upgrade(); // Must come last: until then, a restart repeats all upgrade steps.
        loadGroups();
        recover();
        if (row == null) {
            state.put(META, IDENTITY_KEY, records.identity(identity, fence.incarnation()));
            state.sync();
        }
    }

    private void loadGroups() {
        state.scan(META, new byte[] {GROUP}, (key, value) -> {
            if (key[0] == GROUP) {
                Group group = group(Records.groupId(key));
                group.stateGeneration = intact(records.numbers(group.id, 1, value), group.id)[0];
                group.dirty = false;
                nextGeneration = Math.max(nextGeneration, group.stateGeneration + 1);
            }
            return key[0] == GROUP;
        });
        for (Group group : groups.values()) {
            byte[] applied = state.get(META, Records.groupKey(APPLIED, group.id));
            if (applied != null) {
                long[] numbers = intact(records.numbers(group.id, 2, applied), group.id);
                group.lastApplied = numbers[0];
                group.lastAppliedTerm = numbers[1];
            }
        }
        for (String name : state.tables()) {
            if (Group.generation(name) >= 0) {
                nextGeneration = Math.max(nextGeneration, Group.generation(name) + 1);
                if (!Group.live(name, groups.get(Group.groupId(name)))) {
                    garbage.add(name);
                }
            }
        }
    }

    private void recover() {
        Recovery recovery = new Recovery(new TreeSet<>(groups.keySet()), this::group);
        if (segments == null) {
            recovery.finish(fence, false, null);
        } else {
            Journal journal = new Journal(segments, fence.incarnation(), worker);
            boolean whole = journal.read(recovery, witness.mark()) && journal.end() >= witness.mark();
            logs = new LogManager(journal, witness, state, fence, groups.values());
            recovery.finish(fence, !whole, journal);
            logs.mark();
        }
        groups.values().removeIf(group -> group.dirty && group.log.lastIndex() == 0 && fence.promise(group.id) == null);
    }

    private long[] intact(long[] numbers, int groupId) {
        if (numbers == null) {
            throw new StorageException("a record of group " + groupId + " in " + where + " is damaged" + remedy());
        }
        return numbers;
    }

    private String remedy() {
        return StorageException.copyFromOthers(fence.identity().nodeName(), Path.of(where, "env"));
    }

    /**
     * Creates the exception that reports the loss of a file without which the node could violate Raft's guarantees, for
     * example by voting twice.
     *
     * @param file the name of the unreadable file in the data directory
     */
    public StorageException forgot(String file) {
        return StorageException.forgot(fence.identity().nodeName(), Path.of(where, file));
    }

    // ---- restoring groups at startup

    @Override
    public RestoredState restore(int groupId) {
        check();
        HardStateFile.Promise promise = fence.promise(groupId);
        HardState hardState = promise == null ? HardState.INITIAL : promise.hardState();
        Group group = groups.get(groupId);
        long replica = fence.replica(groupId);
        if (group == null || logs == null) {
            return new RestoredState(hardState, LogStart.INITIAL, List.of(), isForgetful(groupId), replica, 0);
        }
        return new RestoredState(
                hardState, group.log.start(), logs.entries(group), isForgetful(groupId), replica, group.committed);
    }

    // ---- writing

    @Override
    public void save(List<Save> saves) {
        check();
        Invariant.check(!inTransaction, "save inside a transaction");
        write(() -> {
            install(saves);
            saves.forEach(this::saveGroup);
            if (logs != null) {
                logs.write();
            }
            if (promisesChanged) {
                fence.write(logs != null);
                promisesChanged = false;
            }
            if (logs != null) {
                logs.mark();
                logs.keepShort();
            }
        });
    }

    private void write(Runnable work) {
        boolean interrupted = Thread.interrupted();
        try {
            work.run();
        } catch (RuntimeException | Error e) {
            throw fail(e);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /**
     * Installs the received snapshots and makes them durable. This must happen before the log records that it starts
     * after them.
     */
    private void install(List<Save> saves) {
        if (saves.stream().anyMatch(save -> save.snapshot() != null)) {
            inTransaction = true;
            inSave = true;
            saves.stream()
                    .filter(save -> save.snapshot() != null)
                    .forEach(save -> save.snapshot().install());
            inSave = false;
            inTransaction = false;
            state.sync();
        }
    }

    private void saveGroup(Save save) {
        Group group = group(save.groupId());
        HardStateFile.Promise promise = fence.promise(group.id);
        if (save.hardState() != null && (promise == null || !save.hardState().equals(promise.hardState()))) {
            fence.promise(group.id, save.hardState(), isForgetful(group.id));
            promisesChanged = true;
            if (logs != null) {
                logs.promise(group.id, save.hardState());
            }
        }
        if (logs != null) {
            logs.save(group, save);
        }
    }

    @Override
    public void applyAtomically(Runnable effects) {
        check();
        Invariant.check(!inTransaction, "apply inside a transaction");
        write(() -> {
            inTransaction = true;
            effects.run();
            garbage.deleteSome(config.dropRowsPerCommit());
            inTransaction = false;
            state.commit();
        });
    }

    /** Flushes all applied changes and waits until they are durable. */
    void flush() {
        write(state::sync);
    }

    private Group group(int groupId) {
        Group group = groups.get(groupId);
        if (group == null) {
            group = new Group(groupId);
            group.stateGeneration = nextGeneration++;
            group.dirty = true;
            group.tables = new Tables(this, group);
            groups.put(groupId, group);
        }
        return group;
    }

    private void saveGroupRow(Group group) {
        state.put(META, Records.groupKey(GROUP, group.id), records.numbers(group.id, group.stateGeneration));
        group.dirty = false;
    }

    void saveApplied(Group group, long index, long term) {
        state.put(META, Records.groupKey(APPLIED, group.id), records.numbers(group.id, index, term));
        group.lastApplied = index;
        group.lastAppliedTerm = term;
    }

    // ---- membership

    /**
     * Creates a replica that joins an existing group. Call this before the replica is first started; the change is
     * durable on return. The replica then waits until the group's membership includes it.
     *
     * @param replicaId a random, nonzero id that no replica of this group has ever had on this node (HAZARDS M6)
     */
    public void join(int groupId, long replica) {
        check();
        Invariant.check(replica != 0 && fence.promise(groupId) == null, "a new replica joins", groupId, replica);
        try {
            fence.join(groupId, replica);
        } catch (RuntimeException e) {
            throw fail(e);
        }
    }

    /** Stores the group's membership in a table next to the state machine's tables, so that snapshots include it. */
    @Override
    public void saveMembers(int groupId, Members members) {
        group(groupId).tables.table(MEMBERS).put(IDENTITY_KEY, records.bytes(members.toBytes()));
    }

    @Override
    public Members loadMembers(int groupId) {
        byte[] row = tables(groupId).table(MEMBERS).get(IDENTITY_KEY);
        if (row == null) {
            return null;
        }
        byte[] members = records.bytesOf(row);
        if (members == null) {
            throw new StorageException("the members of group " + groupId + " in " + where + " are damaged" + remedy());
        }
        return Members.of(members);
    }

    // ---- tables and snapshots

    /** Returns the tables of a group. The tables of a new group are empty. */
    public Tables tables(int groupId) {
        check();
        return group(groupId).tables;
    }

    StateStore state() {
        return state;
    }

    /**
     * Checks that a transaction is active, and writes the group's metadata row if it has changed. Called before each
     * write to the group's tables.
     */
    void writing(Group group) {
        if (!inTransaction) {
            check();
            throw new IllegalStateException("tables are written inside apply only");
        }
        if (group.dirty && !inSave) {
            saveGroupRow(group);
        }
    }

    StateMachine.SnapshotSource openSnapshot(Group group) {
        check();
        Invariant.check(!inTransaction, "a snapshot is opened outside transactions");
        try {
            Engine.View view = state.view(group.tablePrefix(group.stateGeneration));
            SnapshotSource source = new SnapshotSource(this, group, nextGeneration++, view);
            sources.add(source);
            return source;
        } catch (RuntimeException e) {
            throw fail(e);
        }
    }

    TablesView openView(Group group) {
        check();
        Invariant.check(!inTransaction, "a view is opened outside transactions");
        String prefix = group.tablePrefix(group.stateGeneration);
        try {
            return new TablesView(this, state.view(prefix), prefix);
        } catch (RuntimeException e) {
            throw fail(e);
        }
    }

    StateMachine.SnapshotSink receiveSnapshot(Group group, long index, long term) {
        check();
        return new SnapshotSink(this, group, nextGeneration++, index, term);
    }

    void install(Group group, long generation, long index, long term) {
        if (!inSave) {
            throw new IllegalStateException("a snapshot is installed inside save only");
        }
        Invariant.check(index >= group.lastApplied, "a snapshot is older than the state", index, group.lastApplied);
        String old = group.tablePrefix(group.stateGeneration);
        for (String name : state.tables()) {
            if (name.startsWith(old)) {
                discard(name);
            }
        }
        group.stateGeneration = generation;
        saveGroupRow(group);
        saveApplied(group, index, term);
    }

    /** Schedules a table for incremental deletion. Each {@link #applyAtomically} deletes some of its rows. */
    void discard(String table) {
        garbage.add(table);
    }

    /**
     * Performs housekeeping, and should be called about once per second when the node is otherwise idle. It deletes
     * rows of dropped tables, flushes the memtable, runs the engine's cleaner, and closes snapshots that have not been
     * read for too long, because an open snapshot prevents reuse of the disk space of every row overwritten since it
     * was opened (HAZARDS D16). Reading such a snapshot returns null.
     *
     * @param nowMs the monotonic time in ms; a snapshot's idle time starts with the first call after it was opened or
     *     read
     */
    public void maintain(long nowMs) {
        check();
        sources.removeIf(source -> source.expire(nowMs, config.snapshotMaxMs()));
        try {
            if (!garbage.isEmpty()) {
                applyAtomically(() -> {});
            }
            state.maintain();
            if (logs != null) {
                logs.rest();
            }
        } catch (RuntimeException e) {
            throw fail(e);
        }
    }

    // ---- groups

    /** Returns the ids of all groups that have stored data. */
    public List<Integer> groups() {
        return List.copyOf(groups.keySet());
    }

    @Override
    public void markRecovered(int groupId) {
        check();
        if (isForgetful(groupId)) {
            fence.promise(groupId, fence.promise(groupId).hardState(), false);
            promisesChanged = true;
        }
    }

    /**
     * Removes a group. The removal is durable on return, and later applies delete the group's rows. A crash during the
     * call leaves either the complete group or a replica that is marked as recovering.
     */
    public void remove(int groupId) {
        check();
        Group group = groups.remove(groupId);
        try {
            fence.remove(groupId);
            fence.write();
            if (group != null) {
                state.tables().stream().filter(name -> Group.live(name, group)).forEach(this::discard);
                state.delete(META, Records.groupKey(GROUP, groupId));
                state.delete(META, Records.groupKey(APPLIED, groupId));
                state.sync();
            }
            if (logs != null) {
                logs.forget(groupId);
                logs.write();
                logs.mark();
            }
        } catch (RuntimeException e) {
            throw fail(e);
        }
    }

    /**
     * Returns the id by which the group's members identify the local replica. Returns 0 if the replica is a founding
     * member or does not exist.
     */
    public long replica(int groupId) {
        return fence.replica(groupId);
    }

    /** Returns true if the group's replica may have lost data that it acknowledged and has not caught up yet. */
    public boolean isForgetful(int groupId) {
        HardStateFile.Promise promise = fence.promise(groupId);
        return promise != null && promise.forgetful();
    }

    /** Returns the store for the node's own small metadata values. */
    public NodeMetadata facts() {
        return facts;
    }

    /**
     * Returns the random id that was chosen when the data directory was created. A different incarnation means a
     * different replica (HAZARDS D11).
     */
    public long incarnation() {
        return fence.incarnation();
    }

    public DiskUsage usage() {
        check();
        DiskUsage usage = engine.usage();
        return new DiskUsage(
                usage.lasts(),
                usage.bytes() + (logs == null ? 0 : logs.bytes()),
                usage.livePercent(),
                usage.cleanedBytes());
    }

    /** Returns the free disk space in bytes, or the remaining memory budget for in-memory storage (HAZARDS D12). */
    public long freeBytes() {
        return engine.freeBytes();
    }

    // ---- failure and shutdown

    void check() {
        if (failure != null) {
            throw new StorageException("the storage in " + where + " stopped: " + reason(failure), failure);
        }
    }

    /** Records the first failure, after which every operation fails, and returns the exception to throw. */
    StorageException fail(Throwable e) {
        if (failure == null) {
            failure = Objects.requireNonNull(e);
            engine.abandon();
        }
        return e instanceof StorageException known
                ? known
                : new StorageException("the storage in " + where + " failed: " + reason(e), e);
    }

    /**
     * Closes the storage. Saved data is already durable; the tables are flushed as well, so that the next startup has
     * less to replay.
     */
    @Override
    public void close() {
        sources.forEach(SnapshotSource::close);
        sources.clear();
        if (failure == null && !inTransaction) {
            try {
                flush();
            } catch (StorageException e) {
                // The next startup restores the unflushed changes from the write-ahead log.
            }
        }
        try {
            opened.close();
        } catch (Exception e) {
            // All acknowledged writes are already durable.
        }
        if (failure == null) {
            failure = new IllegalStateException("it is closed");
        }
    }
}
