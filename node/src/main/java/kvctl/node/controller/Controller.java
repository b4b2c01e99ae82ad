package kvctl.node.controller;

import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.raft.Entry;
import kvctl.raft.Invariant;
import kvctl.raft.StateMachine;
import kvctl.storage.GroupTables;

/**
 * The replicated state machine of the shard controller. It maintains a sequence of numbered configurations, of which
 * only one is in progress at a time.
 *
 * <p>A change creates the next configuration only if the latest one is complete and, when the request names an expected
 * number, has that number (HAZARDS G1, G3). The shards then migrate one by one, and each finished migration is logged
 * as an {@link #encodeShardMoved} entry. The configuration is complete after the last one. Requests are idempotent: a
 * retry of a request that created a configuration gets the original response. Rejections are not recorded, so a retry
 * of a rejected request is evaluated again.
 *
 * <p>Replies are {@link Response.Reconfigured}, {@link Response.Ok} or {@link Response.Refused}, with
 * {@code BAD_REQUEST} for an invalid change and {@code CONFLICT} for one that cannot be made in the current state. A
 * rejection changes nothing. A corrupt row or an undecodable command throws an exception, which stops the node. Callers
 * must not modify the arrays in returned objects. Not thread-safe.
 */
public final class Controller implements StateMachine {
    private final GroupTables tables;
    private final ShardMap first;
    private final Configuration firstConfiguration;
    private final Configurations configurations;
    private final GroupTables.Table stateTable;
    private long lastApplied;
    private long lastAppliedTerm;
    private ControllerState state;

    /** The cached result of {@link #map}, or null if the state has changed since it was built. */
    private ShardMap map;

    /**
     * The generation of the tables from which the in-memory state was loaded. Installing a snapshot starts a new
     * generation.
     */
    private long loadedGeneration = -1;

    /**
     * Creates the controller state machine and loads its state from the tables.
     *
     * @param initialMap the topology's shard map, which has number 1 and must be the same on all replicas. It defines
     *     configuration 1 until an entry is applied, and permanently supplies the cluster id, the initial nodes and the
     *     initial {@link ShardMap#CONTROLLER} group
     * @param initialGroups the groups of configuration 1, ordered by id
     * @throws IllegalArgumentException if {@code initialMap} does not have number 1 or has no controller group
     */
    public Controller(GroupTables tables, ShardMap first, List<Configuration.Group> firstGroups) {
        if (first.number() != 1 || first.group(ShardMap.CONTROLLER) == null) {
            throw new IllegalArgumentException("the first map has number 1 and the controller's group");
        }
        this.tables = tables;
        this.first = first;
        firstConfiguration = new Configuration(1, first.shardGroups().clone(), List.copyOf(firstGroups));
        configurations = new Configurations(tables);
        stateTable = tables.table("state");
        loadIfReplaced();
    }

    /**
     * Encodes a reconfiguration request as a command to propose. Call {@link #plan} first to keep rejected changes out
     * of the log.
     *
     * @throws IllegalArgumentException with a user-facing message if the command exceeds 64 KiB or the request is only
     *     a dry run
     */
    public static byte[] reconfigure(Request.Reconfigure request) {
        if (request.planOnly()) {
            throw new IllegalArgumentException("A plan is read from the state; it is never proposed.");
        }
        return ControllerCommand.encode(command(request));
    }

    /**
     * Encodes the idempotent command that records that a shard has reached its owner in configuration {@code number}.
     */
    public static byte[] moved(int shardId, long number) {
        return ControllerCommand.encode(new ControllerCommand.Moved(shardId, number));
    }

    /**
     * Encodes the idempotent command that records that a group has completed the membership change requested at log
     * index {@code requestIndex}.
     */
    public static byte[] placed(int groupId, long since) {
        return ControllerCommand.encode(new ControllerCommand.Placed(groupId, since));
    }

    /** Encodes the idempotent command that readmits a node that has lost its disk. */
    public static byte[] readmit(int nodeId, long incarnation) {
        return ControllerCommand.encode(new ControllerCommand.Readmit(nodeId, incarnation));
    }

    /** Encodes the command that pauses, resumes or throttles shard migrations. */
    public static byte[] steer(Request.SteerMoves request) {
        return ControllerCommand.encode(new ControllerCommand.Steer(request.paused(), request.bytesPerS()));
    }

    /**
     * Returns whether the change affects nodes or replica placement. Older releases cannot decode the log entry for
     * such a change.
     */
    public static boolean changesMembers(Change change) {
        return ReplicaPlacement.isFor(change);
    }

    private static ControllerCommand.Reconfigure command(Request.Reconfigure request) {
        ControllerCommand.RequestId id = new ControllerCommand.RequestId(request.idMs(), request.idRandom());
        return new ControllerCommand.Reconfigure(id, request.expectedNumber(), request.change());
    }

    /** Reloads the in-memory state if a snapshot has replaced the tables. */
    private void loadIfReplaced() {
        if (loadedGeneration == tables.generation()) {
            return;
        }
        loadedGeneration = tables.generation();
        map = null;
        lastApplied = tables.lastApplied();
        lastAppliedTerm = tables.lastAppliedTerm();
        state = lastApplied == 0
                ? ControllerState.first(firstConfiguration)
                : ControllerState.read(stateTable, configurations);
    }

    @Override
    public long lastApplied() {
        loadIfReplaced();
        return lastApplied;
    }

    @Override
    public long lastAppliedTerm() {
        loadIfReplaced();
        return lastAppliedTerm;
    }

    @Override
    public List<Object> apply(List<Entry> entries) {
        loadIfReplaced();
        if (entries.isEmpty()) {
            return List.of();
        }
        boolean isGenesis = lastApplied == 0;
        if (isGenesis) {
            configurations.put(new Configurations.Made(firstConfiguration, ""));
        }
        long revision = state.revision();
        List<Object> replies = new ArrayList<>(entries.size());
        for (Entry entry : entries) {
            Invariant.check(entry.index() == lastApplied + 1, "entries follow each other", entry.index(), lastApplied);
            boolean isCommand = entry.kind() == Entry.Kind.COMMAND;
            replies.add(isCommand ? apply(entry.index(), ControllerCommand.decode(entry.command())) : null);
            lastApplied = entry.index();
            lastAppliedTerm = entry.term();
        }
        if (isGenesis || state.revision() != revision) {
            state.write(stateTable);
            map = null;
        }
        tables.setLastApplied(lastApplied, lastAppliedTerm);
        return replies;
    }

    private Response apply(long index, ControllerCommand command) {
        if (command instanceof ControllerCommand.Reconfigure reconfigure) {
            Decision decision = decide(reconfigure, index);
            if (decision.answer instanceof Response.Reconfigured made
                    && made.after().number() > state.newest().number()) {
                configurations.put(new Configurations.Made(made.after(), made.why()));
                configurations.putRequest(reconfigure.id(), made.after().number());
                state.begin(made.after(), index);
                state.roster(decision.roster, index);
            }
            return decision.answer;
        }
        if (command instanceof ControllerCommand.Steer steer) {
            state.steer(steer, index);
        } else if (command instanceof ControllerCommand.Moved moved
                && state.isPending(moved.shardId(), moved.number())) {
            state.moved(moved.shardId(), index);
        } else if (command instanceof ControllerCommand.Placed placed) {
            state.roster(state.roster().done(placed.groupId(), placed.since()), index);
        } else if (command instanceof ControllerCommand.Readmit readmit) {
            readmit(readmit, index);
        }
        return new Response.Ok();
    }

    private void readmit(ControllerCommand.Readmit readmit, long index) {
        DesiredMembership roster = state.roster();
        Long known = roster.incarnations().get(readmit.nodeId());
        if (known == null || known != readmit.incarnation()) {
            List<ShardMap.Group> groups = state.map(first).groups();
            state.roster(roster.readmitting(readmit.nodeId(), readmit.incarnation(), groups, index), index);
        }
    }

    /** The response to a reconfiguration request, and the desired membership that results if the request is applied. */
    private record Decision(Response answer, DesiredMembership roster) {}

    /** Evaluates a reconfiguration request against the current state without modifying that state. */
    private Decision decide(ControllerCommand.Reconfigure request, long index) {
        long made = configurations.madeBy(request.id());
        if (made != 0) {
            Configurations.Made earlier = configurations.get(made);
            Configuration before = configurations.get(made - 1).configuration();
            return answered(new Response.Reconfigured(before, earlier.configuration(), earlier.why()));
        }
        Configuration newest = state.newest();
        long number = newest.number();
        if (request.expectedNumber() != 0 && request.expectedNumber() != number) {
            return conflict("The newest configuration is " + number + ", not " + request.expectedNumber()
                    + "; look at it with kvctl query, then try again.");
        }
        Decision decision;
        try {
            decision = ReplicaPlacement.isFor(request.change())
                    ? placing(request.change(), index)
                    : moving(request.change());
        } catch (InvalidChangeException e) {
            return answered(refused(e.getMessage()));
        }
        int left = state.movesLeft();
        if (left > 0) {
            return conflict("Configuration " + number + " still has " + left + " of "
                    + PlanExplanation.count(state.moves(), "move") + " to finish. Wait for "
                    + (left == 1 ? "it" : "them") + " with kvctl wait migrated, then try again.");
        }
        return decision;
    }

    private Decision moving(Change change) throws InvalidChangeException {
        Configuration newest = state.newest();
        ShardMap now = state.map(first);
        Configuration after = new Sharding(newest, state.nextGroupId(), now).next(change);
        return answered(new Response.Reconfigured(newest, after, PlanExplanation.line(newest, after, change)));
    }

    /**
     * Evaluates a change to nodes or replica placement. Such a change does not affect shard ownership, but it still
     * gets a new configuration number.
     */
    private Decision placing(Change change, long index) throws InvalidChangeException {
        Configuration newest = state.newest();
        ReplicaPlacement placing = new ReplicaPlacement(state.map(first), first.nodes(), state.roster());
        DesiredMembership next = placing.next(change, index);
        Configuration after = next.equals(state.roster())
                ? newest
                : new Configuration(newest.number() + 1, newest.shardGroups(), placed(newest.groups(), next));
        return new Decision(new Response.Reconfigured(newest, after, placing.line(next)), next);
    }

    private static List<Configuration.Group> placed(List<Configuration.Group> groups, DesiredMembership roster) {
        List<Configuration.Group> placed = new ArrayList<>();
        for (Configuration.Group group : groups) {
            Replicas replicas = roster.replicas().get(group.groupId());
            List<Integer> nodeIds = replicas == null ? group.nodeIds() : replicas.nodeIds();
            placed.add(new Configuration.Group(group.groupId(), group.name(), nodeIds, group.weight()));
        }
        return placed;
    }

    private Decision answered(Response answer) {
        return new Decision(answer, state.roster());
    }

    private Decision conflict(String message) {
        return answered(new Response.Refused(Response.Code.CONFLICT, message, 0));
    }

    private static Response refused(String message) {
        return new Response.Refused(Response.Code.BAD_REQUEST, message, 0);
    }

    /**
     * Performs a dry run: returns the response that the request would get if it were the next log entry. The request's
     * {@code planOnly} flag is ignored.
     */
    public Response plan(Request.Reconfigure request) {
        loadIfReplaced();
        return decide(command(request), lastApplied + 1).answer;
    }

    /**
     * Reads a configuration from the local state. The caller must ensure that this state is fresh enough to show to a
     * client.
     *
     * @param number the configuration number, or 0 for the latest one
     * @return {@link Response.ConfigurationReply}, or {@link Response.Refused} if there is no such configuration
     */
    public Response configuration(long number) {
        loadIfReplaced();
        long newest = state.newest().number();
        if (number == 0 || number == newest) {
            return new Response.ConfigurationReply(
                    state.newest(), state.movesLeft() + state.roster().changing());
        }
        if (number < 0 || number > newest) {
            return refused("There is no configuration " + number + "; the newest is " + newest + ".");
        }
        return new Response.ConfigurationReply(configurations.get(number).configuration(), 0);
    }

    /** Returns the latest configuration, whether or not its migrations have finished. */
    public Configuration newest() {
        loadIfReplaced();
        return state.newest();
    }

    /**
     * Returns the shard map, which has the current owner and the migration target of each shard, but no leader hints.
     * The same instance is returned until the state changes. A leaving group stays in the map until the configuration
     * that removes it is complete (HAZARDS G11).
     */
    public ShardMap map() {
        loadIfReplaced();
        if (map == null) {
            map = state.map(first);
        }
        return map;
    }

    /** Returns the desired membership that accompanies the shard map. */
    public DesiredMembership roster() {
        loadIfReplaced();
        return state.roster();
    }

    /** Returns whether {@code number} is the latest configuration and the shard has not finished migrating in it. */
    public boolean isPending(int shardId, long number) {
        loadIfReplaced();
        return state.isPending(shardId, number);
    }

    @Override
    public SnapshotSource openSnapshot() {
        return tables.openSnapshot();
    }

    @Override
    public SnapshotSink receiveSnapshot(long lastIncludedIndex, long lastIncludedTerm) {
        return tables.receiveSnapshot(lastIncludedIndex, lastIncludedTerm);
    }
}
