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
 * Publish and subscribe. A message is an entry in the log of its channel's shard. A node with subscribers has one watch of all
 * messages, and hands each to those that want it. A subscriber gets every message or is disconnected: it is never left deaf.
 * Event loop only.
 */
final class PubSub {
    private static final Logger LOG = LoggerFactory.getLogger(PubSub.class);

    private static final byte[] CRLF = {'\r', '\n'};

    /** The size of a message that waits, beside its own bytes. */
    private static final int MESSAGE_BYTES = 512;

    /** The subscriptions of all connections together (HAZARDS A1). */
    private static final int SUBSCRIPTIONS_MAX_BYTES = 8 << 20;

    /** The size of a subscription beside its name. */
    private static final int SUBSCRIPTION_BYTES = 384;

    /** Different patterns: each is tried on every message. */
    private static final int PATTERNS_MAX = 256;

    /** The watch outlives its last subscriber: clients that come and go would pile up the requests of closed watches. */
    private static final long LINGER_MS = 10_000;

    private final Gateway node;
    private final Map<RespSession, Subscriber> subscribers = new HashMap<>();
    private final Map<Name, Set<Subscriber>> channels = new HashMap<>();
    private final Map<Name, Set<Subscriber>> patterns = new HashMap<>();
    private long subscriptionBytes;
    private EventLoop eventLoop;
    private Watch watch;
    private Future<?> lingering;

    /** A channel or a pattern. */
    private record Name(ByteBuffer bytes, boolean isPattern) {
        int size() {
            return SUBSCRIPTION_BYTES + bytes.capacity();
        }
    }

    /** A connection from its first SUBSCRIBE until it is closed. */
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
     * The answer to a command that a subscriber gets in place of the usual one; null if there is none. Version 2 of the protocol
     * can't tell messages from answers, so it allows only a few commands.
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

    /** No other command of the connection is under way, so a confirmation is written before the first message, and after the last. */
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

    /** The number of subscriptions at this node that a message on this channel reaches. */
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

    /** Null: there is room for all of them. */
    private Reply refusal(RespSession caller, List<Name> names) {
        long bytes = subscriptionBytes;
        int patternCount = patterns.size();
        for (Name name : new LinkedHashSet<>(names)) {
            int most = name.isPattern() ? Glob.MAX_BYTES : Limits.KEY_MAX_BYTES;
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
        Reply refusal = refusal(caller, names); // Others may have taken the room while the watch began.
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

    /** @param named none: all channels, or all patterns */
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

    /** Ends all subscriptions of a connection. */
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
        linger(); // The client may be gone when the watch has begun.
        Watch current = watch;
        if (current == null) {
            current = node.watcher().watch(KeyEvent.Scope.MESSAGES, new byte[0], null);
            watch = current;
            follow(current);
        }
        return current;
    }

    /** Ends the watch after a while, unless it has subscribers then. */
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

    /** Takes the events one at a time, so that other connections get their turn in between. */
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
