package kvctl.cluster.local;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Properties;
import java.util.TreeSet;
import java.util.zip.CRC32;

/**
 * Reads and writes the properties files in a cluster's directory. Each file ends with a checksum, and a file that
 * refers to processes also records the directory that it belongs to.
 */
final class PropertyFiles {
    /** The prefix of a properties file's last line, which holds the CRC32 of the preceding content. */
    private static final String CHECKSUM_PREFIX = "sum=";

    private static final String ORIGIN_KEY = "made_in";

    private PropertyFiles() {}

    /**
     * Parses a file that refers to processes, and checks that it was written for the directory {@code root}. In a copy
     * of the directory the file is invalid, because the processes belong to the original. The directories are compared
     * by identity rather than by path, because symbolic links can give a directory several paths.
     *
     * @throws NoSuchFileException if {@code root} is a copy of the original directory
     */
    static Properties parseAndVerifyDirectoryPath(byte[] content, Path root) throws IOException {
        Properties properties = parse(content);
        String origin = properties.getProperty(ORIGIN_KEY, "");
        if (!origin.isEmpty() && Files.exists(Path.of(origin)) && !Files.isSameFile(Path.of(origin), root)) {
            throw new NoSuchFileException(root.toString(), null, "is a copy");
        }
        return properties;
    }

    static void storeWithDirectoryPath(Path file, Properties properties, Path root) throws IOException {
        properties.setProperty(ORIGIN_KEY, root.toAbsolutePath().toString());
        store(file, properties);
    }

    /**
     * Parses a properties file and verifies its checksum. Files written by older releases have no checksum and are
     * accepted.
     */
    static Properties parse(byte[] content) throws IOException {
        String text = new String(content, StandardCharsets.ISO_8859_1);
        // The line break before the checksum is not part of the search, because it may be the corrupt byte. A value
        // cannot contain the prefix, because its equals signs are escaped.
        int end = text.lastIndexOf(CHECKSUM_PREFIX);
        if (end < 0 ? !text.endsWith("\n") : !text.substring(end).equals(checksumLine(content, end))) {
            throw new IllegalArgumentException("it is truncated or has a wrong checksum");
        }
        Properties properties = new Properties();
        properties.load(new ByteArrayInputStream(content));
        return properties;
    }

    static boolean hasChecksum(byte[] content) {
        return new String(content, StandardCharsets.ISO_8859_1).contains(CHECKSUM_PREFIX);
    }

    private static String checksumLine(byte[] content, int end) {
        CRC32 crc = new CRC32();
        crc.update(content, 0, end);
        return CHECKSUM_PREFIX + Long.toHexString(crc.getValue()) + "\n";
    }

    static void store(Path file, Properties properties) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        properties.remove("sum");
        // Properties.store would add the date, whose time zone names take longer to load than the rest of a command.
        for (String name : new TreeSet<>(properties.stringPropertyNames())) {
            bytes.writeBytes((escape(name) + "=" + escape(properties.getProperty(name)) + "\n")
                    .getBytes(StandardCharsets.US_ASCII));
        }
        bytes.writeBytes(checksumLine(bytes.toByteArray(), bytes.size()).getBytes(StandardCharsets.ISO_8859_1));
        MirroredFile.write(file, bytes.toByteArray());
    }

    private static String escape(String text) {
        StringBuilder escaped = new StringBuilder();
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (c < ' ' || c > '~') {
                escaped.append("\\u").append(HexFormat.of().toHexDigits(c));
            } else {
                escaped.append("\\=:#! ".indexOf(c) < 0 ? "" : "\\").append(c);
            }
        }
        return escaped.toString();
    }
}
