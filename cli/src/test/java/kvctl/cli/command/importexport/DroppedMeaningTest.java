package kvctl.cli.command.importexport;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that {@code import} stores what its input means, or refuses it until an option accepts the difference. */
final class DroppedMeaningTest extends ImportTestBase {
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            ttl        | key,value,TTL\\na,1,60
            expires_at | expires_at;key;value\\n2030-01-01;a;1
            group      | key,value,group\\na,1,admins
            ``         | ,key,value\\n7,a,1
            ttl        | {"key":"a","value":"1","TTL":60}
            group      | {"key":"a","value":"1","group":"admins"}
            lease      | {"kvs":[{"key":"YQ==","value":"MQ==","mod_revision":3,"lease":7587862072907194131}]}
            flags      | [{"key":"a","flags":42,"value":"MQ=="}]
            session    | [{"Key":"a","Flags":0,"Value":"MQ==","Session":"adf4238a"}]
            """)
    void columnOrFieldIsDroppedOnlyOnRequest(String name, String input) throws IOException {
        String text = input.translateEscapes();
        assertRejected("data", text, "--ignore " + (name.isEmpty() ? "''" : name));
        assertRejected("data", text, "--ignore", "--ignore", "other");
        assertThat(importAndDrainStore("data", text, "--ignore", "other", "--ignore", name))
                .isEqualTo(Map.of("a", "1"));
    }

    @Test
    void fieldWithoutContentNeedsNoOption() throws IOException {
        for (String json : List.of(
                "{\"key\":\"a\",\"value\":\"1\",\"ttl\":null,\"note\":\"\"}",
                "{\"kvs\":[{\"key\":\"YQ==\",\"value\":\"MQ==\",\"lease\":0}],\"more\":false}")) {
            assertThat(importAndDrainStore("data", json)).isEqualTo(Map.of("a", "1"));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"export -o tsv", "export -o csv", "scan -o json", "scan -o ndjson"})
    void outputOfExportAndJsonOfScanKeepTtls(String command) throws IOException {
        kv.run("-e", "put a 1 --ttl 2h", "-e", "put b 2");
        kv.run("-e", command);
        kv.setInput(kv.out());

        assertThat(kv.run("import", "-")).as(kv.err()).isZero();

        kv.run("-e", "ttl a", "-e", "ttl b");
        assertThat(kv.out()).isEqualTo("7200\nnone\n");
    }

    @Test
    void base64IsDecodedOnlyInOwnFormat() throws IOException {
        for (String foreign : List.of("key,value\na,base64:YQ==\n", "a;base64:YQ==\n", "a\tbase64:YQ==\n")) {
            assertThat(importAndDrainStore("data", foreign)).as(foreign).isEqualTo(Map.of("a", "base64:YQ=="));
        }
        for (String own : List.of("key,version,value\na,1,base64:YQ==\n", "key;version;value\r\na;1;base64:YQ==\r\n")) {
            assertThat(importAndDrainStore("data", own)).as(own).isEqualTo(Map.of("a", "a"));
        }
        String unclear = "key,value,version\na,base64:YQ==,1\n";
        assertRejected("data", unclear, "--format csv");
        assertThat(importAndDrainStore("data", unclear, "--format", "csv")).isEqualTo(Map.of("a", "a"));
        assertThat(importAndDrainStore("data", unclear, "--ignore", "version")).isEqualTo(Map.of("a", "base64:YQ=="));
    }

    @Test
    void keyWithTwoValuesNeedsKeepLast() throws IOException {
        assertRejected("data", "a 1\nb 2\na 3\n", ":3:1: Key 'a' has another value or TTL in line 1.");
        assertRejected("data", "key,value,ttl_ms\na,1,\na,1,5\n", "--keep-last");
        assertThat(importAndDrainStore("data", "a 1\na 3\n", "--keep-last")).isEqualTo(Map.of("a", "3"));
        assertThat(importAndDrainStore("data", "a 1\na 1\n")).isEqualTo(Map.of("a", "1"));
    }

    @Test
    void lineThatMayBeKeyIsNotSkippedAsComment() throws IOException {
        assertRejected("data", "a 1\n#fff white\n", ":2:1: Is this a comment or a key?");
        assertThat(importAndDrainStore("data", "#fff white\n", "--format", "lines"))
                .isEqualTo(Map.of("#fff", "white"));
        assertThat(importAndDrainStore("data", "a 1\n## two words\n#word\n")).isEqualTo(Map.of("a", "1"));
    }

    @Test
    void spacesAroundCellsAreRemovedOnlyIfHeaderHasThem() throws IOException {
        assertRejected("data.csv", "a,1 \nb, 2\n", ":1:1: Are the spaces around the cells part of the text?");
        assertThat(importAndDrainStore("data.csv", "a,1 \nb, 2\n", "--format", "csv"))
                .isEqualTo(Map.of("a", "1 ", "b", " 2"));
        assertThat(importAndDrainStore("data.csv", "key, value\na,1 \nb, 2\n")).isEqualTo(Map.of("a", "1", "b", "2"));
    }
}
