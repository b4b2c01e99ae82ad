package kvctl.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.LocalDateTime;
import java.util.List;
import java.util.Map;
import kvctl.node.auth.HandshakeCheck;
import kvctl.node.certs.CertificateGenerator;
import kvctl.protocol.Tls;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests which hosts a certificate is valid for. */
class HostNameCheckTest {
    @ParameterizedTest
    @CsvSource({
        "DB1.kv.test., db1.KV.test, true",
        "db1.kv.test, *.kv.test, true",
        "db1.kv.test, db*.kv.test, true",
        "a.db1.kv.test, *.kv.test, false",
        "kv.test, *.kv.test, false",
        "db1-kv.test, db1.kv.test, false",
        "db1.kv.test.org, db1.kv.test, false",
        "db1, *, false",
        "kv.test, kv.*, false"
    })
    void wildcardMatchesWithinOneLabel(String host, String name, boolean isMatch) {
        assertThat(HostNameCheck.matchesDnsName(host, name)).isEqualTo(isMatch);
    }

    @Test
    @Tag("ci")
    void checkAgreesWithTheJdk(@TempDir Path certs) throws Exception {
        Map<String, List<String>> hosts = Map.of("n1", List.of("db.test", "::1"), "n2", List.of("10.0.0.2"));
        new CertificateGenerator(certs, LocalDateTime.now().minusMinutes(5), 5).createMissingCertificates(hosts);
        for (String node : hosts.keySet()) {
            Tls tls = Tls.ofNode(certs, node);
            try (InputStream in = Files.newInputStream(certs.resolve(node + ".pem"))) {
                X509Certificate certificate = (X509Certificate)
                        CertificateFactory.getInstance("X.509").generateCertificate(in);
                for (String host : List.of("DB.test", "a.db.test", "n1", "n2", "10.0.0.2", "10.0.0.3", "0::1", "::2")) {
                    assertThat(HostNameCheck.matches(host, certificate))
                            .as(node + " as " + host)
                            .isEqualTo(HandshakeCheck.findProblem(tls, host) == null);
                }
            }
        }
    }
}
