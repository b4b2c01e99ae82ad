package kvctl.platform;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Reads Linux's {@code /proc} file system. On other systems, none of its files exist. */
public final class ProcFileSystem {
    public static final boolean IS_AVAILABLE =
            OperatingSystem.CURRENT == OperatingSystem.LINUX && new File("/proc/self/stat").exists();

    /** The mount point, or a path that cannot exist if the file system is not available. */
    public static final String ROOT = IS_AVAILABLE ? "/proc" : "/dev/null/nul/proc";

    private ProcFileSystem() {}

    /** Returns the path of a file such as {@code self/status}. */
    public static Path resolve(String name) {
        return Path.of(ROOT, name);
    }

    /** Returns a file's content with one character per byte, or an empty string if it cannot be read. */
    public static String read(String name) {
        try (InputStream in = new FileInputStream(ROOT + "/" + name)) {
            return new String(in.readNBytes(Integer.MAX_VALUE), StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            return "";
        }
    }

    /** Returns the target of a symbolic link, or an empty string if it cannot be read. */
    public static String readLink(String name) {
        try {
            return Files.readSymbolicLink(resolve(name)).toString();
        } catch (IOException e) {
            return "";
        }
    }

    public static List<Long> listPids() {
        return listNumbers("");
    }

    /** Returns the numbered entries of a directory, or none if it cannot be read. */
    public static List<Long> listNumbers(String directory) {
        List<Long> numbers = new ArrayList<>();
        String[] names = new File(ROOT, directory).list();
        for (String name : names == null ? new String[0] : names) {
            if (Character.isDigit(name.charAt(0))) {
                numbers.add(Long.parseLong(name));
            }
        }
        return numbers;
    }

    /** Returns the files that a process of the current user has open. A socket appears as {@code socket:[INODE]}. */
    public static List<String> listOpenFiles(long pid) {
        return listNumbers(pid + "/fd").stream()
                .map(descriptor -> readLink(pid + "/fd/" + descriptor))
                .toList();
    }

    static boolean hasOpenFilesBelow(Path dir) {
        String prefix = dir.toAbsolutePath() + "/";
        return listPids().stream()
                .flatMap(pid -> listOpenFiles(pid).stream())
                .anyMatch(file -> file.startsWith(prefix));
    }
}
