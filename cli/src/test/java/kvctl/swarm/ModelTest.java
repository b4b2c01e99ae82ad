package kvctl.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.util.List;
import java.util.stream.Stream;
import kvctl.protocol.Limits;
import org.junit.jupiter.api.Test;

/** Checks that the model of the swarm test accepts possible results and detects impossible ones. */
final class ModelTest {
    private static final String KEY = "key";

    private final Violations violations = new Violations();
    private final Model model = new Model(violations);

    @Test
    void concurrentPutsMayTakeEffectInEitherOrder() {
        Write first = model.begin(KEY, Write.Kind.PUT, 100, 0);
        Write second = model.begin(KEY, Write.Kind.PUT, 100, 0);
        model.complete(first, Outcome.OK);
        model.complete(second, Outcome.OK);
        assertThat(acceptsValue(first)).isTrue();
    }

    @Test
    void overwrittenValueIsDetected() {
        Write first = write(Write.Kind.PUT, Outcome.OK);
        assertThat(acceptsValue(write(Write.Kind.PUT, Outcome.OK))).isTrue();
        assertThat(acceptsValue(first)).isFalse();
    }

    @Test
    void writeWithUnknownOutcomeMayTakeEffectAfterLaterWrites() {
        Write unknown = write(Write.Kind.PUT, Outcome.UNKNOWN);
        assertThat(acceptsValue(write(Write.Kind.PUT, Outcome.OK))).isTrue();
        assertThat(acceptsValue(unknown)).isTrue();
    }

    @Test
    void effectOfRefusedWriteIsDetected() {
        assertThat(acceptsValue(write(Write.Kind.PUT, Outcome.REFUSED))).isFalse();
    }

    @Test
    void refusalOfWriteThatWasAlreadyReadIsDetected() {
        Write put = model.begin(KEY, Write.Kind.PUT, 100, 0);
        assertThat(acceptsValue(put)).isTrue();
        model.complete(put, Outcome.REFUSED);
        assertThat(violations.contains(Property.MODEL)).isTrue();
    }

    @Test
    void lostAppendIsDetected() {
        Write put = write(Write.Kind.PUT, Outcome.OK);
        assertThat(acceptsValue(put, write(Write.Kind.APPEND, Outcome.OK))).isTrue();
        assertThat(acceptsValue(put)).isFalse();
    }

    @Test
    void duplicatedAppendIsDetected() {
        Write append = write(Write.Kind.APPEND, Outcome.OK);
        assertThat(acceptsValue(append, append)).isFalse();
    }

    @Test
    void earlyExpiryIsDetected() {
        model.complete(model.begin(KEY, Write.Kind.PUT, 100, 3_600_000), Outcome.OK);
        model.checkAbsent(KEY, nextInstantNs());
        assertThat(violations.contains(Property.MODEL)).isTrue();
    }

    @Test
    void corruptValueIsDetected() {
        byte[] value = Values.toArray(write(Write.Kind.PUT, Outcome.OK));
        value[value.length - 1]++;
        assertThat(Values.parse(value)).isNull();
    }

    @Test
    void appendMayExceedSizeLimitOnlyIfValueMayBeLongEnough() {
        model.complete(model.begin(KEY, Write.Kind.PUT, Limits.MAX_VALUE_BYTES - 100, 0), Outcome.OK);
        assertThat(model.mayExceedSizeLimit(List.of(write(Write.Kind.APPEND, Outcome.INVALID))))
                .isFalse();
        write(Write.Kind.APPEND, Outcome.UNKNOWN);
        assertThat(model.mayExceedSizeLimit(List.of(write(Write.Kind.APPEND, Outcome.INVALID))))
                .isTrue();
    }

    @Test
    void transactionMayExceedSizeLimitOnlyIfItReplacesLargeValues() {
        List<String> keys = List.of("a", "b", "c");
        assertThat(model.mayExceedSizeLimit(beginPuts(keys, 100))).isFalse();
        beginPuts(keys, Limits.MAX_VALUE_BYTES).forEach(put -> model.complete(put, Outcome.OK));
        assertThat(model.mayExceedSizeLimit(beginPuts(keys, 100))).isTrue();
    }

    @Test
    void creationOfExistingKeyIsDetected() {
        write(Write.Kind.PUT, Outcome.OK);
        assertThat(acceptsCondition(Condition.ABSENT, false)).isTrue();
        assertThat(acceptsCondition(Condition.ABSENT, true)).isFalse();
    }

    @Test
    void failedCreationOfMissingKeyIsDetected() {
        assertThat(acceptsCondition(Condition.PRESENT, false)).isTrue();
        assertThat(acceptsCondition(Condition.ABSENT, false)).isFalse();
    }

    private List<Write> beginPuts(List<String> keys, int length) {
        return keys.stream()
                .map(key -> model.begin(key, Write.Kind.PUT, length, 0))
                .toList();
    }

    private boolean acceptsCondition(Condition condition, boolean wasMet) {
        nextInstantNs();
        new Request(model, Operation.PUT, KEY, beginPuts(List.of(KEY), 100), condition)
                .complete(wasMet ? Outcome.OK : Outcome.CONDITION_FAILED, "");
        return !violations.contains(Property.MODEL);
    }

    private Write write(Write.Kind kind, Outcome outcome) {
        nextInstantNs();
        Write write = model.begin(KEY, kind, 100, 0);
        model.complete(write, outcome);
        return write;
    }

    private boolean acceptsValue(Write... writes) {
        ByteArrayOutputStream value = new ByteArrayOutputStream();
        Stream.of(writes).map(Values::toArray).forEach(value::writeBytes);
        model.checkValue(KEY, nextInstantNs(), Values.parse(value.toByteArray()));
        return !violations.contains(Property.MODEL);
    }

    /** Waits for the clock to advance, because the model treats events with equal times as concurrent. */
    private static long nextInstantNs() {
        long startNs = System.nanoTime();
        while (System.nanoTime() == startNs) {
            Thread.onSpinWait();
        }
        return System.nanoTime();
    }
}
