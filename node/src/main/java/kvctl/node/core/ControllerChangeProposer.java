package kvctl.node.core;

import java.util.function.Supplier;
import kvctl.node.controller.Controller;
import kvctl.node.flow.PendingRequest;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.raft.CompletionCallback;
import kvctl.raft.MultiRaft;
import org.jspecify.annotations.Nullable;

/**
 * Proposes clients' changes to the controller. An entry that raises the {@link DataVersion} prevents a rollback, so it
 * is proposed only if it is certain to take effect. A change without an effect is answered by a linearizable read.
 */
final class ControllerChangeProposer {
    private final LocalGroups groups;
    private final MultiRaft raft;
    private final WriteHandler writes;

    ControllerChangeProposer(LocalGroups groups, WriteHandler writes) {
        this.groups = groups;
        this.raft = groups.raft();
        this.writes = writes;
    }

    void propose(PendingRequest pending, Supplier<byte[]> encoder) {
        byte[] command;
        try {
            command = encoder.get();
        } catch (IllegalArgumentException e) {
            pending.respond(new Response.Refused(Response.Code.BAD_REQUEST, e.getMessage(), 0));
            return;
        }
        Controller controller = groups.replicaManager().controllerStateMachine();
        if (Controller.minVersion(command) <= DataVersion.BASELINE
                || (controller.responseIfNoOp(command) == null && isEffectCertain(controller))) {
            writes.propose(pending, ShardMap.CONTROLLER, () -> command);
        } else {
            respondWithoutEntry(pending, controller, command);
        }
    }

    private boolean isEffectCertain(Controller controller) {
        int unapplied = (int) (raft.replicaStatus(ShardMap.CONTROLLER).lastLogIndex() - controller.lastApplied());
        return unapplied <= 0 || controller.isPredictionValidAfter(raft.logTail(ShardMap.CONTROLLER, unapplied));
    }

    /** Responds once the state is known to be current. If the command would change that state, the client retries. */
    private void respondWithoutEntry(PendingRequest pending, Controller controller, byte[] command) {
        raft.readLinearizableOnLeader(ShardMap.CONTROLLER, new CompletionCallback() {
            @Override
            public void onSuccess(long index, @Nullable Object reply) {
                Response response = controller.responseIfNoOp(command);
                pending.respond(response == null ? groups.tooBusyRejection(ShardMap.CONTROLLER) : response);
            }

            @Override
            public void onFailure(Failure reason) {
                pending.respond(
                        reason == Failure.TOO_BUSY
                                ? groups.tooBusyRejection(ShardMap.CONTROLLER)
                                : groups.leaders().notLeaderRejection(ShardMap.CONTROLLER));
            }
        });
    }
}
