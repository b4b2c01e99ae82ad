package kvctl.cli;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds production classes by scanning their source files, so that tests do not have to list them by name. */
final class ProductionSources {
    private static final List<String> MODULES = List.of("raft", "protocol", "storage", "node", "cli");

    private ProductionSources() {}

    /** Returns the top-level class of each production source file that contains a match for {@code content}. */
    static List<Class<?>> classesWithSourceMatching(Pattern content) throws IOException, ClassNotFoundException {
        List<Class<?>> classes = new ArrayList<>();
        for (String module : MODULES) {
            Path root = Path.of("..", module, "src/main/java");
            try (Stream<Path> files = Files.walk(root)) {
                for (Path file : files.toList()) {
                    String path = root.relativize(file).toString();
                    if (path.matches("[^-]+\\.java")
                            && content.matcher(Files.readString(file)).find()) {
                        classes.add(loadClass(path.replace(".java", "").replaceAll("[/\\\\]", ".")));
                    }
                }
            }
        }
        return classes;
    }

    private static Class<?> loadClass(String name) throws ClassNotFoundException {
        return Class.forName(name, false, ProductionSources.class.getClassLoader());
    }
}
