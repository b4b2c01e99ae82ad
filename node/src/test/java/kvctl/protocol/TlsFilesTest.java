package kvctl.protocol;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.Certificate;
import java.time.LocalDateTime;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSession;
import kvctl.node.auth.HandshakeCheck;
import kvctl.node.certs.CertificateGenerator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that {@link Tls} reads the files that OpenSSL and editors write, and names the cause if one is unusable. */
@Tag("ci")
final class TlsFilesTest {
    private static final String EC_KEY = "openssl ecparam -name prime256v1 -genkey";

    @TempDir
    Path dir;

    @BeforeEach
    void requireOpenSsl() throws Exception {
        assumeTrue(new ProcessBuilder("sh", "-c", "openssl version | grep -q '^OpenSSL [3-9]'")
                        .start()
                        .waitFor()
                == 0);
    }

    private void run(String line) throws Exception {
        Process process = new ProcessBuilder("sh", "-ec", line)
                .directory(dir.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
    }

    private void createSelfSignedCertificate(String name, String keyCommand) throws Exception {
        run(
                ("%s > NAME-key.pem; openssl req -x509 -key NAME-key.pem -subj /CN=NAME -addext subjectAltName=DNS:localhost"
                                + " > NAME.pem; cp NAME.pem ca.pem")
                        .formatted(keyCommand)
                        .replace("NAME", name));
    }

    @ParameterizedTest
    @CsvSource({
        EC_KEY + ", EC PRIVATE KEY",
        "openssl ecparam -name secp521r1 -genkey -noout, EC PRIVATE KEY",
        "openssl genrsa -traditional 2048, RSA PRIVATE KEY",
        "openssl genrsa 2048, PRIVATE KEY",
        "openssl genpkey -algorithm ed25519, PRIVATE KEY"
    })
    void keyCompletesHandshakeButAnotherOfItsKindIsRejected(String keyCommand, String label) throws Exception {
        createSelfSignedCertificate("n1", keyCommand);
        assertThat(dir.resolve("n1-key.pem")).content().contains("-----BEGIN " + label + "-----");
        assertThat(HandshakeCheck.findProblem(Tls.ofNode(dir, "n1"), "localhost"))
                .isNull();
        assertThat(HandshakeCheck.findProblem(Tls.ofNode(dir, "n1"), "db1")).contains("for other host names");

        run(keyCommand + " > n1-key.pem");
        assertThatThrownBy(() -> Tls.ofNode(dir, "n1")).hasMessage(mismatchMessage("n1"));
    }

    private String mismatchMessage(String name) {
        return "the private key in %s does not match the certificate in %s"
                .formatted(dir.resolve(name + "-key.pem"), dir.resolve(name + ".pem"));
    }

    @Test
    void clientNamesItsUnusableFiles() throws Exception {
        createSelfSignedCertificate("client", EC_KEY);
        run("mv client-key.pem key.pem");
        for (String other : new String[] {
            "openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256",
            "openssl ecparam -name secp384r1 -genkey",
            "openssl genrsa -traditional 2048"
        }) {
            run(other + " > client-key.pem");
            assertThatThrownBy(() -> Tls.ofClient(dir)).as(other).hasMessage(mismatchMessage("client"));
        }
        for (String tool : new String[] {"pkey", "ec"}) {
            run("openssl " + tool + " -in key.pem -aes128 -passout pass:secret > client-key.pem");
            assertThatThrownBy(() -> Tls.ofClient(dir)).hasMessageContaining("client-key.pem is encrypted");
        }
        run("openssl pkey -in key.pem -outform DER > client-key.pem");
        assertThatThrownBy(() -> Tls.ofClient(dir)).hasMessageContaining("client-key.pem contains no private key");
        run("cp key.pem client-key.pem; cp key.pem ca.pem");
        assertThatThrownBy(() -> Tls.ofClient(dir))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("ca.pem contains no");
    }

    private void issue(String name, String issuer, String extensions) throws Exception {
        run((EC_KEY + " > NAME-key.pem; printf '%s' > extensions; openssl req -new -key NAME-key.pem -subj /CN=NAME"
                        + " | openssl x509 -req -CA %s.pem -CAkey %2$s-key.pem -extfile extensions > NAME.pem")
                .formatted(extensions, issuer)
                .replace("NAME", name));
    }

    /** Creates {@code leaf.pem}, issued by {@code mid.pem}, issued by {@code root.pem}, which {@code ca.pem} trusts. */
    private void createChain() throws Exception {
        createSelfSignedCertificate("root", EC_KEY);
        issue("mid", "root", "basicConstraints=critical,CA:true");
        issue("leaf", "mid", "subjectAltName=DNS:localhost");
        run("cp leaf-key.pem n1-key.pem; cat leaf.pem mid.pem > n1.pem");
    }

    private void assertHandshakeSucceeds(String description) throws IOException {
        assertThat(HandshakeCheck.findProblem(Tls.ofNode(dir, "n1"), "localhost"))
                .as(description)
                .isNull();
        assertThat(CertificateChains.findMissingIssuer(dir, "n1"))
                .as(description)
                .isNull();
    }

    @Test
    void encodingAndSurroundingTextDoNotMatter() throws Exception {
        createChain();
        Map<String, Function<String, byte[]>> variants = Map.of(
                "byte order marks",
                        text -> text.replace("-----BEGIN", "\ufeff-----BEGIN").getBytes(UTF_8),
                "UTF-16LE", text -> ("\ufeff" + text.replace("\n", "\r\n")).getBytes(UTF_16LE),
                "UTF-16BE", text -> text.getBytes(UTF_16BE),
                "CR", text -> text.replace('\n', '\r').getBytes(UTF_8),
                "one line", text -> text.replace("\n", "").getBytes(UTF_8),
                "JSON", text -> ('"' + text.replace("\n", "\\n") + '"').getBytes(UTF_8),
                "indented", text -> text.indent(4).getBytes(UTF_8),
                "commented out", text -> (text.replaceAll("(?m)^", "# ") + text).getBytes(UTF_8),
                "Latin-1 text", text -> ("0 B\u00fcro\n" + text + "Gr\u00fc\u00dfe\n").getBytes(ISO_8859_1));
        Map<Path, String> originals = new HashMap<>();
        for (String name : List.of("ca.pem", "n1.pem", "n1-key.pem")) {
            originals.put(dir.resolve(name), Files.readString(dir.resolve(name)));
        }
        for (var variant : variants.entrySet()) {
            for (var file : originals.entrySet()) {
                Files.write(file.getKey(), variant.getValue().apply(file.getValue()));
            }
            assertHandshakeSucceeds(variant.getKey());
        }
    }

    @Test
    void chainMayBeInAnyOrderAndShareItsFileWithTheKey() throws Exception {
        createChain();
        for (String command : List.of(
                "cat root.pem mid.pem leaf.pem > n1.pem",
                "cat leaf.pem root.pem mid.pem leaf.pem > n1.pem",
                "openssl crl2pkcs7 -nocrl -certfile mid.pem -certfile leaf.pem > n1.pem",
                "cat leaf-key.pem mid.pem leaf.pem > n1.pem; cp n1.pem n1-key.pem",
                "openssl x509 -in root.pem -outform DER > ca.pem")) {
            run(command);
            assertHandshakeSucceeds(command);
        }
    }

    @Test
    void incompleteFilesAreReportedWithTheirCause() throws Exception {
        createChain();
        run("cp leaf.pem n1.pem");
        assertThat(HandshakeCheck.findProblem(Tls.ofNode(dir, "n1"), "localhost"))
                .contains("intermediate certificate");
        assertThat(CertificateChains.findMissingIssuer(dir, "n1")).contains("issuer 'CN=mid': append it to n1.pem");
        run("cat n1-key.pem >> n1.pem; rm n1-key.pem");
        assertThatThrownBy(() -> Tls.ofNode(dir, "n1")).hasMessageEndingWith("move the key to n1-key.pem");
        run("head -n 3 leaf.pem | cat - mid.pem > n1.pem");
        assertThatThrownBy(() -> Tls.ofNode(dir, "n1")).hasMessageContaining("n1.pem is incomplete");
        run("openssl req -new -key leaf-key.pem -subj /CN=n1 > n1.pem");
        assertThatThrownBy(() -> Tls.ofNode(dir, "n1")).hasMessageEndingWith("CERTIFICATE REQUEST");
        issue("n1", "root", "subjectAltName=DNS:localhost\\nextendedKeyUsage=clientAuth");
        assertThat(HandshakeCheck.findProblem(Tls.ofNode(dir, "n1"), "localhost"))
                .contains("for other purposes");
    }

    @ParameterizedTest
    @CsvSource({"anyExtendedKeyUsage, true", "'serverAuth,clientAuth', true", "clientAuth, false"})
    void extendedKeyUsageDecidesWhetherPeerIsNode(String usage, boolean isNode) throws Exception {
        createSelfSignedCertificate("root", EC_KEY);
        issue("n1", "root", "extendedKeyUsage=" + usage);
        Certificate[] chain = CertificateChains.read(dir.resolve("n1.pem")).toArray(Certificate[]::new);
        SSLSession session = (SSLSession) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {SSLSession.class}, (proxy, method, args) -> chain);
        assertThat(Tls.isNode(session)).isEqualTo(isNode);
    }

    @Test
    void certificateSignedByIntermediateCaCarriesItsChain() throws Exception {
        createChain();
        run("cat root.pem mid.pem > ca.pem; cp mid-key.pem ca-key.pem; rm root-key.pem mid-key.pem");
        CertificateGenerator generator =
                new CertificateGenerator(dir, LocalDateTime.now().minusHours(1), 5);
        generator.renewCertificates(Map.of("n1", List.of("localhost")));
        assertThat(generator.caExpiryTimesMs()).as("no rotation has started").hasSize(1);
        assertThat(generator.listCertificatesSignedByOldCa()).isEmpty();
        run("cp root.pem ca.pem");
        assertHandshakeSucceeds("only the root is trusted");
    }

    @Test
    void onlyAVersionMismatchIsReportedAsOne() throws Exception {
        SSLEngine client = SSLContext.getDefault().createSSLEngine();
        client.setUseClientMode(true);
        client.setEnabledProtocols(new String[] {"TLSv1.2"});
        ByteBuffer hello = ByteBuffer.allocate(1 << 15);
        client.wrap(ByteBuffer.allocate(0), hello);
        assertThat(describeRejection(hello.flip())).startsWith("has no version of TLS in common");
        assertThat(describeRejection(ByteBuffer.wrap(new byte[] {0x16, 3, 3, 0, 4, 99, 0, 0, 0})))
                .startsWith("did not complete the TLS handshake (");
        assertThat(Tls.problem(new SSLException("handshake timed out")))
                .isEqualTo("did not complete the TLS handshake (handshake timed out)");
    }

    private static String describeRejection(ByteBuffer firstRecord) throws Exception {
        SSLEngine server = SSLContext.getDefault().createSSLEngine();
        server.setUseClientMode(false);
        server.setEnabledProtocols(new String[] {"TLSv1.3"});
        return Tls.problem(assertThrows(SSLException.class, () -> {
            server.unwrap(firstRecord, ByteBuffer.allocate(1 << 15));
            server.getDelegatedTask().run();
            server.wrap(ByteBuffer.allocate(0), ByteBuffer.allocate(1 << 15));
        }));
    }
}
