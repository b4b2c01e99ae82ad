package kvctl.node.kv;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import kvctl.node.kv.LoggedCommands.Command;
import kvctl.node.kv.LoggedCommands.Position;
import kvctl.node.kv.command.DeduplicatedCommand;
import kvctl.node.kv.command.RestoreCommand;
import kvctl.node.kv.command.RestoreSessionsCommand;
import kvctl.node.kv.command.TxnCommand;
import kvctl.node.kv.command.WriteCommand;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/**
 * Infers the latest write to each key of a shard from log entries that no state machine could apply, because an earlier
 * entry or a row is lost. Only unconditional puts and deletes count, because the outcome of any other write depends on the
 * lost state. A write counts only if it is the first with its request id, according to the logs and to the sessions of the
 * shard's copies. A later one is a retry or was refused.
 */
public final class LoggedWrites {
    private final int shardId;
    private final List<Command> commands = new ArrayList<>();
    private final Set<Position> appliedByCopy = new HashSet<>();
    private final WriteFingerprints fingerprints = new WriteFingerprints();

    /**
     * A write, and the position of its entry.
     *
     * @param value the new value, or null for a delete
     * @param isIfAbsent whether the write leaves an existing key unchanged, as a restore does
     */
    public record Write(Position position, byte @Nullable [] value, long ttlMs, boolean isIfAbsent) {}

    /** Collects a shard's commands from the logs of groups, in the order in which the groups have served it. */
    public LoggedWrites(int shardId, List<LoggedCommands> logs) {
        this.shardId = shardId;
        logs.forEach(log -> commands.addAll(log.find(shardId)));
    }

    /**
     * Leaves out the writes that had no effect according to the sessions of a copy. If the position of the copy is
     * unknown, that includes the writes that it already has.
     *
     * @param isApplied whether the copy is known to reflect an entry
     */
    public void checkAgainst(SalvagedSessions sessions, Predicate<Position> isApplied) {
        commands.removeIf(each -> each.command() instanceof DeduplicatedCommand write
                && (isApplied.test(each.position())
                        ? sessions.provesNoEffect(write.tag(), each.position().index())
                        : sessions.isUsed(write.tag())));
        commands.stream().map(Command::position).filter(isApplied).forEach(appliedByCopy::add);
    }

    /**
     * Returns the latest write to each key. It adds the writes that no copy has to {@code saved}, so that the recovered
     * cluster recognizes their retries.
     *
     * @param version the version in the responses to these retries, because the real one is unknown
     */
    public NavigableMap<byte[], Write> resolve(SalvagedSessions saved, long version) {
        NavigableMap<byte[], Write> writes = new TreeMap<>(Arrays::compareUnsigned);
        SalvagedSessions seen = new SalvagedSessions(shardId);
        for (Command each : commands) {
            if (each.command() instanceof RestoreSessionsCommand restore) {
                seen.add(restore.saved());
            } else if (each.command() instanceof DeduplicatedCommand command && !seen.isUsed(command.tag())) {
                CachedWriteResult result =
                        assumeSuccess(command, version, each.position().index());
                seen.cacheResult(command.tag(), result);
                if (addIfUnconditional(writes, each.position(), command)
                        && !appliedByCopy.contains(each.position())
                        && !saved.isUsed(command.tag())) {
                    saved.cacheResult(command.tag(), result);
                }
            }
        }
        return writes;
    }

    private CachedWriteResult assumeSuccess(DeduplicatedCommand command, long version, long index) {
        int kind = command instanceof TxnCommand ? CachedWriteResult.COMMITTED : CachedWriteResult.WRITTEN;
        int valueBytes = command instanceof WriteCommand single ? single.write().value().length : 0;
        return new CachedWriteResult(kind, version, index, valueBytes, fingerprints.of(command));
    }

    private static boolean addIfUnconditional(
            NavigableMap<byte[], Write> writes, Position position, DeduplicatedCommand command) {
        if (command instanceof WriteCommand single && isUnconditional(single.write())) {
            Request.Write write = single.write();
            writes.put(write.key(), new Write(position, write.op() == Op.PUT ? write.value() : null, 0, false));
        } else if (command instanceof TxnCommand txn && isUnconditional(txn.txn())) {
            for (Txn.Write write : txn.txn().writes()) {
                byte[] value = write.action() == Txn.Action.PUT ? write.value() : null;
                long ttlMs = write.number() == Txn.KEEP_TTL ? 0 : write.number();
                writes.put(write.key(), new Write(position, value, ttlMs, false));
            }
        } else if (command instanceof RestoreCommand restore) {
            for (Response.Row row : restore.rows()) {
                Write earlier = writes.get(row.key());
                if (earlier == null || earlier.value() == null) {
                    writes.put(row.key(), new Write(position, row.value(), row.ttlMs(), earlier == null));
                }
            }
        } else {
            return false;
        }
        return true;
    }

    private static boolean isUnconditional(Request.Write write) {
        return write.op() == Op.PUT || (write.op() == Op.DELETE && write.expectedVersion() == 0);
    }

    private static boolean isUnconditional(Txn txn) {
        return txn.conditions().isEmpty()
                && txn.writes().stream()
                        .allMatch(write -> write.action() == Txn.Action.PUT || write.action() == Txn.Action.DELETE);
    }
}
