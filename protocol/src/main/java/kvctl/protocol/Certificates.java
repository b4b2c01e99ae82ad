package kvctl.protocol;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.SecureRandom;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.LocalDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import javax.security.auth.x500.X500Principal;

/**
 * Generates the PEM files that {@link Tls} reads, using the JDK's keytool: a certificate authority (CA) and the
 * certificates that it signs. This is intended for experiments and small clusters. Users who already have a CA only
 * need to use the same file names.
 *
 * <p>The signing CA is the first certificate in {@code ca.pem}, together with the first key in {@code ca-key.pem}.
 * During a CA rotation, the key and certificate of the pending CA, which does not sign yet, are stored after that key,
 * so that only one file has to be kept secret.
 */
public final class Certificates {
    /** The base name of the certificate authority's files, {@code ca.pem} and {@code ca-key.pem}. */
    public static final String CA = "ca";

    /**
     * How many days longer a CA is valid than the first certificates that it signs, so that clients can keep their
     * {@code ca.pem} when those certificates are renewed.
     */
    private static final int AUTHORITY_MORE_DAYS = 3650;

    private static final List<String> OF_AUTHORITY =
            List.of("-ext", "bc:c=ca:true,pathlen:0", "-ext", "ku:c=keyCertSign");
    private static final String KEY_BEGINS = "-----BEGIN PRIVATE KEY-----";
    private static final String CERTIFICATE_BEGINS = "-----BEGIN CERTIFICATE-----";
    private static final DateTimeFormatter START = DateTimeFormatter.ofPattern("yyyy/MM/dd HH:mm:ss");

    /**
     * The password of the temporary key store. It need not be secret, because the file exists only briefly, in a
     * directory that only its owner can access.
     */
    private static final String PASSWORD = "nothing to hide";

    private static final String PASSWORD_VARIABLE = "KVCTL_KEYSTORE";

    private final Path folder;
    private final LocalDateTime from;
    private final int days;

    /** Thrown when a certificate has to be signed but the directory does not contain the CA's private key. */
    public static final class NoKey extends IOException {
        private static final long serialVersionUID = 1;

        NoKey(Path file) {
            super(file + " is missing");
        }
    }

    /** A private key and its certificate. */
    private record Pair(PrivateKey key, X509Certificate certificate) {
        String keyText() {
            return pem("PRIVATE KEY", key.getEncoded());
        }
    }

    /** An operation that uses a temporary PKCS #12 key store file. */
    private interface Work<T> {
        T with(Path store) throws IOException, GeneralSecurityException;
    }

    /**
     * Creates a generator that writes certificates with the given validity period to a directory.
     *
     * @param directory the certificate directory, which is created if it does not exist
     * @param validFrom the start of the validity period, in local time
     * @param validityDays the length of the validity period in days
     */
    public Certificates(Path folder, LocalDateTime from, int days) {
        this.folder = folder;
        this.from = from;
        this.days = days;
    }

    /**
     * Creates the certificates that do not exist yet. They are signed by the existing CA, if there is one.
     *
     * @param hostsByName the host names and IP addresses of each node, by node name; the list is empty for a client
     * @return the names of the certificates that were created
     * @throws IOException with a one-line message for the user
     */
    public List<String> make(Map<String, List<String>> hostsOf) throws IOException {
        Map<String, List<String>> missing = new LinkedHashMap<>(hostsOf);
        missing.keySet().removeIf(name -> Files.exists(certificate(name)));
        return renew(missing);
    }

    /** Creates certificates like {@link #createMissing}, but also replaces those that already exist. */
    public List<String> renew(Map<String, List<String>> hostsOf) throws IOException {
        Files.createDirectories(folder);
        List<String> made = new ArrayList<>();
        return inStore(store -> {
            if (!Files.exists(certificate(CA))) {
                write(CA, keytool(store, CA, days + AUTHORITY_MORE_DAYS, OF_AUTHORITY));
                made.add(CA);
            }
            if (!hostsOf.isEmpty()) {
                sign(store, signer(), hostsOf);
            }
            made.addAll(hostsOf.keySet());
            return made;
        });
    }

    /**
     * Returns the expiry times of the CAs in {@code ca.pem} in epoch milliseconds, starting with the signing CA.
     * Returns an empty list if the file does not exist.
     */
    public List<Long> authorityEnds() throws IOException {
        return Files.exists(certificate(CA))
                ? authorities().stream().map(Tls::endMs).toList()
                : List.of();
    }

    /** Returns whether a new CA has been added for a rotation but does not sign certificates yet. */
    public boolean hasNextAuthority() throws IOException {
        return nextAuthority() != null;
    }

    /**
     * Starts a CA rotation by adding a new CA to {@code ca.pem}, after the signing CA. Repeating the call does not add
     * another one.
     */
    public void addAuthority() throws IOException {
        Pair next = nextAuthority();
        if (next == null) {
            // TLS implementations select a CA by its subject name, so each CA needs a unique one.
            String name = CA + "-" + Long.toHexString(new SecureRandom().nextLong());
            next = inStore(store -> keytool(store, name, days + AUTHORITY_MORE_DAYS, OF_AUTHORITY));
            String both = signer().keyText() + next.keyText() + text(List.of(next.certificate()));
            replace(key(CA), both, true);
        }
        Set<X509Certificate> all = new LinkedHashSet<>(authorities());
        all.add(next.certificate());
        replace(certificate(CA), text(all), false);
    }

    /**
     * Reissues all certificates with the pending CA and makes it the signing CA. The call can safely be repeated if it
     * was interrupted.
     */
    public void switchAuthority(Map<String, List<String>> hostsOf) throws IOException {
        Pair next = Objects.requireNonNull(nextAuthority());
        inStore(store -> sign(store, next, hostsOf));
        Set<X509Certificate> all = new LinkedHashSet<>(List.of(next.certificate()));
        all.addAll(authorities());
        replace(certificate(CA), text(all), false);
        replace(key(CA), next.keyText(), true);
    }

    /** Returns the names of the certificates in the directory that were issued by an older CA than the signing one. */
    public List<String> ofOlderAuthorities() throws IOException {
        X500Principal signer = authorities().get(0).getSubjectX500Principal();
        Set<String> names = new TreeSet<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(folder, "*.pem")) {
            for (Path file : files) {
                String name = file.getFileName().toString().replaceFirst("\\.pem$", "");
                if (Files.exists(key(name))
                        && !read(file).get(0).getIssuerX500Principal().equals(signer)) {
                    names.add(name);
                }
            }
        }
        return List.copyOf(names);
    }

    /** Removes all CAs except the signing one from {@code ca.pem}. */
    public void dropOlderAuthorities() throws IOException {
        replace(certificate(CA), text(authorities().subList(0, 1)), false);
    }

    private Path certificate(String name) {
        return folder.resolve(name + ".pem");
    }

    private Path key(String name) {
        return folder.resolve(name + "-key.pem");
    }

    private List<X509Certificate> authorities() throws IOException {
        return read(certificate(CA));
    }

    private static List<X509Certificate> read(Path file) throws IOException {
        try {
            return Tls.certificates(file);
        } catch (GeneralSecurityException e) {
            throw new IOException(file + " can't be used: " + e.getMessage(), e);
        }
    }

    private String authorityKeys() throws IOException {
        if (!Files.exists(key(CA))) {
            throw new NoKey(key(CA));
        }
        return Files.readString(key(CA));
    }

    private Pair signer() throws IOException {
        return pair(authorityKeys(), authorities().get(0));
    }

    /** Returns the CA that was added for a rotation but does not sign yet, or null if there is none. */
    private Pair nextAuthority() throws IOException {
        String keys = authorityKeys();
        int keyAt = keys.lastIndexOf(KEY_BEGINS);
        int certificateAt = keys.indexOf(CERTIFICATE_BEGINS, keyAt);
        if (keyAt == keys.indexOf(KEY_BEGINS) || certificateAt < 0) {
            return null;
        }
        try {
            InputStream in =
                    new ByteArrayInputStream(keys.substring(certificateAt).getBytes(StandardCharsets.UTF_8));
            return pair(keys.substring(keyAt), (X509Certificate)
                    CertificateFactory.getInstance("X.509").generateCertificate(in));
        } catch (GeneralSecurityException e) {
            throw new IOException(key(CA) + " can't be used: " + e.getMessage(), e);
        }
    }

    private Pair pair(String key, X509Certificate certificate) throws IOException {
        return new Pair(Tls.key(key, key(CA), certificate.getPublicKey().getAlgorithm()), certificate);
    }

    private static <T> T inStore(Work<T> work) throws IOException {
        Path temp = Files.createTempDirectory("kvctl-certs");
        Path store = temp.resolve("store.p12");
        try {
            return work.with(store);
        } catch (GeneralSecurityException e) {
            throw new IOException("can't make certificates: " + e.getMessage(), e);
        } finally {
            Files.deleteIfExists(store);
            Files.delete(temp);
        }
    }

    /**
     * Issues certificates with the given CA and writes their files. No existing file is replaced until all certificates
     * have been generated.
     */
    private Map<String, Pair> sign(Path store, Pair authority, Map<String, List<String>> hostsOf)
            throws IOException, GeneralSecurityException {
        KeyStore keys = KeyStore.getInstance("PKCS12");
        keys.load(null, null);
        keys.setKeyEntry(CA, authority.key(), PASSWORD.toCharArray(), new Certificate[] {authority.certificate()});
        try (OutputStream out = Files.newOutputStream(store)) {
            keys.store(out, PASSWORD.toCharArray());
        }
        Map<String, Pair> made = new LinkedHashMap<>();
        for (Map.Entry<String, List<String>> each : hostsOf.entrySet()) {
            made.put(each.getKey(), keytool(store, each.getKey(), days, signed(each.getValue())));
        }
        for (Map.Entry<String, Pair> each : made.entrySet()) {
            write(each.getKey(), each.getValue());
        }
        return made;
    }

    private static List<String> signed(List<String> hosts) {
        List<String> words = new ArrayList<>(List.of("-signer", CA, "-ext", "ku:c=digitalSignature"));
        words.addAll(List.of("-ext", hosts.isEmpty() ? "eku=clientAuth" : "eku=serverAuth,clientAuth"));
        if (!hosts.isEmpty()) {
            List<String> names = hosts.stream()
                    .map(host -> (host.matches("[0-9.]+|.*:.*") ? "ip:" : "dns:") + host)
                    .toList();
            words.addAll(List.of("-ext", "san=" + String.join(",", names)));
        }
        return words;
    }

    private Pair keytool(Path store, String name, int validDays, List<String> more)
            throws IOException, GeneralSecurityException {
        List<String> words = new ArrayList<>();
        words.add(Path.of(System.getProperty("java.home"), "bin", "keytool").toString());
        words.addAll(List.of("-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-genkeypair", "-alias", name));
        // Key stretching would take a third of the time, and the key store password is not secret anyway.
        for (String use : List.of("keyPbe", "certPbe", "mac")) {
            words.add("-J-Dkeystore.pkcs12." + use + "IterationCount=1");
        }
        words.addAll(List.of("-keyalg", "EC", "-groupname", "secp256r1", "-dname", "CN=" + name + ", O=kvctl"));
        words.addAll(List.of("-storetype", "PKCS12", "-keystore", store.toString()));
        words.addAll(List.of("-storepass:env", PASSWORD_VARIABLE));
        words.addAll(List.of("-startdate", START.format(from), "-validity", Integer.toString(validDays)));
        words.addAll(more);
        ProcessBuilder builder = new ProcessBuilder(words).redirectErrorStream(true);
        builder.environment().put(PASSWORD_VARIABLE, PASSWORD);
        Process process = builder.start();
        String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        try {
            if (process.waitFor() != 0) {
                throw new IOException("keytool made no certificate for " + name + ": " + said.strip());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
        KeyStore keys = KeyStore.getInstance("PKCS12");
        try (InputStream in = Files.newInputStream(store)) {
            keys.load(in, PASSWORD.toCharArray());
        }
        return new Pair(
                (PrivateKey) keys.getKey(name, PASSWORD.toCharArray()), (X509Certificate) keys.getCertificate(name));
    }

    private void write(String name, Pair pair) throws IOException {
        replace(key(name), pair.keyText(), true);
        replace(certificate(name), text(List.of(pair.certificate())), false);
    }

    /** Replaces a file atomically, because nodes and clients may read it at any time. */
    private void replace(Path path, String text, boolean isSecret) throws IOException {
        Path file = SymbolicLinks.resolve(path);
        Path next = file.resolveSibling("." + file.getFileName() + ".new");
        Files.deleteIfExists(next);
        Files.createFile(next, isSecret ? forItsUserOnly() : new FileAttribute<?>[0]);
        Files.writeString(next, text, StandardOpenOption.WRITE, StandardOpenOption.SYNC);
        Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
    }

    private static String text(Collection<X509Certificate> certificates) throws IOException {
        StringBuilder text = new StringBuilder();
        try {
            for (X509Certificate each : certificates) {
                text.append(pem("CERTIFICATE", each.getEncoded()));
            }
        } catch (GeneralSecurityException e) {
            throw new IOException("can't write a certificate: " + e.getMessage(), e);
        }
        return text.toString();
    }

    private static String pem(String what, byte[] der) {
        String lines = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(der);
        return "-----BEGIN " + what + "-----\n" + lines + "\n-----END " + what + "-----\n";
    }

    private FileAttribute<?>[] forItsUserOnly() {
        return folder.getFileSystem().supportedFileAttributeViews().contains("posix")
                ? new FileAttribute<?>[] {
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))
                }
                : new FileAttribute<?>[0];
    }
}
