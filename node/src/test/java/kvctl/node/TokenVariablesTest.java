package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import kvctl.node.auth.AccessPolicy;
import org.junit.jupiter.api.Test;

/** Tests the tokens that a node receives in environment variables. */
class TokenVariablesTest {
    private static AccessPolicy createPolicy(String admin, String data) {
        NodeArguments.Secrets secrets = new NodeArguments.Secrets(null, null, admin, data);
        NodeArguments args = new NodeArguments(
                "{ cluster: t, nodes: 1 }", "n1", Path.of("unused"), null, null, null, secrets, null, false);
        return args.toStartupConfig(args.loadTopology()).access();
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
