package kvctl.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that token files are read as editors save them. */
class AccessTokenParserTest {
    @TempDir
    Path dir;

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
    void firstTokenIsReadWithAnyLineEndingsAndByteOrderMarks(String charset) throws IOException {
        for (String newline : List.of("\n", "\r\n", "\r")) {
            String text = String.join(newline, "\ufeff# One file", "\ufeff# Another file", "new ", "old", "");
            Path file = Files.writeString(dir.resolve("data.token"), text, Charset.forName(charset));
            assertThat(AccessTokenParser.parseFirstToken(AccessTokenParser.readFile(file)))
                    .isEqualTo("new");
        }
    }

    @Test
    void undecodableTokenFileIsNamedInTheError() throws IOException {
        Path file = Files.writeString(dir.resolve("data.token"), "a\n# B\u00fcro\n", StandardCharsets.ISO_8859_1);
        assertThatThrownBy(() -> AccessTokenParser.readFile(file)).hasMessageStartingWith(file + ", line 2: ");
    }

    @Test
    void oversizedTokenFileIsNamedInTheError() throws IOException {
        Path file = Files.writeString(dir.resolve("data.token"), "token\n".repeat(6000));
        assertThatThrownBy(() -> AccessTokenParser.readFile(file))
                .hasMessageContainingAll(file.toString(), "larger than 32 KiB");
    }
}
