package kvctl.cli.command.importexport;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.cli.FakeNodeTestBase;
import kvctl.ops.output.OutputFormat;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests which existing files {@code export --out} replaces. */
final class ExportFileTest extends FakeNodeTestBase {
    @ParameterizedTest
    @EnumSource(
            mode = EnumSource.Mode.EXCLUDE,
            names = {"AUTO", "TABLE", "RAW"})
    void exportReplacesOnlyEmptyFileOrExport(OutputFormat format) throws IOException {
        Path file = dir.resolve("keys");
        for (String header : List.of("", " --no-header")) {
            String export = "export -o " + format.optionValue() + " --out '" + file + "'" + header;
            for (String foreign : List.of("nodes: 3\n", "key,value\na,1\n", "{\"a\":1}\n", "kvctl backup\n\0\1")) {
                Files.writeString(file, foreign);
                assertThat(kv.run("-e", export)).as(foreign).isEqualTo(2);
                assertThat(kv.err()).contains("is not an export");
                assertThat(Files.readString(file)).isEqualTo(foreign);
            }
            Files.writeString(file, "");
            for (String value : List.of("first", "second")) {
                assertThat(kv.run("-e", "put 'a,\"b' " + value, "-e", export))
                        .as(kv.err())
                        .isZero();
                assertThat(file).content().contains(value);
            }
            assertThat(dir.toFile().list()).containsExactly("keys");
        }
    }

    @ParameterizedTest
    @EnumSource(
            mode = EnumSource.Mode.EXCLUDE,
            names = {"AUTO", "TABLE", "RAW"})
    void emptyExportKeepsEarlierExportWithKeys(OutputFormat format) throws IOException {
        for (String header : List.of("", " --no-header")) {
            Path folder = Files.createTempDirectory(dir, "exports");
            Path file = folder.resolve("keys");
            String export = "export -o " + format.optionValue() + " --out '" + file + "'" + header;
            assertThat(kv.run("-e", "put river Ganga", "-e", export, "-e", "delete river"))
                    .isZero();
            String good = Files.readString(file);

            assertThat(kv.run("-e", export, "-e", export)).as(kv.err()).isZero();

            assertThat(kv.err()).containsOnlyOnce("was renamed to");
            assertThat(file).content().doesNotContain("Ganga");
            assertThat(folder.toFile().listFiles(each -> !each.getName().equals("keys")))
                    .singleElement()
                    .satisfies(kept -> assertThat(kept).hasContent(good));
        }
    }
}
