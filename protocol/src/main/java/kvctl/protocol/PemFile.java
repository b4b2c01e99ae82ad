package kvctl.protocol;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The certificates and private keys in a PEM file (RFC 7468). Only the blocks are read, and they are ASCII, so the
 * encoding of the file, its byte order marks, its line endings and any text around the blocks do not matter. That also
 * holds for a file that was concatenated from files in different encodings. Immutable.
 */
public final class PemFile {
    /** Allows for a bundle of all public CAs, even in UTF-16. */
    private static final int MAX_FILE_BYTES = 4 << 20;

    /** Matches the first line of a block that has not been commented out. */
    private static final Pattern BEGIN_LINE = Pattern.compile("(?<!#|# )-----BEGIN ([A-Z0-9 #]+)-----");

    /** Matches white space, line breaks that are escaped as in JSON, and non-ASCII bytes such as no-break spaces. */
    private static final Pattern IGNORED_IN_BLOCK = Pattern.compile("\\s|\\\\[rn]|[^\\p{ASCII}]");

    private final Path path;
    private final byte[] bytes;
    private final List<Block> blocks = new ArrayList<>();

    /** The label of a block, such as {@code CERTIFICATE}, and the text between its first and last lines. */
    public record Block(String label, String body) {
        boolean isPrivateKey() {
            return label.endsWith("PRIVATE KEY");
        }

        boolean hasCertificates() {
            return label.endsWith("CERTIFICATE") || label.startsWith("PKCS") || label.equals("CMS");
        }

        /**
         * Returns the block's binary content.
         *
         * @throws IllegalArgumentException if the body is not valid Base64
         */
        byte[] decode() {
            return Base64.getDecoder().decode(IGNORED_IN_BLOCK.matcher(body).replaceAll(""));
        }
    }

    private PemFile(Path path, byte[] bytes) {
        this.path = path;
        this.bytes = bytes;
    }

    /**
     * Reads a file and finds its blocks.
     *
     * @throws IOException if the file is unreadable, or if one of its blocks has no last line
     */
    public static PemFile read(Path path) throws IOException {
        PemFile file = new PemFile(path, SmallFiles.read(path, MAX_FILE_BYTES));
        String text = file.text();
        Matcher begin = BEGIN_LINE.matcher(text);
        while (begin.find()) {
            String endLine = "-----END " + begin.group(1) + "-----";
            int end = text.indexOf("-----", begin.end());
            if (!text.startsWith(endLine, end)) {
                throw new IOException(path + " is incomplete: the line " + endLine + " is missing");
            }
            file.blocks.add(new Block(begin.group(1), text.substring(begin.end(), end)));
        }
        return file;
    }

    /** Returns the content without zero bytes, which turns the ASCII characters of UTF-16 into single bytes. */
    private String text() {
        return new String(bytes, StandardCharsets.ISO_8859_1).replace("\0", "");
    }

    public List<Block> privateKeys() {
        return blocks.stream().filter(Block::isPrivateKey).toList();
    }

    /** Returns the first private key. If there is none, returns the whole text as a block with an empty label. */
    public Block firstPrivateKey() {
        List<Block> keys = privateKeys();
        return keys.isEmpty() ? new Block("", text()) : keys.get(0);
    }

    public boolean endsWithCertificate() {
        return !blocks.isEmpty() && blocks.getLast().hasCertificates();
    }

    /**
     * Returns the certificates in the order of the file. A file without blocks is read as binary (DER).
     *
     * @throws IOException if there is no certificate, or if one is corrupt
     */
    public List<X509Certificate> certificates() throws IOException {
        List<X509Certificate> certificates = new ArrayList<>();
        try {
            if (blocks.isEmpty()) {
                parseCertificates(bytes, certificates);
            }
            for (Block block : blocks) {
                if (block.hasCertificates()) {
                    parseCertificates(block.decode(), certificates);
                }
            }
        } catch (CertificateException | IllegalArgumentException e) {
            String problem = blocks.isEmpty() ? "no certificate in PEM format" : "a corrupt certificate";
            throw new IOException(path + " contains " + problem + " (" + e.getMessage() + ")", e);
        }
        if (certificates.isEmpty()) {
            throw new IOException(path + " contains no certificate"
                    + (blocks.isEmpty()
                            ? ""
                            : ", but a block of the type " + blocks.get(0).label()));
        }
        return certificates;
    }

    private static void parseCertificates(byte[] der, List<X509Certificate> target) throws CertificateException {
        for (Certificate each :
                CertificateFactory.getInstance("X.509").generateCertificates(new ByteArrayInputStream(der))) {
            target.add((X509Certificate) each);
        }
    }
}
