package kvctl.protocol;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.interfaces.RSAKey;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Arrays;

/**
 * Parses an unencrypted private key in PEM format and verifies that it belongs to a certificate. The key may be in
 * PKCS #8 ({@code PRIVATE KEY}), PKCS #1 ({@code RSA PRIVATE KEY}) or SEC 1 ({@code EC PRIVATE KEY}) format.
 */
public final class PrivateKeyParser {
    private static final int DER_OCTET_STRING = 0x04;
    private static final int DER_SEQUENCE = 0x30;
    private static final byte[] DER_INTEGER_ZERO = {0x02, 0x01, 0x00};

    private PrivateKeyParser() {}

    /**
     * Returns the private key in a block of {@code keyFile}.
     *
     * @param publicKey the public key of the certificate in {@code certificateFile}
     * @throws IOException if there is no such key, or if it is encrypted or does not match the certificate
     */
    public static PrivateKey parse(PemFile.Block block, Path keyFile, PublicKey publicKey, Path certificateFile)
            throws IOException {
        String label = block.label();
        if (label.startsWith("ENCRYPTED") || block.body().contains("Proc-Type: 4,ENCRYPTED")) {
            throw new IOException(keyFile + " is encrypted with a passphrase, which 'openssl pkey' can remove");
        }
        if (label.startsWith("OPENSSH")) {
            throw new IOException(keyFile + " is in OpenSSH format, which 'ssh-keygen -p -m PKCS8' can convert");
        }
        String noKey = keyFile + " contains no private key in PEM format for " + certificateFile;
        try {
            byte[] der = block.decode();
            boolean isPkcs8 = !label.startsWith("EC ") && !label.startsWith("RSA ");
            PrivateKey key = KeyFactory.getInstance(publicKey.getAlgorithm())
                    .generatePrivate(new PKCS8EncodedKeySpec(isPkcs8 ? der : wrapInPkcs8(der, publicKey)));
            if (!isKeyPair(key, publicKey)) {
                throw new InvalidKeySpecException("the key belongs to another certificate");
            }
            return key;
        } catch (IllegalArgumentException e) {
            throw new IOException(label.isEmpty() ? noKey : keyFile + " contains a corrupt private key", e);
        } catch (GeneralSecurityException e) {
            throw new IOException(
                    label.isEmpty()
                            ? noKey
                            : "the private key in " + keyFile + " does not match the certificate in " + certificateFile,
                    e);
        }
    }

    private static boolean isKeyPair(PrivateKey privateKey, PublicKey publicKey) throws GeneralSecurityException {
        if (privateKey instanceof RSAKey rsaPrivate && publicKey instanceof RSAKey rsaPublic) {
            return rsaPrivate.getModulus().equals(rsaPublic.getModulus());
        }
        Signature signature = Signature.getInstance(
                switch (publicKey.getAlgorithm()) {
                    case "EC" -> "SHA256withECDSA";
                    case "DSA" -> "SHA256withDSA";
                    default -> publicKey.getAlgorithm();
                });
        signature.initSign(privateKey);
        signature.update(publicKey.getEncoded());
        byte[] signed = signature.sign();
        signature.initVerify(publicKey);
        signature.update(publicKey.getEncoded());
        return signature.verify(signed);
    }

    /**
     * Converts a PKCS #1 or SEC 1 key to PKCS #8, the only format that the JDK reads. PKCS #8 adds a version and an
     * algorithm identifier, which is the same as the first element of the encoded public key.
     */
    private static byte[] wrapInPkcs8(byte[] key, PublicKey publicKey) {
        byte[] info = publicKey.getEncoded();
        int start = contentOffset(info, 0);
        byte[] algorithm = Arrays.copyOfRange(info, start, contentOffset(info, start) + contentLength(info, start));
        return encodeDer(DER_SEQUENCE, DER_INTEGER_ZERO, algorithm, encodeDer(DER_OCTET_STRING, key));
    }

    /** Returns where the content of the DER element at {@code offset} begins, after its tag and length. */
    private static int contentOffset(byte[] der, int offset) {
        return offset + 2 + (der[offset + 1] < 0 ? der[offset + 1] & 0x7f : 0);
    }

    private static int contentLength(byte[] der, int offset) {
        return der[offset + 1] < 0
                ? new BigInteger(1, der, offset + 2, der[offset + 1] & 0x7f).intValue()
                : der[offset + 1];
    }

    private static byte[] encodeDer(int tag, byte[]... parts) {
        int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
        int lengthBytes = (Integer.SIZE - Integer.numberOfLeadingZeros(length) + 7) / 8;
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(tag);
        if (length >= 0x80) {
            out.write(0x80 | lengthBytes);
        }
        for (int i = Math.max(1, lengthBytes) - 1; i >= 0; i--) {
            out.write(length >> (8 * i));
        }
        Arrays.stream(parts).forEach(out::writeBytes);
        return out.toByteArray();
    }
}
