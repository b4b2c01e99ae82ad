package kvctl.protocol;

import java.io.BufferedInputStream;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.StringTokenizer;
import kvctl.platform.ProcFileSystem;
import org.jspecify.annotations.Nullable;

/**
 * A listening TCP socket on this host and the user who owns it. The information comes from {@code /proc/net}, so it is
 * available only on Linux.
 *
 * @param address the local address, in the kernel's hexadecimal notation
 * @param userId the user id of the listening process; 0 is root
 * @param inode the inode number of the socket
 */
public record ListeningSocket(String address, long userId, String inode) {
    private static final Path TCP4_TABLE = ProcFileSystem.resolve("net/tcp");
    private static final Path TCP6_TABLE = ProcFileSystem.resolve("net/tcp6");
    private static final String STATE_LISTEN = "0A";

    /**
     * Matches loopback addresses in the kernel's hexadecimal notation: 127.0.0.0/8, its IPv4-mapped IPv6 form, and ::1.
     */
    private static final String LOOPBACK_REGEX = "(0{16}FFFF0000)?.{6}7F|0{24}01000000";

    /**
     * The buffer size for reading the socket tables in {@code /proc/net}. It is deliberately smaller than one line,
     * because the kernel looks up as many sockets as it takes to fill the buffer, and that is slow.
     */
    private static final int READ_BUFFER_BYTES = 128;

    /**
     * Returns all sockets that listen on the port, on any address. Returns an empty list if the operating system does
     * not provide this information.
     */
    public static List<ListeningSocket> findListeners(int port) {
        List<ListeningSocket> all = new ArrayList<>();
        String suffix = ":" + toHex(port, 4);
        for (Path table : List.of(TCP4_TABLE, TCP6_TABLE)) {
            try {
                for (String line : Files.readAllLines(table, StandardCharsets.US_ASCII)) {
                    ListeningSocket socket = parseSocketTableLine(line, suffix);
                    if (socket != null) {
                        all.add(socket);
                    }
                }
            } catch (IOException e) {
                continue;
            }
        }
        return all;
    }

    /**
     * Returns the listening ports that other hosts can reach, keyed by socket inode. Returns an empty map if the
     * operating system does not provide this information.
     */
    public static Map<String, Integer> findNonLoopbackPorts() {
        Map<String, Integer> ports = new HashMap<>();
        for (Path table : List.of(TCP4_TABLE, TCP6_TABLE)) {
            try (InputStream in = new BufferedInputStream(new FileInputStream(table.toFile()), READ_BUFFER_BYTES)) {
                readSocketTableLine(in); // Skip the header line of the socket table.
                for (String line = readSocketTableLine(in);
                        line.contains(" " + STATE_LISTEN + " ");
                        line = readSocketTableLine(in)) {
                    ListeningSocket socket = parseSocketTableLine(line, "");
                    String[] addressAndPort = socket.address.split(":", 2);
                    if (!addressAndPort[0].matches(LOOPBACK_REGEX)) {
                        ports.put(socket.inode, Integer.parseInt(addressAndPort[1], 16));
                    }
                }
            } catch (IOException e) {
                continue;
            }
        }
        return ports;
    }

    /**
     * Parses one line of a socket table. Returns null unless the socket is listening and its local address field ends
     * with {@code suffix}, which selects the port.
     */
    private static @Nullable ListeningSocket parseSocketTableLine(String line, String suffix) {
        StringTokenizer tokens = new StringTokenizer(line);
        String[] fields = new String[tokens.countTokens()];
        for (int i = 0; i < fields.length; i++) {
            fields[i] = tokens.nextToken();
        }
        return fields.length > 9 && fields[1].endsWith(suffix) && fields[3].equals(STATE_LISTEN)
                ? new ListeningSocket(
                        fields[1].substring(0, fields[1].length() - suffix.length()),
                        Long.parseLong(fields[7]),
                        fields[9])
                : null;
    }

    /**
     * Returns the socket that listens on exactly the given address and port, or null if there is none. The socket
     * tables list listening sockets first, and reading stops at the first match, because the kernel needs milliseconds
     * to produce a whole table and a program may open many connections at once.
     */
    private static @Nullable ListeningSocket findExactListener(String hexAddress, int port) {
        String suffix = ":" + toHex(port, 4);
        for (Path table : List.of(TCP6_TABLE, TCP4_TABLE)) {
            try (InputStream in = new BufferedInputStream(new FileInputStream(table.toFile()), READ_BUFFER_BYTES)) {
                readSocketTableLine(in); // Skip the header line of the socket table.
                for (String line = readSocketTableLine(in);
                        line.contains(" " + STATE_LISTEN + " ");
                        line = readSocketTableLine(in)) {
                    ListeningSocket socket = parseSocketTableLine(line, suffix);
                    if (socket != null && socket.address.endsWith(hexAddress)) {
                        return socket;
                    }
                }
            } catch (IOException e) {
                continue;
            }
        }
        return null;
    }

    /** Reads the next line, or returns an empty string at the end of the stream. */
    private static String readSocketTableLine(InputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next >= 0 && next != '\n'; next = in.read()) {
            line.append((char) next);
        }
        return line.toString();
    }

    /**
     * Returns whether it is safe to send a secret to the given address. The result is false for a loopback address
     * whose port is not owned by the current user or root. While a node is down, any local user can bind its port, and
     * must not receive the token. The result is also false if the host cannot be resolved.
     *
     * @param host the IP address to which the connection was made. A host name is resolved again, which blocks and may
     *     yield another address.
     */
    public static boolean isTrustedEndpoint(String host, int port) {
        try {
            InetAddress address = InetAddress.getByName(host);
            if (!address.isLoopbackAddress() || !Files.exists(TCP4_TABLE)) {
                return true;
            }
            int currentUserId = (Integer) Files.getAttribute(ProcFileSystem.resolve("self"), "unix:uid");
            ListeningSocket exact = findExactListener(toKernelHex(address.getAddress()), port);
            return isOwnedByUserOrRoot(
                    currentUserId, exact == null ? findListeners(port) : List.of(exact), address.getAddress());
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Returns whether connections to the address go to a socket owned by the given user or by root. A socket bound to
     * the exact address takes precedence over sockets bound to the wildcard address.
     */
    static boolean isOwnedByUserOrRoot(long userId, List<ListeningSocket> listeners, byte[] address) {
        String hexAddress = toKernelHex(address);
        List<ListeningSocket> owners = listeners.stream()
                .filter(each -> each.address.endsWith(hexAddress))
                .toList();
        if (owners.isEmpty()) {
            owners = listeners.stream()
                    .filter(each -> each.address.chars().allMatch(digit -> digit == '0'))
                    .toList();
        }
        return !owners.isEmpty() && owners.stream().allMatch(each -> each.userId == userId || each.userId == 0);
    }

    private static String toKernelHex(byte[] address) {
        StringBuilder digits = new StringBuilder();
        for (int i = 0; i < address.length; i++) {
            // The kernel prints each 32-bit word in little-endian order.
            digits.append(toHex(address[i / 4 * 4 + 3 - i % 4] & 0xff, 2));
        }
        return digits.toString();
    }

    /** Formats a number without {@code String.format}, which is slow to initialize. */
    private static String toHex(int value, int digits) {
        return Integer.toHexString(value | (1 << (4 * digits))).substring(1).toUpperCase(Locale.ROOT);
    }
}
