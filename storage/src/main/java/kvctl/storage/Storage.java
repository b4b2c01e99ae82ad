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
 * Everything a node must not forget: logs, promises and the tables of its state machines, for all its groups. On disk or
 * in memory, with the same code above the engine.
 *
 * <p>One thread uses it. What {@link #save} took is durable when it returns; what {@link #apply} did comes back from the log
 * if a crash loses it. The first failure is final: from then on every call throws {@link StorageException} and nothing is tried
 * again (HAZARDS D8). A pending interrupt of the calling thread is kept, and neither stops nor spoils a save (D3).
 */
public final class Storage implements Store {
    static final String META = "meta";
    static final byte[] IDENTITY_KEY = {0};
    static final byte GROUP = 1;
    static final byte APPLIED = 2;

    /** Table of a group; no state machine has one of that name. */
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

    /** Null if they do not last. */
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
     * What a storage runs on.
     *
     * @param segments null: logs do not last
     * @param worker the second thread; null: what it would do is done at once
     */
    record Disk(Engine engine, Segments segments, MetadataStore witness, Executor worker) {}

    /**
     * Opens the directory, or makes it.
     *
     * @throws StorageException if it is locked, belongs to somebody else, is damaged, or was written by a newer version;
     *     the message is one line for the user
     */
    public static Storage open(Path dir, Identity identity, StorageConfig config) {
        return open(dir, identity, config, DiskFaults.NONE);
    }

    /** As above, on a disk that may be broken on purpose. */
    public static Storage open(Path dir, Identity identity, StorageConfig config, DiskFaults faults) {
        return open(dir, identity, config, new XodusFiles(dir.resolve("env"), faults));
    }

    static Storage open(Path dir, Identity identity, StorageConfig config, XodusFiles files) {
        files.node(identity.nodeName());
        return start(dir, identity, config, DataDirectory.open(dir, config, files));
    }

    /**
     * As above, but logs and tables are in memory: after each start every replica that ever promised something is forgetful.
     *
     * @param maxBytes for logs and tables; {@link #freeBytes} says what is left of it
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
     * Opens a storage on a disk in memory; see {@link MemoryDisk} for its faults.
     *
     * @param incarnation for a new disk; otherwise the stored one stays
     */
    public static Storage inMemory(MemoryDisk disk, Identity identity, long incarnation, StorageConfig config) {
        Engine engine = disk.engine();
        Disk all = new Disk(engine, disk.segments(config.segmentBytes()), disk.witness(), disk.worker());
        Storage storage = new Storage("memory", config, all, engine);
        storage.start(HardStateFile.read(disk.witness()), identity, incarnation);
        return storage;
    }

    // ---- start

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
        fence.upgrade(); // last: until then all that is done to older directories is done again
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

    /** @param file that can't be read and without which the node may break its word */
    public StorageException forgot(String file) {
        return StorageException.forgot(fence.identity().nodeName(), Path.of(where, file));
    }

    // ---- reading at start

    @Override
    public Restored restore(int groupId) {
        check();
        HardStateFile.Promise promise = fence.promise(groupId);
        HardState hardState = promise == null ? HardState.INITIAL : promise.hardState();
        Group group = groups.get(groupId);
        long replica = fence.replica(groupId);
        if (group == null || logs == null) {
            return new Restored(hardState, LogStart.BEGINNING, List.of(), isForgetful(groupId), replica, 0);
        }
        return new Restored(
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

    /** Received snapshots become the state, durably, before the log says that it begins behind them. */
    private void install(List<Save> saves) {
        if (saves.stream().anyMatch(save -> save.install() != null)) {
            inTransaction = true;
            inSave = true;
            saves.stream()
                    .filter(save -> save.install() != null)
                    .forEach(save -> save.install().install());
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
    public void apply(Runnable effects) {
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

    /** Makes durable what was applied; waits for it. */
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

    // ---- members

    /**
     * Makes a replica of a group that others began, before it is started for the first time; durable on return. It
     * waits there until the group's members name it.
     *
     * @param replica a number that no replica of the group ever had on this node, drawn at random: not 0 (HAZARDS M6)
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

    /** Beside the state machine's own tables, so that they are in its snapshots. */
    @Override
    public void members(int groupId, Members members) {
        group(groupId).tables.table(MEMBERS).put(IDENTITY_KEY, records.bytes(members.toBytes()));
    }

    @Override
    public Members members(int groupId) {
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

    /** The tables of a group; a new group's begin empty. */
    public Tables tables(int groupId) {
        check();
        return group(groupId).tables;
    }

    StateStore state() {
        return state;
    }

    /** Called before each write to a group's tables. */
    void writing(Group group) {
        if (!inTransaction) {
            check();
            throw new IllegalStateException("tables are written inside apply only");
        }
        if (group.dirty && !inSave) {
            saveGroupRow(group);
        }
    }

    StateMachine.Source openSnapshot(Group group) {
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

    StateMachine.Sink receiveSnapshot(Group group, long index, long term) {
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

    /** The table's rows will be deleted, some with each apply. */
    void discard(String table) {
        garbage.add(table);
    }

    /**
     * Housekeeping, to be called about every second when nothing else is to be done: deletes rows of dropped tables, has
     * what changed in memory written, lets the engine's cleaner work, and takes back snapshots that nobody has read for too long: as long as one is open, the disk
     * space of everything rewritten since can't be reused (HAZARDS D16). Reading such a one gives null.
     *
     * @param nowMs monotonic time in ms; a snapshot's time begins with the first call after it was opened or read
     */
    public void maintain(long nowMs) {
        check();
        sources.removeIf(source -> source.expire(nowMs, config.snapshotMaxMs()));
        try {
            if (!garbage.isEmpty()) {
                apply(() -> {});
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

    /** Ids of all groups with something stored. */
    public List<Integer> groups() {
        return List.copyOf(groups.keySet());
    }

    @Override
    public void recovered(int groupId) {
        check();
        if (isForgetful(groupId)) {
            fence.promise(groupId, fence.promise(groupId).hardState(), false);
            promisesChanged = true;
        }
    }

    /**
     * Forgets a group: durable on return, its rows are deleted with later applies. A crash in between leaves all of it, or a
     * replica that knows that it has forgotten.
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

    /** The number by which the group's members know the replica here; 0 if it began the group, or is not here. */
    public long replica(int groupId) {
        return fence.replica(groupId);
    }

    /** True if the group may have promised more than is stored here. */
    public boolean isForgetful(int groupId) {
        HardStateFile.Promise promise = fence.promise(groupId);
        return promise != null && promise.forgetful();
    }

    /** Small facts of the node itself. */
    public NodeMetadata facts() {
        return facts;
    }

    /** Chosen at random when the directory was made; another one means another replica (HAZARDS D11). */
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

    /** Bytes that the disk, or the memory in its place, can still take (HAZARDS D12). */
    public long freeBytes() {
        return engine.freeBytes();
    }

    // ---- failure and end

    void check() {
        if (failure != null) {
            throw new StorageException("the storage in " + where + " stopped: " + reason(failure), failure);
        }
    }

    /** Notes the first failure; everything after it fails, too. */
    StorageException fail(Throwable e) {
        if (failure == null) {
            failure = Objects.requireNonNull(e);
            engine.abandon();
        }
        return e instanceof StorageException known
                ? known
                : new StorageException("the storage in " + where + " failed: " + reason(e), e);
    }

    /** What was saved is durable already; the state is made so, too, so that the next start has less to do. */
    @Override
    public void close() {
        sources.forEach(SnapshotSource::close);
        sources.clear();
        if (failure == null && !inTransaction) {
            try {
                flush();
            } catch (StorageException e) {
                // The journal has it.
            }
        }
        try {
            opened.close();
        } catch (Exception e) {
            // What was promised is durable already.
        }
        if (failure == null) {
            failure = new IllegalStateException("it is closed");
        }
    }
}
