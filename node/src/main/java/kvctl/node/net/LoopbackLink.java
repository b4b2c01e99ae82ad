package kvctl.node.net;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import kvctl.client.Transport;
import kvctl.node.core.PendingRequest;
import kvctl.node.loop.RealClock;
import kvctl.protocol.Frame;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/**
 * The in-process link from a node's embedded client to that same node. Requests go into the inbox without being
 * serialized, and the responses of each main loop iteration are handed back to the event loop in one batch.
 */
final class LoopbackLink implements Transport.Link, PendingRequest.ResponseSink {
    private final EmbeddedTransport transport;
    private final Server server;
    private final Transport.Listener listener;
    private final long maxAnswerBytes;
    private final AtomicLong undeliveredBytes = new AtomicLong();

    /** Accessed only on the event loop. */
    private boolean closed;

    /** The responses of the current iteration. Accessed only by the main loop. */
    private List<Answer> answers = new ArrayList<>();

    private record Answer(long correlationId, Response response, int bytes) {}

    LoopbackLink(
            EmbeddedTransport transport,
            Server server,
            Supplier<Hello> hello,
            Transport.Listener listener,
            long maxAnswerBytes) {
        this.transport = transport;
        this.server = server;
        this.listener = listener;
        this.maxAnswerBytes = maxAnswerBytes;
        transport.execute(() -> {
            if (!closed) {
                listener.opened((HelloReply.Accepted) server.welcome(hello.get()));
            }
        });
    }

    @Override
    public boolean send(Frame.Ask ask) {
        Request request = ask.request();
        long deadlineMs = RealClock.nowMs() + ask.timeLeftMs();
        int bytes = InboundConnection.REQUEST_OVERHEAD_BYTES + request.payloadBytes();
        PendingRequest pending =
                new PendingRequest(this, ask.correlationId(), request, deadlineMs, bytes, System.nanoTime());
        return server.inbox().offer(pending);
    }

    @Override
    public void close() {
        closed = true;
    }

    @Override
    public void answer(PendingRequest pending, Response response) {
        server.metrics().answered(pending.request(), response, pending.sinceNs());
        if (answers.isEmpty()) {
            server.hasAnswers(this::flush);
        }
        int bytes = InboundConnection.REQUEST_OVERHEAD_BYTES + payloadBytes(response);
        answers.add(new Answer(pending.correlationId(), response, bytes));
        undeliveredBytes.addAndGet(bytes);
        server.collected(bytes);
    }

    /** Returns the total size of the keys and values in a response. */
    static int payloadBytes(Response response) {
        if (response instanceof Response.Relaxed relaxed) {
            return payloadBytes(relaxed.answer());
        } else if (response instanceof Response.Page page) {
            return page.rows().stream()
                    .mapToInt(row -> row.key().length + row.value().length)
                    .sum();
        } else if (response instanceof Response.Events found) {
            return found.events().stream()
                    .mapToInt(event -> event.key().length + event.value().length)
                    .sum();
        }
        return response instanceof Response.Value value ? value.value().length : 0;
    }

    @Override
    public boolean isFull() {
        return undeliveredBytes.get() > maxAnswerBytes || server.answersFull();
    }

    private void flush() {
        List<Answer> collected = answers;
        answers = new ArrayList<>(collected.size());
        long bytes = collected.stream().mapToLong(Answer::bytes).sum();
        server.queuedAnswers().addAndGet(bytes);
        transport.execute(() -> {
            for (Answer answer : collected) {
                server.queuedAnswers().addAndGet(-answer.bytes()); // The listener accounts for whatever it retains.
                undeliveredBytes.addAndGet(-answer.bytes());
                if (!closed) {
                    listener.answered(answer.correlationId(), answer.response());
                }
            }
        });
    }
}
