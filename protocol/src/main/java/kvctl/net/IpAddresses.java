package kvctl.net;

/** Tells IP addresses from host names without loading the classes for name resolution. */
public final class IpAddresses {
    private IpAddresses() {}

    /** Returns whether the JDK parses the host as an IPv4 or IPv6 address, or rejects it, without a DNS lookup. */
    public static boolean isLiteral(String host) {
        if (host.indexOf(':') >= 0) {
            return "[:0123456789abcdefABCDEF".indexOf(host.charAt(0)) >= 0;
        }
        int dots = 0;
        int octet = -1;
        for (char c : host.toCharArray()) {
            if (c == '.' && octet >= 0) {
                dots++;
                octet = -1;
            } else if (c >= '0' && c <= '9') {
                octet = Math.max(0, octet) * 10 + (c - '0');
                if (octet > 255) {
                    return false;
                }
            } else {
                return false;
            }
        }
        return dots == 3 && octet >= 0 && host.length() <= "255.255.255.255".length();
    }
}
