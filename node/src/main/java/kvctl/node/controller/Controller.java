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
import kvctl.storage.Tables;

/**
 * The state machine of the controller's group: numbered configurations, one being carried out at a time.
 *
 * <p>A change makes the next configuration if the newest one is complete and, should the request name it, the expected
 * one (HAZARDS G1, G3). Its shards then move one by one, and each arrival is an entry, {@link #moved}; after the last
 * one the configuration is complete. A repeat of a request that made a configuration gets the first answer; a refused
 * one is forgotten, so its repeat is judged anew.
 *
 * <p>Replies are {@link Response.Reconfigured}, {@link Response.Ok} or {@link Response.Refused}: BAD_REQUEST for a change
 * that makes no sense, CONFLICT for one that comes at the wrong moment; a refusal changes nothing. A damaged row or an
 * unreadable command throws, which stops the node. Arrays in what is handed out must not be changed. Not thread-safe.
 */
public final class Controller implements StateMachine {
    private final Tables tables;
    private final ShardMap first;
    private final Configuration firstConfiguration;
    private final Configurations configurations;
    private final Tables.Table stateTable;
    private long lastApplied;
    private long lastAppliedTerm;
    private ControllerState state;

    /** What {@link #map} gives; null if the state has changed since. */
    private ShardMap map;

    /** The tables that are in memory; an installed snapshot makes others. */
    private long loadedGeneration = -1;

    /**
     * @param first map of the topology with number 1: configuration 1 as long as nothing is applied, and for ever the
     *     cluster's id, and the nodes and the group {@link ShardMap#CONTROLLER} as they began. The same on all replicas
     * @param firstGroups the groups of configuration 1, in the order of their ids
     * @throws IllegalArgumentException if {@code first} is not such a map
     */
    public Controller(Tables tables, ShardMap first, List<Configuration.Group> firstGroups) {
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
     * The bytes to propose for a change; ask {@link #plan} first, so that what is refused is not in the log.
     *
     * @throws IllegalArgumentException with a line for the user if it is over 64 KiB, or only to be planned
     */
    public static byte[] reconfigure(Request.Reconfigure request) {
        if (request.planOnly()) {
            throw new IllegalArgumentException("A plan is read from the state; it is never proposed.");
        }
        return ControllerCommand.encode(command(request));
    }

    /** The bytes to propose when a shard has arrived where configuration {@code number} wants it; repeats do no harm. */
    public static byte[] moved(int shardId, long number) {
        return ControllerCommand.encode(new ControllerCommand.Moved(shardId, number));
    }

    /** The bytes to propose when a group has the replicas that entry {@code since} wanted; repeats do no harm. */
    public static byte[] placed(int groupId, long since) {
        return ControllerCommand.encode(new ControllerCommand.Placed(groupId, since));
    }

    /** The bytes to propose to let a node in again that lost its disk; repeats do no harm. */
    public static byte[] readmit(int nodeId, long incarnation) {
        return ControllerCommand.encode(new ControllerCommand.Readmit(nodeId, incarnation));
    }

    /** The bytes to propose to pause, resume or throttle moves. */
    public static byte[] steer(Request.SteerMoves request) {
        return ControllerCommand.encode(new ControllerCommand.Steer(request.paused(), request.bytesPerS()));
    }

    /** True if nodes of older versions can't read the entry that asks for it. */
    public static boolean changesMembers(Change change) {
        return ReplicaPlacement.isFor(change);
    }

    private static ControllerCommand.Reconfigure command(Request.Reconfigure request) {
        ControllerCommand.RequestId id = new ControllerCommand.RequestId(request.idMs(), request.idRandom());
        return new ControllerCommand.Reconfigure(id, request.expectedNumber(), request.change());
    }

    /** Takes everything that is in memory from the tables, if they were replaced. */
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
        tables.applied(lastApplied, lastAppliedTerm);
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

    /** The answer to a request, and the roster if it is carried out. */
    private record Decision(Response answer, DesiredMembership roster) {}

    /** What becomes of the request in the state as it is now; nothing is changed. */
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

    /** Nodes and replicas are no part of who owns which shard, but each change of them has a number, too. */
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

    /** What the request would be answered if it were the next entry; {@code planOnly} is not looked at. */
    public Response plan(Request.Reconfigure request) {
        loadIfReplaced();
        return decide(command(request), lastApplied + 1).answer;
    }

    /**
     * Reads a configuration of the state as it is now; whether a client may be told is the caller's to know.
     *
     * @param number 0: the newest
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

    /** The newest configuration, complete or not. */
    public Configuration newest() {
        loadIfReplaced();
        return state.newest();
    }

    /**
     * Who owns which shard now, and who is to own it. The same object until the state changes. Groups that leave are in
     * it until the configuration without them is complete (HAZARDS G11). Leaders are not known here.
     */
    public ShardMap map() {
        loadIfReplaced();
        if (map == null) {
            map = state.map(first);
        }
        return map;
    }

    /** Where replicas are to be, beside the map. */
    public DesiredMembership roster() {
        loadIfReplaced();
        return state.roster();
    }

    /** The shard is still on its way into configuration {@code number}, which is the newest. */
    public boolean isPending(int shardId, long number) {
        loadIfReplaced();
        return state.isPending(shardId, number);
    }

    @Override
    public Source openSnapshot() {
        return tables.openSnapshot();
    }

    @Override
    public Sink receiveSnapshot(long lastIncludedIndex, long lastIncludedTerm) {
        return tables.receiveSnapshot(lastIncludedIndex, lastIncludedTerm);
    }
}
