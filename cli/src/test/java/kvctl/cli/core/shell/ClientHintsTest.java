package kvctl.cli.core.shell;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the hints of the Java client recommend only what the failed command can do. */
final class ClientHintsTest {
    private static final String RETRY = "repeat with --request-id 1-2-3 (it takes effect at most once), or check: ";
    private static final String ALLOW_STALE = "allow older data with --read stale:TIME, or leave out --read";
    private static final String OTHER_NODE = "another node may respond: leave out --from";

    @ParameterizedTest
    @ValueSource(strings = {RETRY + "kvctl get k", ALLOW_STALE, OTHER_NODE})
    void optionIsRecommendedOnlyIfCommandHasIt(String hint) {
        assertThat(ClientHints.adapt(hint, option -> true)).startsWith(hint);
        assertThat(ClientHints.adapt(hint + "\ncause", option -> false))
                .doesNotContain("--")
                .contains("kvctl ")
                .endsWith("\ncause");
    }

    @Test
    void nodeOptionIsNamedSoThatScanAcceptsIt() {
        assertThat(ClientHints.adapt(OTHER_NODE, option -> true)).endsWith("leave out --from-node");
    }

    @ParameterizedTest
    @ValueSource(strings = {"a\\x0ab", "abc..."})
    void keyThatIsNotShownExactlyBecomesPlaceholder(String key) {
        assertThat(ClientHints.adapt(RETRY + "kvctl get " + key, option -> true))
                .isEqualTo(RETRY + "kvctl get KEY");
    }

    @Test
    void clientStillUsesWordingThatIsAdapted() throws Exception {
        assertThat(Files.readString(Path.of("../protocol/src/main/java/kvctl/client/ClientErrors.java")))
                .contains(ALLOW_STALE, OTHER_NODE, "\"repeat with --request-id ", ", or check: \"");
    }
}
