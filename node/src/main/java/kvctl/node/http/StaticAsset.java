package kvctl.node.http;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import org.jspecify.annotations.Nullable;

/**
 * A script or style sheet of the cluster visualization, shared by all web pages that show it.
 *
 * @param contentType the media type without a charset; the content is always UTF-8 text
 */
public record StaticAsset(String contentType, byte[] bytes) {
    /** Loads the asset with the given name from the class path, or returns null if there is none. */
    public static @Nullable StaticAsset find(String name) {
        if (!name.matches("[a-z]+\\.(js|css)")) {
            return null;
        }
        String type = name.endsWith(".js") ? "text/javascript" : "text/css";
        byte[] bytes = read("picture/" + name);
        return bytes == null ? null : new StaticAsset(type, bytes);
    }

    /** Reads a resource of this package, or returns null if there is none. */
    static byte @Nullable [] read(String resource) {
        try (InputStream in = StaticAsset.class.getResourceAsStream(resource)) {
            return in == null ? null : in.readAllBytes();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
