package kvctl.protocol;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Builds certificate chains in the order that TLS requires: the leaf certificate first, and each certificate followed
 * by that of its issuer. Certificate authorities (CAs) deliver them in any order. Stateless.
 */
public final class CertificateChains {
    private CertificateChains() {}

    public static long expiryMs(X509Certificate certificate) {
        return certificate.getNotAfter().toInstant().toEpochMilli();
    }

    /** Reads the chain in a file. Duplicates and certificates that are not part of the chain are left out. */
    public static List<X509Certificate> read(Path file) throws IOException {
        List<X509Certificate> all = PemFile.read(file).certificates();
        List<X509Certificate> chain = new ArrayList<>(List.of(findLeaf(all)));
        while (!isSelfIssued(last(chain))) {
            X509Certificate issuer = all.stream()
                    .filter(each -> namesAsIssuer(last(chain), each) && !chain.contains(each))
                    .findFirst()
                    .orElse(null);
            if (issuer == null) {
                break;
            }
            chain.add(issuer);
        }
        return chain;
    }

    /** Returns the first certificate that is not a CA's, or else the first one that issued none of the others. */
    public static X509Certificate findLeaf(List<X509Certificate> certificates) {
        X509Certificate lowestCa = null;
        for (X509Certificate each : certificates) {
            boolean isIssuer = false;
            for (X509Certificate other : certificates) {
                isIssuer |= !isSelfIssued(other) && namesAsIssuer(other, each);
            }
            if (!isIssuer && each.getBasicConstraints() < 0) {
                return each;
            }
            lowestCa = lowestCa == null && !isIssuer ? each : lowestCa;
        }
        return lowestCa == null ? certificates.get(0) : lowestCa;
    }

    /**
     * Returns the chain extended by the intermediate CAs that it is missing and that are among {@code authorities}. The
     * other end of a connection may know only the root CA.
     */
    public static List<X509Certificate> withIntermediates(
            List<X509Certificate> chain, List<X509Certificate> authorities) {
        return extend(
                chain, authorities.stream().filter(each -> !isSelfIssued(each)).toList());
    }

    /** Returns the chain extended by its issuers among the candidates. If a CA was renewed, the latest expiry wins. */
    public static List<X509Certificate> extend(List<X509Certificate> chain, List<X509Certificate> candidates) {
        List<X509Certificate> extended = new ArrayList<>(chain);
        while (!isSelfIssued(last(extended))) {
            X509Certificate issuer = null;
            for (X509Certificate each : candidates) {
                boolean expiresLater = issuer == null || expiryMs(each) > expiryMs(issuer);
                if (expiresLater && !extended.contains(each) && isSignedBy(last(extended), each)) {
                    issuer = each;
                }
            }
            if (issuer == null) {
                break;
            }
            extended.add(issuer);
        }
        return extended;
    }

    /**
     * Returns a description of the issuer that is missing between {@code NAME.pem} and {@code ca.pem}, with the remedy,
     * or null if the chain leads to a CA in {@code ca.pem}.
     */
    public static @Nullable String findMissingIssuer(Path directory, String name) throws IOException {
        Path file = directory.resolve(name + ".pem");
        List<X509Certificate> chain = read(file);
        for (X509Certificate authority :
                PemFile.read(directory.resolve("ca.pem")).certificates()) {
            if (chain.stream().anyMatch(each -> each.equals(authority) || namesAsIssuer(each, authority))) {
                return null;
            }
        }
        String issuer = last(chain).getIssuerX500Principal().getName();
        return isSelfIssued(last(chain))
                ? file + " is from the authority '" + issuer + "', which is not in ca.pem"
                : file + " needs the certificate of the issuer '" + issuer + "': append it to " + name
                        + ".pem if it is an intermediate authority, or to ca.pem if it is a root";
    }

    private static boolean isSignedBy(X509Certificate certificate, X509Certificate issuer) {
        if (!namesAsIssuer(certificate, issuer)) {
            return false;
        }
        try {
            certificate.verify(issuer.getPublicKey());
            return true;
        } catch (GeneralSecurityException e) {
            return false; // Another CA has the same name.
        }
    }

    private static boolean namesAsIssuer(X509Certificate certificate, X509Certificate issuer) {
        return certificate.getIssuerX500Principal().equals(issuer.getSubjectX500Principal());
    }

    private static boolean isSelfIssued(X509Certificate certificate) {
        return namesAsIssuer(certificate, certificate);
    }

    private static X509Certificate last(List<X509Certificate> chain) {
        return chain.getLast();
    }
}
