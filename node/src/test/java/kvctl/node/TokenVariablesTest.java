package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import kvctl.node.auth.AccessPolicy;
import org.junit.jupiter.api.Test;

/** Tests the tokens that a node receives in environment variables. */
class TokenVariablesTest {
    private static AccessPolicy createPolicy(String admin, String data) {
        return createPolicy(admin, data, "");
    }

    private static AccessPolicy createPolicy(String admin, String data, String read) {
        NodeArguments.Secrets secrets = new NodeArguments.Secrets(null, null, admin, data, read);
        NodeArguments args = new NodeArguments(
                "{ cluster: t, nodes: 1 }", "n1", Path.of("unused"), null, null, null, secrets, null, false);
        return args.toStartupConfig(args.loadTopology()).access();
    }

    @Test
    void readTokenVariableIsCheckedLikeTheFile() {
        assertThat(createPolicy("admin", "data", "read").roleOf("read")).isEqualTo(AccessPolicy.Role.READ);
        assertThatThrownBy(() -> createPolicy("admin", "data", "#one"))
                .hasMessageContaining("KVCTL_READ_TOKEN contains only comments");
        assertThatThrownBy(() -> createPolicy("admin", "data", "data"))
                .hasMessageContaining("a read token is also a data token");
    }

    @Test
    void variableWithOnlyCommentsIsRejected() {
        assertThat(createPolicy("# new\nsecret", "").roleOf("")).isEqualTo(AccessPolicy.Role.DATA);
        assertThatThrownBy(() -> createPolicy("#one\n#two", "data"))
                .hasMessageContaining("KVCTL_ADMIN_TOKEN contains only comments");
        assertThatThrownBy(() -> createPolicy("secret", "#one"))
                .hasMessageContaining("KVCTL_DATA_TOKEN contains only comments");
    }
}
