package kvctl.cli.command.importexport;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests the exchange of CSV files with spreadsheets: formula escaping and title rows above the header. */
final class SpreadsheetCompatibilityTest extends ImportTestBase {
    @Test
    void formulasAreEscapedAndNumbersAreNot() {
        Map.of(
                        "=1+2", "\"'=1+2\"",
                        "+49123", "\"'+49123\"",
                        "-2+3", "\"'-2+3\"",
                        "\t@SUM(1)", "\"'\t@SUM(1)\"",
                        "'=1", "\"''=1\"",
                        "a;=1", "\"a;=1\"",
                        "-2.5e3", "-2.5e3",
                        "'-5", "'-5",
                        "'tis", "'tis")
                .forEach((value, cell) -> {
                    kv.run("put", "--", "@k", value);
                    for (String command : List.of("export", "scan", "get")) {
                        assertThat(kv.run(command, "@k", "-o", "csv")).isZero();
                        assertThat(kv.out().lines().toList().get(1) + ",")
                                .startsWith("\"'@k\",")
                                .contains("," + cell + ",");
                    }
                });
    }

    @Test
    void exportedFormulasAreRestoredExactly() throws IOException {
        Map<String, String> values = new HashMap<>();
        List<String> parts = List.of("", "'", "=", "-", "1", " ", ",", "\"");
        for (String first : parts) {
            for (String second : parts) {
                for (String third : parts) {
                    values.put(first + second + third + "k", first + second + third);
                }
            }
        }
        StringBuilder source = new StringBuilder();
        values.forEach((key, value) -> source.append(key + "\t" + value + "\n"));
        kv.setInput(source.toString());
        assertThat(kv.run("import", "--format", "tsv")).isZero();
        kv.run("export", "-o", "csv");
        String csv = kv.out();
        assertThat(readAndDeleteStoredEntries()).isEqualTo(values);
        assertThat(csv).contains("\"'=1\"");
        assertThat(importAndDrainStore("all.csv", csv)).isEqualTo(values);
        assertThat(importAndDrainStore("all.csv", csv.replace("\n", "\r\n"))).isEqualTo(values);
        assertThat(importAndDrainStore("-", "\"'@a\",1,\"''=1\"\n", "--format", "csv"))
                .isEqualTo(Map.of("@a", "'=1"));
    }

    @Test
    void leadingApostrophesAreKeptInOldExportsAndThirdPartyFiles() throws IOException {
        String old = "key,version,value\na,1,=1\nb,2,'=1\nc,3,\"'x,y\"\n";
        assertRejected("old.csv", old, ":3:5: Is the apostrophe part of the text?");
        assertThat(importAndDrainStore("old.csv", old, "--format", "csv"))
                .isEqualTo(Map.of("a", "=1", "b", "'=1", "c", "'x,y"));
        assertThat(importAndDrainStore("other.csv", "key,value\na,\"'=1\"\n")).isEqualTo(Map.of("a", "'=1"));
        assertThat(importAndDrainStore("all.tsv", "key\tversion\tvalue\r\na\t1\t'=1\r\n"))
                .isEqualTo(Map.of("a", "'=1"));
    }

    @Test
    void exportResavedBySpreadsheetImportsOriginalValues() throws IOException {
        assertThat(importAndDrainStore("x.csv", "key;version;value\r\na;1;'=1\r\n"))
                .isEqualTo(Map.of("a", "=1"));
        String saved = "key,version,value\r\na,1,'=1\r\n";
        assertRejected("x.csv", saved, ":2:5: Is the apostrophe part of the text?");
        assertThat(importAndDrainStore("x.csv", saved, "--separator", ",")).isEqualTo(Map.of("a", "=1"));
        assertThat(importAndDrainStore("x.csv", saved, "--format", "csv")).isEqualTo(Map.of("a", "'=1"));
    }

    @Test
    void titleRowsAboveTheHeaderAreSkipped() throws IOException {
        for (String text : List.of(
                "Settings,\nkey,value\na,1\n",
                "Shop settings\r\n\r\nKey;Value\r\na;1\r\n",
                "\"Shop, north\",,\n,,\n,May,\nkey,version,value\na,7,1\n",
                "Settings\t\nkey\tvalue\na\t1\n",
                "# Settings\n\n| key | value |\n|---|---|\n| a | 1 |\n")) {
            for (String name : List.of("x.csv", "-")) {
                assertThat(importAndDrainStore(name, text)).as(text).isEqualTo(Map.of("a", "1"));
                assertThat(importStderr).contains("above the header");
            }
        }
        assertThat(importAndDrainStore("-", "Settings,\nkey,value\na,1\n", "--format", "csv"))
                .isEqualTo(Map.of("a", "1"));
    }

    @Test
    void dataRowsAreNotMistakenForTitles() throws IOException {
        assertThat(importAndDrainStore("-", "a,1,x\nb,2,\"title\nkey;value\nc;1\"\n", "--format", "csv"))
                .isEqualTo(Map.of("a", "x", "b", "title\nkey;value\nc;1"));
        assertRejected("-", "a,1\nkey;value\nb;2\n", ":1:1: Is this a title row?");
    }

    @Test
    void importFailsIfRowsAboveHeaderMayBeData() throws IOException {
        assertRejected("-", "Exported,May\nkey,value\na,1\n", ":1:1: Is this a title row? Line 2 looks like a header.");
        assertRejected("-", "Shop settings\nkey value\na 1\n", ":1:1: Is this a title row?");
        assertThat(importAndDrainStore("-", "a,1\nkey,value\n", "--format", "csv"))
                .isEqualTo(Map.of("a", "1", "key", "value"));
        assertThat(importAndDrainStore("-", "a,1,x\nkey,2,value\n", "--separator", ","))
                .isEqualTo(Map.of("a", "x", "key", "value"));
        assertThat(importAndDrainStore("-", "a 1\nnote key,value,more\n")).containsEntry("note", "key,value,more");
    }
}
