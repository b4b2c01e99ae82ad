package kvctl.cluster.local;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Properties;
import java.util.zip.CRC32;

/** The properties files of a cluster's directory: each ends with a sum, and one about processes names the directory it is for. */
final class PropertyFiles {
    /** Begins the last line of a properties file: the CRC32 of what is before it. */
    private static final String SUM = "sum=";

    private static final String MADE_IN = "made_in";

    private PropertyFiles() {}

    /**
     * A file about processes means nothing in a copy of its directory, for they belong to the original. The directories are
     * compared, not their paths: links give one directory several.
     *
     * @throws NoSuchFileException if {@code root} is such a copy
     */
    static Properties parseOwn(byte[] content, Path root) throws IOException {
        Properties properties = parse(content);
        String madeIn = properties.getProperty(MADE_IN, "");
        if (!madeIn.isEmpty() && Files.exists(Path.of(madeIn)) && !Files.isSameFile(Path.of(madeIn), root)) {
            throw new NoSuchFileException(root.toString(), null, "is a copy");
        }
        return properties;
    }

    static void storeOwn(Path file, Properties properties, Path root) throws IOException {
        properties.setProperty(MADE_IN, root.toAbsolutePath().toString());
        store(file, properties);
    }

    /** Files of older versions have no sum. */
    static Properties parse(byte[] content) throws IOException {
        String text = new String(content, StandardCharsets.ISO_8859_1);
        int end = text.lastIndexOf("\n" + SUM) + 1;
        if (end == 0 ? !text.endsWith("\n") : !text.substring(end).equals(sum(content, end))) {
            throw new IllegalArgumentException("it is not what was written");
        }
        Properties properties = new Properties();
        properties.load(new ByteArrayInputStream(content));
        return properties;
    }

    private static String sum(byte[] content, int end) {
        CRC32 crc = new CRC32();
        crc.update(content, 0, end);
        return SUM + Long.toHexString(crc.getValue()) + "\n";
    }

    static void store(Path file, Properties properties) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        properties.remove("sum");
        properties.store(bytes, null);
        bytes.writeBytes(sum(bytes.toByteArray(), bytes.size()).getBytes(StandardCharsets.ISO_8859_1));
        MirroredFile.write(file, bytes.toByteArray());
    }
}
