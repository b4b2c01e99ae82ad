package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that a command line guessed from other tools leads to the kvctl command for the same task. */
final class NewcomerHintsTest extends FakeNodeTestBase {
    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            quoteCharacter = '"',
            value = {
                "put s x EX 10; kvctl put s x --ttl 10s",
                "put s x px 500; kvctl put s x --ttl 500ms",
                "put s my ex wife; kvctl put s 'my ex wife'",
                "get user/ --prefix; kvctl scan user/",
                "get --prefix user/; kvctl scan user/",
                "group add g3 n4 n5; Did you mean 'join'?",
                "group remove g3; Did you mean 'leave'?",
                "repair; Did you mean 'mend'?",
                "fix; Did you mean 'mend'?",
                "partition solo all --one-way; kvctl partition 'solo | all' --one-way"
            })
    void usageErrorSuggestsIntendedCommand(String line, String suggestion) {
        assertThat(kv.run(line.split(" "))).isEqualTo(2);
        assertThat(kv.err()).contains(suggestion);
    }

    @Test
    void healAllIsAccepted() {
        assertThat(kv.run("heal", "all")).as(kv.err()).isZero();
    }

    @Test
    void wildcardAloneExplainsHowToListAllKeys() {
        assertThat(kv.run("keys", "*")).isZero();
        assertThat(kv.err()).contains("not a pattern. To list all keys, omit the prefix: kvctl keys\n");
    }

    @Test
    void emptyPercentageIsAUsageError() {
        assertError(2, "'drop' needs links, followed by a percentage.", "drop", "n1-n2", "");
    }
}
