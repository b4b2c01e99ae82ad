package kvctl.protocol;

import java.io.BufferedInputStream;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Who listens on a port of this machine; known on Linux only.
 *
 * @param address in hexadecimal, as the system keeps it
 * @param userId of the process; 0: root
 * @param inode of its socket
 */
public record PortOwner(String address, long userId, String inode) {
    private static final Path TABLE = Path.of("/proc/net/tcp");
    private static final Path TABLE_6 = Path.of("/proc/net/tcp6");
    private static final String LISTENING = "0A";

    /** 127.0.0.0/8, also as an address of IPv6, and ::1. */
    private static final String LOOPBACK = "(0{16}FFFF0000)?.{6}7F|0{24}01000000";

    /** The size of a read, less than a line has: the system looks for as many sockets as fill it. */
    private static final int PIECE_BYTES = 128;

    /** All who listen on the port, on whichever address; empty where the system does not tell. */
    public static List<PortOwner> listeners(int port) {
        List<PortOwner> all = new ArrayList<>();
        String suffix = String.format(Locale.ROOT, ":%04X", port);
        for (Path table : List.of(TABLE, TABLE_6)) {
            try {
                for (String line : Files.readAllLines(table, StandardCharsets.US_ASCII)) {
                    PortOwner found = of(line, suffix);
                    if (found != null) {
                        all.add(found);
                    }
                }
            } catch (IOException e) {
                continue;
            }
        }
        return all;
    }

    /** The ports on which other machines reach this one, by the inode of their socket; empty where the system does not tell. */
    public static Map<String, Integer> exposed() {
        Map<String, Integer> ports = new HashMap<>();
        for (Path table : List.of(TABLE, TABLE_6)) {
            try (InputStream in = new BufferedInputStream(new FileInputStream(table.toFile()), PIECE_BYTES)) {
                line(in); // the names of the columns
                for (String line = line(in); line.contains(" " + LISTENING + " "); line = line(in)) {
                    PortOwner found = of(line, "");
                    String[] place = found.address.split(":", 2);
                    if (!place[0].matches(LOOPBACK)) {
                        ports.put(found.inode, Integer.parseInt(place[1], 16));
                    }
                }
            } catch (IOException e) {
                continue;
            }
        }
        return ports;
    }

    /** The socket of a line if it listens on a port with that ending, else null. */
    private static PortOwner of(String line, String suffix) {
        String[] fields = line.strip().split("\\s+");
        return fields.length > 9 && fields[1].endsWith(suffix) && fields[3].equals(LISTENING)
                ? new PortOwner(
                        fields[1].substring(0, fields[1].length() - suffix.length()),
                        Long.parseLong(fields[7]),
                        fields[9])
                : null;
    }

    /**
     * The one who listens on the port at that very address, or null. The tables begin with sockets that listen, and are read only as far
     * as he stands: to come to their end takes the system milliseconds, and a program may open many connections at once.
     */
    private static PortOwner listener(String exact, int port) {
        String suffix = String.format(Locale.ROOT, ":%04X", port);
        for (Path table : List.of(TABLE_6, TABLE)) {
            try (InputStream in = new BufferedInputStream(new FileInputStream(table.toFile()), PIECE_BYTES)) {
                line(in); // the names of the columns
                for (String line = line(in); line.contains(" " + LISTENING + " "); line = line(in)) {
                    PortOwner found = of(line, suffix);
                    if (found != null && found.address.endsWith(exact)) {
                        return found;
                    }
                }
            } catch (IOException e) {
                continue;
            }
        }
        return null;
    }

    /** The next line; empty at the end. */
    private static String line(InputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next >= 0 && next != '\n'; next = in.read()) {
            line.append((char) next);
        }
        return line.toString();
    }

    /**
     * False if the address is one of this machine that only it reaches, and its port is not held by this user or root. A
     * node that is down leaves its port to anybody, who must not be told a secret.
     */
    public static boolean isOurs(String host, int port) {
        try {
            InetAddress address = InetAddress.getByName(host);
            if (!address.isLoopbackAddress() || !Files.exists(TABLE)) {
                return true;
            }
            int self = (Integer) Files.getAttribute(Path.of("/proc/self"), "unix:uid");
            PortOwner exact = listener(hexadecimal(address.getAddress()), port);
            return isHeldBy(self, exact == null ? listeners(port) : List.of(exact), address.getAddress());
        } catch (UnknownHostException e) {
            return true; // Nobody will be reached.
        } catch (IOException e) {
            return false;
        }
    }

    /** Who listens on the very address gets its connections; only without him those that listen on all. */
    static boolean isHeldBy(long userId, List<PortOwner> listeners, byte[] address) {
        String exact = hexadecimal(address);
        List<PortOwner> holders =
                listeners.stream().filter(each -> each.address.endsWith(exact)).toList();
        if (holders.isEmpty()) {
            holders = listeners.stream()
                    .filter(each -> each.address.chars().allMatch(digit -> digit == '0'))
                    .toList();
        }
        return !holders.isEmpty() && holders.stream().allMatch(each -> each.userId == userId || each.userId == 0);
    }

    private static String hexadecimal(byte[] address) {
        StringBuilder digits = new StringBuilder();
        for (int i = 0; i < address.length; i++) {
            digits.append(String.format(
                    Locale.ROOT, "%02X", address[i / 4 * 4 + 3 - i % 4])); // Words of four bytes, the last first.
        }
        return digits.toString();
    }
}
