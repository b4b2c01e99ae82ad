package kvctl.client;

import java.net.IDN;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import kvctl.net.IpAddresses;

/**
 * Verifies that a server's certificate names the host that the client connected to (RFC 2818, section 3.1). The JDK
 * leaves this check to an {@code X509ExtendedTrustManager}, and one that an application supplies may omit it.
 */
final class HostNameCheck {
    private static final int DNS_NAME = 2;
    private static final int IP_ADDRESS = 7;
    private static final Pattern COMMON_NAME = Pattern.compile("(?:^|(?<!\\\\)[,+])CN=([^,+]*)");

    private HostNameCheck() {}

    static void verify(String host, SSLSession session) throws SSLPeerUnverifiedException {
        if (!(session.getPeerCertificates()[0] instanceof X509Certificate certificate) || !matches(host, certificate)) {
            throw new SSLPeerUnverifiedException("No subject alternative name matches " + host);
        }
    }

    static boolean matches(String host, X509Certificate certificate) {
        try {
            if (IpAddresses.isLiteral(host)) {
                String address = InetAddress.getByName(host).getHostAddress().replaceFirst("%.*", "");
                return listAlternativeNames(certificate, IP_ADDRESS).contains(address);
            }
            List<String> names = listAlternativeNames(certificate, DNS_NAME);
            Matcher commonName =
                    COMMON_NAME.matcher(certificate.getSubjectX500Principal().getName());
            if (names.isEmpty() && commonName.find()) {
                names.add(commonName.group(1));
            }
            return names.stream().anyMatch(name -> matchesDnsName(host, name));
        } catch (CertificateParsingException | UnknownHostException | IllegalArgumentException malformed) {
            return false;
        }
    }

    private static List<String> listAlternativeNames(X509Certificate certificate, int type)
            throws CertificateParsingException {
        List<String> names = new ArrayList<>();
        Collection<List<?>> entries = certificate.getSubjectAlternativeNames();
        for (List<?> entry : entries == null ? List.<List<?>>of() : entries) {
            if (entry.get(0).equals(type)) {
                names.add((String) entry.get(1));
            }
        }
        return names;
    }

    /** Compares a host with a name in a certificate. A wildcard stays within its label, and is invalid in the last one. */
    static boolean matchesDnsName(String host, String name) {
        String pattern = normalize(name);
        return pattern.lastIndexOf('*') <= pattern.lastIndexOf('.')
                && normalize(host).matches(Pattern.quote(pattern).replace("*", "\\E[^.]*\\Q"));
    }

    private static String normalize(String name) {
        return IDN.toASCII(name).toLowerCase(Locale.ROOT).replaceFirst("\\.$", "");
    }
}
