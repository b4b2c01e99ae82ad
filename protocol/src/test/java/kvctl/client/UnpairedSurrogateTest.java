package kvctl.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Txn;
import kvctl.protocol.Utf8;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that no method of the client replaces an unpaired surrogate in a string argument with a question mark. */
@Timeout(value = 20, threadMode = Timeout.ThreadMode.SEPARATE_THREAD) // Without the check, a blocking method hangs.
class UnpairedSurrogateTest {
    private static final List<String> MALFORMED = List.of("a\ud83d", "\ud83da", "\ude00", "\ude00\ud83d", "😀\udc80");

    /** The arguments that are parsed instead of being encoded, as the name of a method and an index. */
    private static final Set<String> PARSED_ARGUMENTS = Set.of("statusAsync 0", "watch 2");

    private final VirtualTransport net = new VirtualTransport(new FakeCluster(4, 1, 2, 3), 1);
    private final KvClient.Builder builder = KvClient.builder().endpoints("127.0.0.1:1001");
    private final KvClient client = builder.build(net);

    @ParameterizedTest
    @ValueSource(
            classes = {KvClient.class, KvClient.Builder.class, Programs.class, Txn.Condition.class, Txn.Write.class})
    void everyStringArgumentIsChecked(Class<?> type) {
        int checked = 0;
        for (Method method : type.getMethods()) {
            for (int i = 0; i < method.getParameterCount(); i++) {
                if (method.getParameterTypes()[i] == String.class
                        && !PARSED_ARGUMENTS.contains(method.getName() + " " + i)) {
                    assertRefusesMalformedText(method, i);
                    checked++;
                }
            }
        }
        assertThat(checked).isPositive();
        assertThat(client.inFlight()).isZero();
    }

    private void assertRefusesMalformedText(Method method, int index) {
        Object target = method.getDeclaringClass().isInstance(builder) ? builder : client;
        Object[] arguments =
                Stream.of(method.getParameterTypes()).map(this::createArgument).toArray();
        for (String text : MALFORMED) {
            arguments[index] = text;
            assertThatThrownBy(() -> method.invoke(target, arguments), "%s, argument %d", method, index)
                    .cause()
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageContaining("unpaired surrogate");
        }
    }

    private Object createArgument(Class<?> type) {
        return switch (type.getSimpleName()) {
            case "String" -> "k";
            case "int" -> 1;
            case "long" -> 1L;
            case "Duration" -> Duration.ofSeconds(5);
            case "RequestId[]" -> new RequestId[0];
            case "Scope" -> KeyEvent.Scope.KEY;
            case "KvClient" -> client;
            default -> throw new AssertionError("Add an argument of " + type);
        };
    }

    @Test
    void pairedSurrogatesAreEncoded() {
        for (String text : List.of("", "?", "😀", "Köln 😀😀\ufffd")) {
            assertThat(Utf8.encode(text, "key")).isEqualTo(text.getBytes(UTF_8));
        }
    }
}
