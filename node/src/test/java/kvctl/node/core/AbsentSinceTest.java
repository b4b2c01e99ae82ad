package kvctl.node.core;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.function.UnaryOperator;
import kvctl.protocol.RefusalFact;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import org.junit.jupiter.api.Test;

/** Tests the leader's check that a watched key has been missing all the time. */
final class AbsentSinceTest {
    private static final byte[] KEY = {'k'};
    private static final byte[] OTHER_KEY = {'o'};
    private static final Response REJECTED =
            RefusalFact.KEY_MAY_HAVE_EXISTED.refuse("A watched key may have been created, so nothing was written.");

    private final SingleNodeFixture node = new SingleNodeFixture(1, UnaryOperator.identity());
    private long nextSeq = 1;

    private Request.WriteId nextId() {
        return new Request.WriteId(1, 1, nextSeq++, 1);
    }

    private Request put(byte[] key) {
        return new Request.Put(nextId(), key, key);
    }

    private Request delete(byte[] key) {
        return new Request.Delete(nextId(), key);
    }

    /** Reads the missing key, and returns a transaction that writes it unless it has existed since then. */
    private Request watch() {
        long version = node.send(new Request.Get(KEY)).get(0).shardVersion();
        return new Request.Transact(
                nextId(),
                Txn.when(new Txn.Condition(Txn.Test.ABSENT_SINCE, KEY, version, new byte[0]))
                        .then(Txn.Write.put(KEY, "exec".getBytes(UTF_8))));
    }

    @Test
    void writesThatHaveNotBeenAppliedYetCount() {
        node.send(put(OTHER_KEY));
        assertThat(node.send(put(KEY), put(OTHER_KEY), delete(KEY), watch()).getLast())
                .isEqualTo(REJECTED);

        Request exec = watch();
        node.send(put(KEY));
        assertThat(node.send(delete(KEY), exec).getLast()).isEqualTo(REJECTED);

        Request increment = new Request.Transact(nextId(), Txn.of(Txn.Write.incr(KEY, 1)));
        assertThat(node.send(increment, delete(KEY), watch()).getLast()).isEqualTo(REJECTED);
    }

    @Test
    void keyThatWasCreatedAndHasExpiredCounts() {
        Request exec = watch();
        node.send(new Request.Transact(nextId(), Txn.of(Txn.Write.put(KEY, KEY, 1))));

        assertThat(node.send(exec)).containsExactly(REJECTED);
    }

    @Test
    void deletionsOfOtherKeysDoNotCount() {
        Request exec = watch();
        node.send(put(OTHER_KEY), delete(OTHER_KEY));

        assertThat(node.send(put(OTHER_KEY), delete(OTHER_KEY), delete(KEY), exec)
                        .getLast())
                .isInstanceOf(Response.Committed.class);
    }

    @Test
    void retryGetsTheResultOfTheFirstAttempt() {
        Request exec = watch();
        List<Response> responses = node.send(exec, exec);

        assertThat(responses.get(0)).isInstanceOf(Response.Committed.class).isEqualTo(responses.get(1));
        assertThat(node.send(exec)).containsExactly(responses.get(0));
    }

    @Test
    void evictedEventsCountOnlyIfAKeyWasDeleted() {
        Request exec = watch();
        node.send(put(KEY), delete(KEY));
        Request laterExec = watch();
        for (int i = 0; i < 10; i++) {
            node.send(new Request.Put(nextId(), OTHER_KEY, new byte[2 << 20]));
        }

        assertThat(node.send(exec)).containsExactly(REJECTED);
        assertThat(node.send(laterExec).get(0)).isInstanceOf(Response.Committed.class);
    }
}
