package kvctl.cli.command.importexport;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.text.TextDecoder;

/** Detects ISO 8859-1, the traditional encoding of properties files. Like Java's resource bundles, it tries UTF-8 first. */
final class Latin1Detector {
    private Latin1Detector() {}

    /** Returns whether a regular file is not valid Unicode text but is printable as ISO 8859-1. */
    static boolean isLatin1(Path file) throws IOException {
        try (Reader unicode = new TextDecoder(Files.newInputStream(file))) {
            unicode.transferTo(Writer.nullWriter());
            return false;
        } catch (TextDecoder.UnreadableTextException e) {
            return hasOnlyPrintableBytes(file);
        }
    }

    private static boolean hasOnlyPrintableBytes(Path file) throws IOException {
        try (InputStream in = new BufferedInputStream(Files.newInputStream(file))) {
            for (int b = in.read(); b >= 0; b = in.read()) {
                if (Character.isISOControl(b) && !Character.isWhitespace(b)) {
                    return false;
                }
            }
            return true;
        }
    }
}
