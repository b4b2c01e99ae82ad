package kvctl.node.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.node.topology.NodeFiles;
import kvctl.text.AccessTokenParser;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how token files are parsed and which of their tokens are sent and accepted. */
final class AccessTokenFileTest {
    @Test
    void firstTokenIsSentAndAllTokensAreAccepted() throws IOException {
        String admin = "\n new admin \r\n\nold admin\r\n";
        AccessPolicy access = AccessPolicy.fromTokens(admin, "new data\nold data", "new read\nold read");
        assertThat(access.peerToken())
                .isEqualTo(AccessTokenParser.parseFirstToken(admin))
                .isEqualTo("new admin");
        assertThat(access.dataToken()).isEqualTo("new data");
        assertThat(access.roleOf("new admin")).isEqualTo(AccessPolicy.Role.ADMIN);
        assertThat(access.roleOf("old admin")).isEqualTo(AccessPolicy.Role.ADMIN);
        assertThat(access.roleOf("old data")).isEqualTo(AccessPolicy.Role.DATA);
        assertThat(access.isKnownToken("old data")).isTrue();
        assertThat(access.roleOf("old read")).isEqualTo(AccessPolicy.Role.READ);
        assertThat(access.isKnownToken("old read")).isTrue();
    }

    @Test
    void readTokenWithoutDataTokenDoesNotRestrictOtherClients() throws IOException {
        AccessPolicy access = AccessPolicy.fromTokens("admin", "", "read");
        assertThat(access.roleOf("")).isEqualTo(AccessPolicy.Role.DATA);
        assertThat(access.roleOf("read")).isEqualTo(AccessPolicy.Role.READ);
        assertThat(access.hasAdminAndDataTokens()).isFalse();
    }

    @Test
    void readTokenFileWithoutATokenGrantsNothing(@TempDir Path directory) throws IOException {
        Files.writeString(directory.resolve(NodeFiles.ADMIN_TOKEN_FILE), "admin");
        Files.writeString(directory.resolve(NodeFiles.DATA_TOKEN_FILE), "data");
        Files.writeString(directory.resolve(NodeFiles.READ_TOKEN_FILE), "# none");
        AccessPolicy access = AccessPolicy.readTokenFiles(directory);
        assertThat(access.roleOf("")).isEqualTo(AccessPolicy.Role.NOBODY);
        assertThat(access.roleOf("# none")).isEqualTo(AccessPolicy.Role.NOBODY);
    }

    @Test
    void readTokenThatIsAlsoInAnotherFileIsRejected() throws IOException {
        assertThatIOException()
                .isThrownBy(() -> AccessPolicy.fromTokens("admin", "data\nshared", "read\nshared"))
                .withMessageStartingWith("a read token is also a data token");
        assertThatIOException()
                .isThrownBy(() -> AccessPolicy.fromTokens("shared", "data", "shared"))
                .withMessageStartingWith("a read token is also an admin token");
        assertThat(AccessPolicy.fromTokens("shared", "shared", "").roleOf("shared"))
                .isEqualTo(AccessPolicy.Role.ADMIN);
    }

    @Test
    void commentLineIsNotAToken() throws IOException {
        String admin = "# since May\nnew\n#old\n";
        AccessPolicy access = AccessPolicy.fromTokens(admin, "# since May\ndata\n", "");
        assertThat(access.peerToken())
                .isEqualTo(AccessTokenParser.parseFirstToken(admin))
                .isEqualTo("new");
        assertThat(access.roleOf("# since May")).isEqualTo(AccessPolicy.Role.NOBODY);
        assertThat(access.roleOf("#old")).isEqualTo(AccessPolicy.Role.NOBODY);
        assertThat(AccessTokenParser.parseAllTokens("#alone\n")).isEmpty();
    }

    @Test
    void tokenFileMayHaveBomAndCrlfButNotOnlyComments(@TempDir Path directory) throws IOException {
        Path admin = Files.writeString(directory.resolve(NodeFiles.ADMIN_TOKEN_FILE), "\ufeffsecret\r\n");
        assertThat(AccessPolicy.readTokenFiles(directory).peerToken()).isEqualTo("secret");
        Files.writeString(admin, "# the token\n# goes here\n");
        assertThatIOException()
                .isThrownBy(() -> AccessPolicy.readTokenFiles(directory))
                .withMessageContaining("admin.token contains only comments");
    }

    @Test
    void emptyLineIsNotAToken() throws IOException {
        AccessPolicy access = AccessPolicy.fromTokens("a\n\nb\n", "c\n \nd\n", "e\n\n");
        assertThat(access.roleOf("")).isEqualTo(AccessPolicy.Role.NOBODY);
        assertThat(access.roleOf("a\n\nb")).isEqualTo(AccessPolicy.Role.NOBODY);
    }

    @ParameterizedTest
    @ValueSource(strings = {"#c0ffee\n", "\ufeff # left in June\r\n\r\n#c0ffee", "", " \n"})
    void dataTokenFileWithoutTokenIsRejected(String text, @TempDir Path directory) throws IOException {
        Files.writeString(directory.resolve(NodeFiles.ADMIN_TOKEN_FILE), "secret");
        Files.writeString(directory.resolve(NodeFiles.DATA_TOKEN_FILE), text);
        assertThatIOException()
                .isThrownBy(() -> AccessPolicy.readTokenFiles(directory))
                .withMessageContaining("data.token");
    }

    @Test
    void brokenLinkToDataTokenIsRejected(@TempDir Path directory) throws IOException {
        Files.writeString(directory.resolve(NodeFiles.ADMIN_TOKEN_FILE), "secret");
        Files.createSymbolicLink(directory.resolve(NodeFiles.DATA_TOKEN_FILE), directory.resolve("unmounted"));
        assertThatIOException()
                .isThrownBy(() -> AccessPolicy.readTokenFiles(directory))
                .withMessageContaining("data.token");
    }
}
