package kvctl;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds the test methods of all modules by scanning their source files. Reflection is not an option, because the cli
 * module, although built last, does not have the other modules' test classes on its class path.
 */
public final class TestSources {
    static final Path ROOT = Path.of("..");

    /**
     * Matches the annotations that mark a test method. {@code ForEachSeed} is the custom annotation of the simulation tests.
     */
    private static final Pattern TEST =
            Pattern.compile("^ +@(Test|ParameterizedTest|TestFactory|Seeds)\\b", Pattern.MULTILINE);

    private static final String NOT_IN_EVERY_BUILD = "@(Disabled|Tag\\(\"(long|full)\"\\))";
    private static final Pattern OFF = Pattern.compile(NOT_IN_EVERY_BUILD);
    private static final Pattern CLASS_IS_OFF = Pattern.compile("^" + NOT_IN_EVERY_BUILD, Pattern.MULTILINE);

    private static final Pattern PACKAGE = Pattern.compile("^package ([\\w.]+);", Pattern.MULTILINE);
    private static final Pattern NAME = Pattern.compile("^ +(?:[\\w<>]+ )+(\\w+)\\(", Pattern.MULTILINE);

    /**
     * A test method that was found in a source file.
     *
     * @param packageName the package of the test class
     * @param className the simple name of the top-level test class
     * @param name the name of the method
     * @param javadoc the Javadoc comment directly above the method, or an empty string
     */
    public record TestMethod(String packageName, String className, String name, String javadoc) {
        @Override
        public String toString() {
            return className + '.' + name;
        }
    }

    private TestSources() {}

    public static List<TestMethod> read() throws IOException {
        List<TestMethod> found = new ArrayList<>();
        for (Path file : files("src/test/java")) {
            String className = file.getFileName().toString().replace(".java", "");
            found.addAll(in(className, Files.readString(file)));
        }
        return found;
    }

    /** Returns the Java source files of all modules, including tests. */
    static List<Path> all() throws IOException {
        return files("src");
    }

    private static List<Path> files(String folder) throws IOException {
        try (Stream<Path> modules = Files.list(ROOT)) {
            List<Path> files = new ArrayList<>();
            for (Path module : modules.sorted().toList()) {
                Path sources = module.resolve(folder);
                if (Files.isDirectory(sources)) {
                    try (Stream<Path> all = Files.walk(sources)) {
                        all.filter(path -> path.toString().endsWith(".java"))
                                .sorted()
                                .forEach(files::add);
                    }
                }
            }
            return files;
        }
    }

    /**
     * Returns the test methods in one source file that run in every build, which excludes disabled tests and those
     * tagged {@code long} or {@code full}.
     */
    static List<TestMethod> in(String className, String source) {
        List<TestMethod> found = new ArrayList<>();
        Matcher declared = PACKAGE.matcher(source);
        String packageName = declared.find() ? declared.group(1) : "";
        Matcher test = TEST.matcher(source);
        boolean isClassOff = CLASS_IS_OFF.matcher(source).find();
        while (!isClassOff && test.find()) {
            Matcher name = NAME.matcher(source);
            if (!name.find(test.end())) {
                continue;
            }
            String annotated = source.substring(Math.max(0, source.lastIndexOf("\n\n", test.start())), name.end());
            if (!OFF.matcher(annotated).find()) {
                String javadoc = javadocAtTheEndOf(source.substring(0, test.start()));
                found.add(new TestMethod(packageName, className, name.group(1), javadoc));
            }
        }
        return found;
    }

    /**
     * Returns the Javadoc comment at the end of {@code source}, ignoring any annotations that follow it, or an empty
     * string if there is none.
     */
    private static String javadocAtTheEndOf(String source) {
        String above = source.stripTrailing();
        while (above.substring(above.lastIndexOf('\n') + 1).strip().startsWith("@")) {
            above = above.substring(0, above.lastIndexOf('\n')).stripTrailing();
        }
        return above.endsWith("*/") ? above.substring(above.lastIndexOf("/**")) : "";
    }
}
