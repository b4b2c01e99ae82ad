package kvctl.node.auth;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import kvctl.protocol.Request;
import org.junit.jupiter.api.Test;

/** Tests which role each request requires. */
class RequiredRoleTest {
    private static Stream<Class<?>> concreteTypes(Class<?> type) {
        return type.isSealed()
                ? Stream.of(type.getPermittedSubclasses()).flatMap(RequiredRoleTest::concreteTypes)
                : Stream.of(type);
    }

    @Test
    void everyRequestTypeIsClassified() {
        assertThat(Stream.of(RequestSamples.READ, RequestSamples.DATA, RequestSamples.ADMIN)
                        .flatMap(List::stream)
                        .<Class<?>>map(Request::getClass))
                .as("the requests in RequestSamples")
                .hasSameElementsAs(concreteTypes(Request.class).toList());
    }

    @Test
    void requestsRequireTheRoleOfTheirClassification() {
        assertThat(RequestSamples.READ).allMatch(each -> AccessPolicy.requiredRole(each) == AccessPolicy.Role.READ);
        assertThat(RequestSamples.DATA).allMatch(each -> AccessPolicy.requiredRole(each) == AccessPolicy.Role.DATA);
        assertThat(RequestSamples.ADMIN).allMatch(each -> AccessPolicy.requiredRole(each) == AccessPolicy.Role.ADMIN);
    }

    @Test
    void dataRoleMayReadAndWriteButNotAdminister() {
        assertThat(Stream.of(AccessPolicy.Role.values()).filter(AccessPolicy.Role.DATA::includes))
                .containsExactly(AccessPolicy.Role.NOBODY, AccessPolicy.Role.READ, AccessPolicy.Role.DATA);
    }

    @Test
    void accessWithoutATokenDoesNotCountAsAKnownToken() throws IOException {
        AccessPolicy policy = AccessPolicy.fromTokens("admin", "", "read");
        assertThat(Stream.of("admin", "read", "", "wrong").filter(policy::isKnownToken))
                .containsExactly("admin", "read");
        assertThat(AccessPolicy.OPEN.isKnownToken("any")).isFalse();
    }
}
