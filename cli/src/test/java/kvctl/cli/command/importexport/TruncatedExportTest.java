package kvctl.cli.command.importexport;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the import of an export that ends within a line. */
final class TruncatedExportTest extends ImportTestBase {
    @ParameterizedTest
    @CsvSource({"tsv, -", "tsv, cut.tsv", "csv, -", "csv, cut.csv", "ndjson, -", "json, cut.json"})
    void incompleteValueIsNeverStoredWithoutWarning(String format, String file) throws IOException {
        assertThat(kv.run("-e", "put city Delhi", "-e", "put river Brahmaputra"))
                .isZero();
        assertThat(kv.run("export", "-o", format)).isZero();
        String export = kv.out();
        readAndDeleteStoredEntries();
        String cut = export.substring(0, export.indexOf("putra"));

        if (format.endsWith("json")) {
            assertThat(runImport(file, cut.getBytes(UTF_8), "-q")).isEqualTo(2);
            assertThat(readAndDeleteStoredEntries()).doesNotContainKey("river");
        } else {
            assertThat(importAndDrainStore(file, cut, "-q")).containsEntry("river", "Brahma");
            assertThat(importStderr).containsOnlyOnce("ends within line 3").contains("river");
        }
        assertThat(importAndDrainStore(file, export, "-q")).containsEntry("river", "Brahmaputra");
        assertThat(importStderr).isEmpty();
    }

    @Test
    void dryRunWarnsAboutLineThatEndsWithinTtl() throws IOException {
        assertThat(importAndDrainStore("cut.csv", "key,version,value,ttl_ms\nriver,1,Ganga,60", "-q", "--dry-run"))
                .isEmpty();
        assertThat(importStderr).contains("ends within line 2", "river");
    }

    @Test
    void otherTableNeedsNoLastNewline() throws IOException {
        assertThat(importAndDrainStore("typed.csv", "key,value\nriver,Ganga", "-q"))
                .containsEntry("river", "Ganga");
        assertThat(importStderr).isEmpty();
    }
}
