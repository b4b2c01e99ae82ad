package kvctl.node.external;

import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import kvctl.node.external.MessageLogEntry.Outcome;

/**
 * A message from one external program to another, which the owner of an {@linkplain ExternalProgramHost#embedded
 * embedded host} delivers, holds or drops. The methods may be called from any thread and take effect in call order.
 */
public final class InterceptedMessage {
    private final String from;
    private final MaelstromMessage message;
    private final Executor hostThread;
    private final Supplier<Outcome> delivery;
    private final Consumer<Outcome> outcomeLog;

    InterceptedMessage(
            String from,
            MaelstromMessage message,
            Executor hostThread,
            Supplier<Outcome> delivery,
            Consumer<Outcome> outcomeLog) {
        this.from = from;
        this.message = message;
        this.hostThread = hostThread;
        this.delivery = delivery;
        this.outcomeLog = outcomeLog;
    }

    public String from() {
        return from;
    }

    public String to() {
        return message.dest();
    }

    public String type() {
        return message.type();
    }

    /** Returns whether the body has a number in {@code in_reply_to}. Replies between nodes need not have one. */
    public boolean hasReplyId() {
        return message.bodyAsJson().path("in_reply_to").asLong() > 0;
    }

    public void deliver() {
        hostThread.execute(() -> outcomeLog.accept(delivery.get()));
    }

    /** Logs that the message is held. It can be delivered or dropped later. */
    public void hold() {
        hostThread.execute(() -> outcomeLog.accept(Outcome.HELD));
    }

    public void drop() {
        hostThread.execute(() -> outcomeLog.accept(Outcome.DROPPED));
    }
}
