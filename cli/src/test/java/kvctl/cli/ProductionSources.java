package kvctl.cli;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import kvctl.TestSources;

/** Finds production classes by scanning their source files, so that tests do not have to list them by name. */
final class ProductionSources {

    private ProductionSources() {}

    /** Returns the top-level class of each production source file that contains a match for {@code content}. */
    static List<Class<?>> classesWithSourceMatching(Pattern content) throws IOException, ClassNotFoundException {
        List<Class<?>> classes = new ArrayList<>();
        for (Path file : filesMatching(content)) {
            classes.add(
                    loadClass(file.toString().replaceAll("[/\\\\]", ".").replaceAll(".*src.main.java.|.java$", "")));
        }
        return classes;
    }

    /** Returns the production source files that contain a match for {@code content}. */
    static List<Path> filesMatching(Pattern content) throws IOException {
        List<Path> matches = new ArrayList<>();
        for (Path file : TestSources.listJavaFiles("src/main/java")) {
            if (!file.endsWith("package-info.java")
                    && content.matcher(Files.readString(file)).find()) {
                matches.add(file);
            }
        }
        return matches;
    }

    private static Class<?> loadClass(String name) throws ClassNotFoundException {
        return Class.forName(name, false, ProductionSources.class.getClassLoader());
    }
}
