package kvctl.protocol;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/**
 * Identifies a build of kvctl by its release version and Git commit. The version alone does not distinguish builds,
 * because most commits do not change it.
 *
 * @param version the release version, such as {@code 0.1.0}
 * @param commit the abbreviated commit hash, followed by {@code -dirty} if there were uncommitted changes; empty if
 *     unknown
 */
public record BuildInfo(String version, String commit) {
    private static final int SHORT_HASH_LENGTH = 8;
    private static final int FULL_HASH_LENGTH = 40;

    /** The number by which the changelog names this release. */
    @Internal
    public static final int RELEASE = 13;

    /** The build of kvctl that this JVM is running. */
    public static final BuildInfo CURRENT = new BuildInfo(readCurrentVersion(), readCurrentCommit());

    /**
     * Parses a build name in the format of {@link #versionWithCommit}. Older releases report only their version, in which case the
     * commit is empty.
     */
    public static BuildInfo parse(String name) {
        int plus = name.indexOf('+');
        return plus < 0 ? new BuildInfo(name, "") : new BuildInfo(name.substring(0, plus), name.substring(plus + 1));
    }

    /** Returns the version and the commit as a single token, such as {@code 0.1.0+28bc628d}. */
    public String versionWithCommit() {
        return commit.isEmpty() ? version : version + "+" + commit;
    }

    private static String readCurrentVersion() {
        String version = BuildInfo.class.getPackage().getImplementationVersion();
        // The version is null if the classes were not loaded from a jar.
        return version == null ? "0.1.0-dev" : version;
    }

    private static String readCurrentCommit() {
        try (InputStream in = BuildInfo.class.getResourceAsStream("/kvctl/commit")) {
            return in == null ? "" : parseCommit(new String(in.readAllBytes(), StandardCharsets.US_ASCII));
        } catch (IOException e) {
            return "";
        }
    }

    /**
     * Extracts the abbreviated commit hash and any {@code -dirty} suffix from the commit resource. Returns an empty
     * string if the resource contains no hash.
     *
     * @param content the text of the resource, which the build or {@code git archive} fills in; in a plain copy of the
     *     sources it is still a placeholder
     */
    static String parseCommit(String content) {
        String line = content.strip();
        return line.length() < FULL_HASH_LENGTH
                ? ""
                : line.substring(0, SHORT_HASH_LENGTH) + line.substring(FULL_HASH_LENGTH);
    }
}
