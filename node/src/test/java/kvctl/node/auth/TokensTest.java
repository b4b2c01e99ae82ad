package kvctl.node.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.text.Tokens;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how token files are parsed and which of their tokens are sent and accepted. */
final class TokensTest {
    @Test
    void theFirstTokenIsShownAndAllAreAccepted() {
        String admin = "\n new admin \r\n\nold admin\r\n";
        Access access = Access.of(admin, "new data\nold data");
        assertThat(access.ofPeers()).isEqualTo(Tokens.parseFirst(admin)).isEqualTo("new admin");
        assertThat(access.ofData()).isEqualTo("new data");
        assertThat(access.roleOf("new admin")).isEqualTo(Access.Role.ADMIN);
        assertThat(access.roleOf("old admin")).isEqualTo(Access.Role.ADMIN);
        assertThat(access.roleOf("old data")).isEqualTo(Access.Role.DATA);
        assertThat(access.knows("old data")).isTrue();
    }

    @Test
    void aCommentIsNoToken() {
        String admin = "# since May\nnew\n#old\n";
        Access access = Access.of(admin, "# since May\ndata\n");
        assertThat(access.ofPeers()).isEqualTo(Tokens.parseFirst(admin)).isEqualTo("new");
        assertThat(access.roleOf("# since May")).isEqualTo(Access.Role.NOBODY);
        assertThat(access.roleOf("#old")).isEqualTo(Access.Role.NOBODY);
        assertThat(Access.of("#alone\n", "").ofPeers())
                .as("the only line")
                .isEqualTo(Tokens.parseFirst("#alone\n"))
                .isEqualTo("#alone");
    }

    @Test
    void filesAreReadAsEditorsSaveThemAndCommentsAloneLetNobodyIn(@TempDir Path folder) throws IOException {
        Path admin = Files.writeString(folder.resolve(Access.ADMIN_FILE), "\ufeffsecret\r\n");
        assertThat(Access.read(folder).ofPeers()).isEqualTo("secret");
        Files.writeString(admin, "# the token\n# goes here\n");
        assertThatIOException().isThrownBy(() -> Access.read(folder)).withMessageEndingWith("admin.token is empty");
    }

    @Test
    void anEmptyLineIsNoToken() {
        Access access = Access.of("a\n\nb\n", "c\n \nd\n");
        assertThat(access.roleOf("")).isEqualTo(Access.Role.NOBODY);
        assertThat(access.roleOf("a\n\nb")).isEqualTo(Access.Role.NOBODY);
    }
}
