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
    static final Path PROJECT_ROOT = Path.of("..");

    /**
     * Matches the annotations that mark a test method. The simulation tests use custom annotations such as {@code ForEachSeed}.
     */
    private static final Pattern TEST_ANNOTATION =
            Pattern.compile("^ +@(Test|ParameterizedTest|TestFactory|ForEach\\w*Seed)\\b", Pattern.MULTILINE);

    private static final String SKIP_ANNOTATION_REGEX = "@(Disabled|Tag\\(\"soak\"\\))";
    private static final Pattern SKIPPED_METHOD = Pattern.compile(SKIP_ANNOTATION_REGEX);
    private static final Pattern SKIPPED_CLASS = Pattern.compile("^" + SKIP_ANNOTATION_REGEX, Pattern.MULTILINE);

    private static final Pattern MODULE = Pattern.compile("<module>(.+)</module>");
    private static final Pattern PACKAGE_DECLARATION = Pattern.compile("^package ([\\w.]+);", Pattern.MULTILINE);
    private static final Pattern METHOD_DECLARATION = Pattern.compile("^ +(?:[\\w<>]+ )+(\\w+)\\(", Pattern.MULTILINE);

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

    public static List<TestMethod> findAllTests() throws IOException {
        List<TestMethod> found = new ArrayList<>();
        for (Path file : listJavaFiles("src/test/java")) {
            String className = file.getFileName().toString().replace(".java", "");
            found.addAll(parseTestsRunInCi(className, Files.readString(file)));
        }
        return found;
    }

    /** Returns the Java source files of all modules, including tests. */
    public static List<Path> listAllSourceFiles() throws IOException {
        return listJavaFiles("src");
    }

    /** Returns the Java files in the given directory of each module of the root POM. */
    public static List<Path> listJavaFiles(String directory) throws IOException {
        List<Path> files = new ArrayList<>();
        Matcher module = MODULE.matcher(Files.readString(PROJECT_ROOT.resolve("pom.xml")));
        while (module.find()) {
            Path sources = PROJECT_ROOT.resolve(module.group(1)).resolve(directory);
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

    /**
     * Returns the test methods in one source file that run in CI, which excludes disabled tests and those
     * tagged {@code soak}.
     */
    static List<TestMethod> parseTestsRunInCi(String className, String source) {
        List<TestMethod> found = new ArrayList<>();
        Matcher declared = PACKAGE_DECLARATION.matcher(source);
        String packageName = declared.find() ? declared.group(1) : "";
        Matcher test = TEST_ANNOTATION.matcher(source);
        boolean isClassSkipped = SKIPPED_CLASS.matcher(source).find();
        while (!isClassSkipped && test.find()) {
            Matcher name = METHOD_DECLARATION.matcher(source);
            if (!name.find(test.end())) {
                continue;
            }
            String annotated = source.substring(Math.max(0, source.lastIndexOf("\n\n", test.start())), name.end());
            if (!SKIPPED_METHOD.matcher(annotated).find()) {
                String javadoc = extractTrailingJavadoc(source.substring(0, test.start()));
                found.add(new TestMethod(packageName, className, name.group(1), javadoc));
            }
        }
        return found;
    }

    /**
     * Returns the Javadoc comment at the end of {@code source}, ignoring any annotations that follow it, or an empty
     * string if there is none.
     */
    private static String extractTrailingJavadoc(String source) {
        String above = source.stripTrailing();
        while (above.substring(above.lastIndexOf('\n') + 1).strip().startsWith("@")) {
            above = above.substring(0, above.lastIndexOf('\n')).stripTrailing();
        }
        return above.endsWith("*/") ? above.substring(above.lastIndexOf("/**")) : "";
    }
}
