package kvctl.cli.ui.browser;

import static kvctl.cli.ui.browser.CommandArguments.usageError;
import static kvctl.cli.ui.browser.SimulatedRaftGroup.GROUP_ID;

import java.util.Arrays;
import java.util.List;
import kvctl.protocol.Fault;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;
import kvctl.sim.SimNode;
import kvctl.text.Bytes;

/**
 * Runs the commands for the keys, the leader and the messages of a {@link SimulatedRaftGroup}. Timeouts are in UI time.
 */
final class RaftGroupCommandRunner extends SimulatedCommandRunner {
    private static final List<String> COMMANDS = List.of(
            "put", "append", "delete", "get", "campaign", "transfer", "log", "snapshot", "clog", "drop-message");
    private static final List<String> OPTIONS = List.of("--timeout", "--ack", "--read", "--from", "--request-id");

    private final SimulatedRaftGroup group;
    private final SimulatedGroupClient client;

    RaftGroupCommandRunner(SimulatedRaftGroup group) {
        super(group, COMMANDS);
        this.group = group;
        this.client = group.client;
    }

    /** Returns whether this runner supports the command and all of its options. */
    static boolean isSupported(String line) {
        List<String> args = Arrays.asList(line.split(" "));
        return withFaultCommands(COMMANDS).contains(args.get(0))
                && args.stream().allMatch(arg -> !arg.startsWith("--") || OPTIONS.contains(arg));
    }

    @Override
    PendingCommand startOwnCommand(CommandArguments args, long timeoutMs, boolean isOtherClient) {
        return switch (args.command()) {
            case "put" -> startWrite(Op.PUT, args, timeoutMs);
            case "append" -> startWrite(Op.APPEND, args, timeoutMs);
            case "delete" -> startWrite(Op.DELETE, args, timeoutMs);
            case "get" -> startRead(args, timeoutMs);
            case "transfer" ->
                transferLeadership(
                        parseNodeId(args.operands(2, 2, "a group and a node").get(1)), timeoutMs);
            case "campaign" -> startElections(args.operands(2, Integer.MAX_VALUE, "a group and a node"));
            case "snapshot" -> {
                args.operand("a group");
                group.compactLogs();
                yield () -> SUCCESS;
            }
            case "clog" -> {
                injectLinkFault(args, Fault.Clog::new);
                yield () -> SUCCESS;
            }
            case "drop-message" -> dropMessage(args.operand("the number of a message"));
            default -> {
                // The log command does nothing, because the visualization already shows the logs.
                args.operands(0, Integer.MAX_VALUE, "");
                yield () -> SUCCESS;
            }
        };
    }

    private PendingCommand startWrite(Op op, CommandArguments args, long timeoutMs) {
        boolean leaderAckOnly = args.takeChoice("--ack", "leader", "quorum");
        String requestId = args.takeOption("--request-id");
        List<String> operands =
                op.hasValue() ? args.operands(2, 2, "a key and a value") : List.of(args.operand("a key"), "");
        String problem = Limits.validateWrite(Bytes.fromText(operands.get(0)), Bytes.fromText(operands.get(1)));
        if (problem != null) {
            throw usageError(problem);
        }
        return client.startWrite(op, operands.get(0), operands.get(1), leaderAckOnly, requestId, timeoutMs);
    }

    private PendingCommand startRead(CommandArguments args, long timeoutMs) {
        boolean isStale = args.takeChoice("--read", "stale", "linearizable");
        String from = args.takeOption("--from");
        String key = args.operand("a key");
        if (isStale) {
            SimNode node = group.process(from == null ? 1 : parseNodeId(from));
            return () -> client.readLocalValue(node, key);
        }
        return client.startLinearizableRead(key, from == null ? 0 : parseNodeId(from), timeoutMs);
    }

    private PendingCommand transferLeadership(int nodeId, long timeoutMs) {
        int leaderId = group.cluster().leader();
        if (leaderId != 0) {
            group.eventLog(leaderId).onTransferStarted(GROUP_ID, "a command requested it");
            group.cluster().transferLeadership(leaderId, nodeId);
        }
        return completeWhen(
                () -> group.cluster().leader() == nodeId, timeoutMs, "n" + nodeId + " is not the leader yet.");
    }

    private PendingCommand startElections(List<String> groupAndNodes) {
        for (int id : parseNodeIds(groupAndNodes.subList(1, groupAndNodes.size()))) {
            SimNode node = group.process(id);
            node.submitClientRequest(raft -> raft.forceElection(GROUP_ID, node.nowMs()));
        }
        return () -> SUCCESS;
    }

    private PendingCommand dropMessage(String id) {
        if (!group.messages().drop(id, group.nowMs())) {
            throw usageError("That message is not in flight.");
        }
        return () -> SUCCESS;
    }

    @Override
    int parseNodeId(String name) {
        if (!name.startsWith("leader")) {
            return super.parseNodeId(name);
        } else if (group.cluster().leader() == 0) {
            throw usageError("There is no leader at the moment.");
        }
        return group.cluster().leader();
    }
}
