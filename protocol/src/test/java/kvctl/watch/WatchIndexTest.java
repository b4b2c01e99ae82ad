package kvctl.watch;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.WatchTarget;
import org.junit.jupiter.api.Test;

/** Compares {@link WatchIndex} with a search of all targets. */
class WatchIndexTest {
    private static final byte[] ALPHABET = {0, 'a', (byte) 0xff};

    private final SplittableRandom random = new SplittableRandom(1);

    @Test
    void findsExactlyTheTargetsThatCoverAnEvent() {
        WatchIndex<WatchTarget> index = new WatchIndex<>();
        Set<WatchTarget> model = new HashSet<>();
        for (int step = 0; step < 3000; step++) {
            WatchTarget target = new WatchTarget(pick(KeyEvent.Scope.values()), randomBytes());
            if (random.nextInt(3) == 0) {
                index.put(target, target);
                model.add(target);
            } else {
                index.remove(target);
                model.remove(target);
            }
            KeyEvent.Kind kind = pick(KeyEvent.Kind.values());
            byte[] key = randomBytes();
            List<WatchTarget> found = new ArrayList<>();

            index.forEachMatch(kind, key, found::add);

            assertThat(found)
                    .containsExactlyInAnyOrderElementsOf(model.stream()
                            .filter(each -> each.scope().covers(each.bytes(), kind, key, 0))
                            .toList());
        }
        assertThat(index.values()).containsExactlyInAnyOrderElementsOf(model);
    }

    private <T> T pick(T[] choices) {
        return choices[random.nextInt(choices.length)];
    }

    private byte[] randomBytes() {
        byte[] bytes = new byte[random.nextInt(5)];
        for (int i = 0; i < bytes.length; i++) {
            bytes[i] = ALPHABET[random.nextInt(ALPHABET.length)];
        }
        return bytes;
    }
}
