package kvctl.node.http;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;

/**
 * A script or style sheet that draws the picture of a cluster, for every page that shows one.
 *
 * @param contentType of text in UTF-8
 */
public record StaticAsset(String contentType, byte[] bytes) {
    /** Null if there is none of that name. */
    public static StaticAsset find(String name) {
        if (!name.matches("[a-z]+\\.(js|css)")) {
            return null;
        }
        String type = name.endsWith(".js") ? "text/javascript" : "text/css";
        try (InputStream in = StaticAsset.class.getResourceAsStream("picture/" + name)) {
            return in == null ? null : new StaticAsset(type, in.readAllBytes());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
