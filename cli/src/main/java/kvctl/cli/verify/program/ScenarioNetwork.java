package kvctl.cli.verify.program;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import kvctl.cli.verify.program.MessageClassifier.Kind;
import kvctl.node.external.InterceptedMessage;
import org.jspecify.annotations.Nullable;

/**
 * The network between the nodes of a scenario. It applies the current rule to each message, and counts the messages so
 * that a scenario can wait for an election or a heartbeat. Thread-safe.
 */
final class ScenarioNetwork implements Consumer<InterceptedMessage> {
    static final Rule CONNECTED = message -> Action.DELIVER;
    static final Rule DISCONNECTED = message -> Action.DROP;

    /** Limits the memory that a program can occupy by flooding the network. Further messages are dropped. */
    private static final int MAX_HELD_MESSAGES = 10_000;

    private static final int MAX_SAMPLES = 200_000;

    private final List<InterceptedMessage> held = new ArrayList<>();
    private final List<MessageClassifier.Sample> samples = new ArrayList<>();
    private final Map<Message, Integer> sentCounts = new HashMap<>();
    private final Map<String, Integer> electionsWon = new HashMap<>();
    private final Set<String> candidates = new HashSet<>();
    private @Nullable String lastElected;
    private MessageClassifier classifier;
    private Rule rule = CONNECTED;
    private boolean isSampling;

    /** The route and role of a message, on which rules base their decisions. */
    record Message(String from, String to, Kind kind) {}

    /** The ways in which the network can handle a message. */
    enum Action {
        DELIVER,
        /** Keeps the message until the scenario releases it. */
        HOLD,
        DROP
    }

    /** Decides whether each message is delivered, held or dropped. */
    interface Rule {
        Action decide(Message message);
    }

    ScenarioNetwork(MessageClassifier classifier) {
        this.classifier = classifier;
    }

    @Override
    public synchronized void accept(InterceptedMessage intercepted) {
        if (isSampling && samples.size() < MAX_SAMPLES && !intercepted.from().equals(intercepted.to())) {
            samples.add(new MessageClassifier.Sample(
                    intercepted.from(), intercepted.to(), intercepted.type(), intercepted.hasReplyId()));
        }
        Message message = describe(intercepted);
        sentCounts.merge(message, 1, Integer::sum);
        if (message.kind() == Kind.VOTE_REQUEST) {
            candidates.add(message.from());
        } else if (message.kind() == Kind.APPEND && candidates.remove(message.from())) {
            electionsWon.merge(message.from(), 1, Integer::sum);
            lastElected = message.from();
        }
        route(intercepted, message.from().equals(message.to()) ? Action.DELIVER : rule.decide(message));
    }

    private Message describe(InterceptedMessage message) {
        return new Message(message.from(), message.to(), classifier.classify(message.type()));
    }

    private void route(InterceptedMessage message, Action action) {
        if (action == Action.DELIVER) {
            message.deliver();
        } else if (action == Action.HOLD && held.size() < MAX_HELD_MESSAGES) {
            held.add(message);
            message.hold();
        } else {
            message.drop();
        }
    }

    /** Sets the rule for the messages that are sent from now on. Messages that are held remain so. */
    synchronized void setRule(Rule newRule) {
        rule = newRule;
    }

    /** Applies a rule to the held messages, oldest first. */
    synchronized void release(Rule releaseRule) {
        List<InterceptedMessage> released = List.copyOf(held);
        held.clear();
        for (InterceptedMessage message : released) {
            Action action = releaseRule.decide(describe(message));
            if (action == Action.HOLD) {
                held.add(message);
            } else {
                route(message, action);
            }
        }
    }

    /** Delivers all held messages, newest first. */
    synchronized void deliverHeldInReverse() {
        Collections.reverse(held);
        release(CONNECTED);
    }

    synchronized boolean hasHeldMessages() {
        return !held.isEmpty();
    }

    /** Returns how many messages of a kind one node has sent to another, whether or not they were delivered. */
    synchronized int countSent(String from, String to, Kind kind) {
        return sentCounts.getOrDefault(new Message(from, to, kind), 0);
    }

    /** Returns how often a node has acted as a leader after it requested votes. */
    synchronized int countElectionsWon(String node) {
        return electionsWon.getOrDefault(node, 0);
    }

    /** Returns the winner of the most recent election, or null if no election was recognized. */
    synchronized @Nullable String lastElected() {
        return lastElected;
    }

    synchronized void setClassifier(MessageClassifier learned) {
        classifier = learned;
    }

    synchronized void startSampling() {
        isSampling = true;
    }

    synchronized List<MessageClassifier.Sample> samples() {
        return List.copyOf(samples);
    }
}
