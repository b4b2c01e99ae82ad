package kvctl.text;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Parses an access token file, which has one token per line. A client or node presents the first token when it
 * connects, and all tokens are accepted, so a cluster can rotate its tokens one node at a time. A line that starts with
 * {@code #} is a comment.
 */
public final class AccessTokenParser {
    /** Ensures that every token fits into a hello frame. */
    private static final int MAX_FILE_BYTES = 32 << 10;

    private AccessTokenParser() {}

    /**
     * Returns the text of a token file, which may be in UTF-8 or UTF-16.
     *
     * @throws IOException if the file is unreadable, too large or not text; the message names the file
     */
    public static String readFile(Path file) throws IOException {
        try {
            return TextDecoder.readFile(file, MAX_FILE_BYTES);
        } catch (TextDecoder.UnreadableTextException e) {
            throw new IOException(file + ", line " + e.line() + ": " + e.getMessage(), e);
        }
    }

    /**
     * Returns the first access token in the token file, which is the one to present when connecting, or an empty string
     * if there is none.
     */
    public static String parseFirstToken(String text) {
        List<String> tokens = parseAllTokens(text);
        return tokens.isEmpty() ? "" : tokens.get(0);
    }

    /**
     * Returns all access tokens in the token file, each of which is accepted. Avoids streams to keep startup fast,
     * because every one-shot command calls this method.
     */
    public static List<String> parseAllTokens(String text) {
        // Concatenated files and environment variables can have a byte order mark at the start of any line.
        String[] lines = text.replace("\ufeff", "").replace('\r', '\n').strip().split("\n", -1);
        List<String> tokens = new ArrayList<>();
        for (String line : lines) {
            String token = line.strip();
            if (!token.isEmpty() && !token.startsWith("#")) {
                tokens.add(token);
            }
        }
        return List.copyOf(tokens);
    }

    /**
     * Checks that a text contains a token. A file or variable whose tokens have all been removed must not be mistaken
     * for a setup that requires none.
     *
     * @param source the name of the file or environment variable
     * @return the text
     */
    public static String requireToken(String source, String text) throws IOException {
        if (parseAllTokens(text).isEmpty()) {
            throw new IOException(source
                    + (text.contains("#")
                            ? " contains only comments: add a token that does not start with #"
                            : " is empty: add a token"));
        }
        return text;
    }
}
