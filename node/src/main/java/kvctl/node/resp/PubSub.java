package kvctl.node.resp;

import io.netty.channel.ChannelFuture;
import io.netty.channel.EventLoop;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import kvctl.client.KvClient;
import kvctl.client.Watch;
import kvctl.node.net.ChunkedContent;
import kvctl.node.net.EventBudget;
import kvctl.node.net.Gateway;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Txn;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements Redis publish/subscribe. A message is an entry in the Raft log of its channel's shard. A node with
 * subscribers runs a single watch on all messages and delivers each one to the matching subscribers. A subscriber
 * either receives every message or is disconnected; it never silently misses one. Used only on the event loop.
 */
final class PubSub {
    private static final Logger LOG = LoggerFactory.getLogger(PubSub.class);

    private static final byte[] CRLF = {'\r', '\n'};

    /** The memory charged for each queued message in addition to its channel name and payload. */
    private static final int MESSAGE_BYTES = 512;

    /** Limit on the memory used by the subscriptions of all connections combined (HAZARDS A1). */
    private static final int SUBSCRIPTIONS_MAX_BYTES = 8 << 20;

    /** The memory charged for each subscription in addition to its channel name or pattern. */
    private static final int SUBSCRIPTION_BYTES = 384;

    /** Limit on distinct subscribed patterns, because each one is matched against every message. */
    private static final int PATTERNS_MAX = 256;

    /**
     * How long the message watch stays open after its last subscriber leaves. Without this delay, short-lived clients
     * would pile up the pending requests of closed watches.
     */
    private static final long LINGER_MS = 10_000;

    private final Gateway node;
    private final Map<RespSession, Subscriber> subscribers = new HashMap<>();
    private final Map<Name, Set<Subscriber>> channels = new HashMap<>();
    private final Map<Name, Set<Subscriber>> patterns = new HashMap<>();
    private long subscriptionBytes;
    private EventLoop eventLoop;
    private Watch watch;
    private Future<?> lingering;

    /** The target of a subscription: a channel name or a glob pattern. */
    private record Name(ByteBuffer bytes, boolean isPattern) {
        int size() {
            return SUBSCRIPTION_BYTES + bytes.capacity();
        }
    }

    /** The subscription state of a connection, from its first {@code SUBSCRIBE} until it is closed. */
    private static final class Subscriber {
        final RespSession caller;
        final Set<Name> names = new LinkedHashSet<>();
        final EventBudget.Account account;

        Subscriber(RespSession caller, EventBudget.Account account) {
            this.caller = caller;
            this.account = account;
        }
    }

    PubSub(Gateway node) {
        this.node = node;
    }

    /**
     * Returns the reply that replaces a command's normal reply while the connection has subscriptions, or null if the
     * command runs normally. RESP2 cannot distinguish messages from replies, so it allows a subscriber only a few
     * commands.
     */
    Reply instead(RespSession caller, RedisCommand verb, byte[][] words) {
        if (caller.three || namesOf(caller).isEmpty()) {
            return null;
        }
        return switch (verb) {
            case SUBSCRIBE, PSUBSCRIBE, UNSUBSCRIBE, PUNSUBSCRIBE, QUIT -> null;
            case PING ->
                words.length > 2
                        ? null
                        : new Reply.All(
                                List.of(Reply.text("pong"), words.length == 2 ? Reply.bulk(words[1]) : Reply.text("")));
            default ->
                Reply.error("ERR Can't execute '" + verb.lower() + "': a subscriber may send only (P)SUBSCRIBE,"
                        + " (P)UNSUBSCRIBE, PING, QUIT and RESET. Use a second connection, or HELLO 3.");
        };
    }

    /**
     * Executes a pub/sub command. No other command of the connection is in flight, so the subscribe confirmation is
     * written before the first message, and the unsubscribe confirmation after the last.
     */
    CompletableFuture<Reply> run(RespSession caller, RedisCommand verb, byte[][] words, long sinceMs) {
        if (verb == RedisCommand.PUBLISH) {
            Reply receivers = Reply.number(receivers(words[1]));
            Txn publish = Txn.of(Txn.Write.publish(words[1], words[2]));
            return caller.unknownWrites
                    .track(words[1], node.client(caller.channel, sinceMs).txnAsync(publish, null))
                    .thenApply(committed -> receivers);
        }
        boolean isPattern = verb == RedisCommand.PSUBSCRIBE || verb == RedisCommand.PUNSUBSCRIBE;
        List<Name> names = Arrays.stream(words)
                .skip(1)
                .map(word -> new Name(ByteBuffer.wrap(word), isPattern))
                .toList();
        if (verb == RedisCommand.UNSUBSCRIBE || verb == RedisCommand.PUNSUBSCRIBE) {
            return CompletableFuture.completedFuture(unsubscribe(caller, verb, names, isPattern));
        }
        Reply refusal = refusal(caller, names);
        if (refusal != null) {
            return CompletableFuture.completedFuture(refusal);
        }
        eventLoop = caller.channel.eventLoop();
        return watching().begun().thenApply(begun -> subscribe(caller, verb, names));
    }

    /** Returns the number of subscriptions on this node that match the given channel. */
    int receivers(byte[] channel) {
        return matches(channel).stream()
                .mapToInt(name -> all(name).get(name).size())
                .sum();
    }

    private List<Name> matches(byte[] channel) {
        List<Name> found = new ArrayList<>();
        Name itself = new Name(ByteBuffer.wrap(channel), false);
        if (channels.containsKey(itself)) {
            found.add(itself);
        }
        for (Name pattern : patterns.keySet()) {
            if (new Glob(pattern.bytes().array()).matches(channel)) {
                found.add(pattern);
            }
        }
        return found;
    }

    private Map<Name, Set<Subscriber>> all(Name like) {
        return like.isPattern() ? patterns : channels;
    }

    private Set<Name> namesOf(RespSession caller) {
        Subscriber subscriber = subscribers.get(caller);
        return subscriber == null ? Set.of() : subscriber.names;
    }

    /** Returns an error if the new subscriptions would exceed a limit, or null if all of them fit. */
    private Reply refusal(RespSession caller, List<Name> names) {
        long bytes = subscriptionBytes;
        int patternCount = patterns.size();
        for (Name name : new LinkedHashSet<>(names)) {
            int most = name.isPattern() ? Glob.MAX_BYTES : Limits.MAX_KEY_BYTES;
            if (name.bytes().capacity() > most) {
                return Reply.error(
                        "ERR a " + (name.isPattern() ? "pattern" : "channel") + " has at most " + most + " bytes");
            }
            bytes += namesOf(caller).contains(name) ? 0 : name.size();
            patternCount += name.isPattern() && !patterns.containsKey(name) ? 1 : 0;
        }
        if (patternCount > PATTERNS_MAX) {
            return Reply.error("ERR a node takes " + PATTERNS_MAX + " different patterns: use fewer, or another node");
        }
        return bytes > SUBSCRIPTIONS_MAX_BYTES
                ? Reply.error("ERR this node has no room for more subscriptions: use a pattern, or another node")
                : null;
    }

    private Reply subscribe(RespSession caller, RedisCommand verb, List<Name> names) {
        // Check again, because other clients may have subscribed while the watch was starting.
        Reply refusal = refusal(caller, names);
        if (refusal != null || !caller.channel.isOpen()) {
            return refusal == null ? Reply.NIL : refusal;
        }
        if (!subscribers.containsKey(caller)) {
            subscribers.put(caller, new Subscriber(caller, node.eventBudget().open(caller.channel)));
            caller.channel.closeFuture().addListener(closed -> disconnect(caller));
        }
        Subscriber subscriber = subscribers.get(caller);
        List<Reply> confirmations = new ArrayList<>();
        for (Name name : names) {
            if (subscriber.names.add(name)) {
                all(name).computeIfAbsent(name, same -> new LinkedHashSet<>()).add(subscriber);
                subscriptionBytes += name.size();
            }
            confirmations.add(confirmation(verb, name.bytes().array(), subscriber.names.size()));
        }
        return out -> confirmations.forEach(each -> each.to(out));
    }

    /**
     * Removes subscriptions and returns one confirmation for each.
     *
     * @param requested the channels or patterns to unsubscribe from; if empty, all channels or all patterns
     */
    private Reply unsubscribe(RespSession caller, RedisCommand verb, List<Name> named, boolean isPattern) {
        Set<Name> own = namesOf(caller);
        List<Name> names = named.isEmpty()
                ? own.stream().filter(name -> name.isPattern() == isPattern).toList()
                : named;
        if (names.isEmpty()) {
            return confirmation(verb, null, own.size());
        }
        List<Reply> confirmations = new ArrayList<>();
        for (Name name : names) {
            if (own.contains(name)) {
                leave(subscribers.get(caller), name);
            }
            confirmations.add(confirmation(verb, name.bytes().array(), own.size()));
        }
        return out -> confirmations.forEach(each -> each.to(out));
    }

    private static Reply confirmation(RedisCommand verb, byte[] name, int subscriptions) {
        return out -> {
            out.push(3);
            out.text(verb.lower());
            Reply.bulk(name).to(out);
            out.number(subscriptions);
        };
    }

    private void leave(Subscriber subscriber, Name name) {
        subscriber.names.remove(name);
        subscriptionBytes -= name.size();
        Set<Subscriber> others = all(name).get(name);
        others.remove(subscriber);
        if (others.isEmpty()) {
            all(name).remove(name);
        }
        if (subscriptionBytes == 0) {
            linger();
        }
    }

    /** Removes all subscriptions of a connection. */
    void leaveAll(RespSession caller) {
        List.copyOf(namesOf(caller)).forEach(name -> leave(subscribers.get(caller), name));
    }

    private void disconnect(RespSession caller) {
        leaveAll(caller);
        Subscriber subscriber = subscribers.remove(caller);
        if (subscriber != null) {
            caller.channel.close();
        }
    }

    private Watch watching() {
        linger(); // The client may disconnect before the watch has started, which would leave the watch unused.
        Watch current = watch;
        if (current == null) {
            current = node.watcher().watch(KeyEvent.Scope.MESSAGES, new byte[0], null);
            watch = current;
            follow(current);
        }
        return current;
    }

    /** Restarts the timer that closes the message watch if it has no subscribers after {@link #WATCH_LINGER_MS}. */
    private void linger() {
        if (lingering != null) {
            lingering.cancel(false);
        }
        lingering = eventLoop.schedule(this::endUnusedWatch, LINGER_MS, TimeUnit.MILLISECONDS);
    }

    private void endUnusedWatch() {
        Watch unused = watch;
        if (unused == null || subscriptionBytes > 0) {
            return;
        }
        if (unused.begun().isDone()) {
            watch = null;
            unused.close();
        } else {
            linger();
        }
    }

    /**
     * Delivers the watch's events one batch at a time, and yields the event loop to other connections between batches.
     */
    private void follow(Watch followed) {
        followed.nextAsync()
                .thenAccept(events -> {
                    events.forEach(this::deliver);
                    eventLoop.execute(() -> follow(followed));
                })
                .exceptionally(failure -> {
                    failed(followed, failure);
                    return null;
                });
    }

    private void failed(Watch ended, Throwable failure) {
        if (ended != watch) {
            return;
        }
        watch = null;
        ended.close();
        List<Subscriber> deaf = subscribers.values().stream()
                .filter(subscriber -> !subscriber.names.isEmpty())
                .toList();
        if (!deaf.isEmpty()) {
            LOG.warn(
                    "disconnected {} subscribers, which would miss messages: {}",
                    deaf.size(),
                    KvClient.failure(failure).getMessage());
        }
        deaf.forEach(subscriber -> disconnect(subscriber.caller));
    }

    private void deliver(KeyEvent event) {
        for (Name name : matches(event.key())) {
            Reply head = out -> {
                out.push(name.isPattern() ? 4 : 3);
                out.text(name.isPattern() ? "pmessage" : "message");
                if (name.isPattern()) {
                    out.bulk(name.bytes().array());
                }
                out.bulk(event.key());
            };
            List.copyOf(all(name).getOrDefault(name, Set.of())).forEach(each -> send(each, head, event));
        }
    }

    /** Copies a small message for the subscriber. A large one is shared by all subscribers and written in chunks. */
    private void send(Subscriber subscriber, Reply head, KeyEvent event) {
        boolean isLarge = event.value().length > ChunkedContent.CHUNK_BYTES;
        int bytes = MESSAGE_BYTES + event.key().length + (isLarge ? 0 : event.value().length);
        byte[] value = isLarge ? subscriber.account.reserveShared(event, bytes).value() : event.value();
        if (!isLarge) {
            subscriber.account.reserve(bytes);
        }
        if (!subscriber.caller.channel.isOpen()) {
            return;
        }
        Reply message = out -> {
            head.to(out);
            if (isLarge) {
                out.bulkHeader(value.length);
            } else {
                out.bulk(value);
            }
        };
        Pipeline pipeline = subscriber.caller.channel.pipeline().get(Pipeline.class);
        ChannelFuture written =
                isLarge ? pipeline.push(message, new ChunkedContent().add(value).add(CRLF)) : pipeline.push(message);
        written.addListener(done -> subscriber.account.releaseOldest());
    }
}
