import com.sun.source.tree.AnnotationTree;
import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.ConditionalExpressionTree;
import com.sun.source.tree.ExpressionTree;
import com.sun.source.tree.LineMap;
import com.sun.source.tree.LiteralTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.ReturnTree;
import com.sun.source.tree.StatementTree;
import com.sun.source.tree.SwitchExpressionTree;
import com.sun.source.tree.Tree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.SourcePositions;
import com.sun.source.util.TreeScanner;
import com.sun.source.util.Trees;
import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.Set;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;

/**
 * Size check that the build runs from source. It fails the build for methods and parameter lists that are too long, and prints a
 * warning for long files. A record's constructors may have any number of parameters, because a released record that
 * gains a component must keep its old constructor.
 *
 * <p>It also rejects a conditional expression inside another one, except for those that {@link #BASELINE} counts.
 */
final class Sizes extends TreeScanner<Void, Void> {
    private static final int MAX_FILE_LINES = 600;
    private static final int MAX_METHOD_LINES = 60;
    private static final int MAX_PARAMETERS = 6;

    /** The javac warnings that code may suppress locally. Error Prone checks may not be suppressed. */
    private static final Set<String> SUPPRESSIBLE_WARNINGS =
            Set.of("unchecked", "rawtypes", "deprecation", "removal", "try", "this-escape", "restricted");

    /** Lists the files that had nested conditional expressions before the check existed, with their number. */
    private static final Path BASELINE = Path.of(".ci/nested-conditionals.properties");

    private final CompilationUnitTree file;
    private final SourcePositions positions;
    private final LineMap lines;
    private final List<Tree> nestedConditionals = new ArrayList<>();
    private int conditionalDepth;
    private int violations;
    private boolean isInRecord;

    private Sizes(CompilationUnitTree file, SourcePositions positions) {
        this.file = file;
        this.positions = positions;
        this.lines = file.getLineMap();
    }

    public static void main(String[] args) throws IOException {
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        Properties baseline = new Properties();
        baseline.load(new StringReader(Files.readString(BASELINE)));
        int violations = 0;
        try (StandardJavaFileManager files = compiler.getStandardFileManager(null, null, null)) {
            JavacTask task = (JavacTask) compiler.getTask(
                    null, files, null, List.of("-proc:none"), null, files.getJavaFileObjectsFromPaths(findSources()));
            for (CompilationUnitTree file : task.parse()) {
                Sizes sizes = new Sizes(file, Trees.instance(task).getSourcePositions());
                long length = file.getSourceFile().getCharContent(true).toString().lines().count();
                if (length > MAX_FILE_LINES) {
                    System.out.println("warning: " + file.getSourceFile().getName() + " has " + length
                            + " lines; check that it still has a single responsibility");
                }
                sizes.scan(file, null);
                sizes.checkNestedConditionals(baseline);
                violations += sizes.violations;
            }
        }
        System.exit(violations == 0 ? 0 : 1);
    }

    /** Returns the main and test source files of all modules. */
    private static List<Path> findSources() throws IOException {
        try (Stream<Path> all = Files.find(
                Path.of("."), Integer.MAX_VALUE, (path, attributes) -> path.toString().matches("\\./(\\w+/)+src/\\w+/java/.*\\.java"))) {
            return all.sorted().toList();
        }
    }

    @Override
    public Void visitClass(ClassTree type, Void unused) {
        boolean wasInRecord = isInRecord;
        isInRecord = type.getKind() == Tree.Kind.RECORD;
        super.visitClass(type, unused);
        isInRecord = wasInRecord;
        return null;
    }

    @Override
    public Void visitMethod(MethodTree method, Void unused) {
        if (method.getBody() != null && !isTable(method)) {
            long first = lines.getLineNumber(positions.getStartPosition(file, method.getBody()));
            long last = lines.getLineNumber(positions.getEndPosition(file, method.getBody()) - 1);
            checkLimit(method, "lines in a method", last - first + 1, MAX_METHOD_LINES);
        }
        boolean isRecordConstructor = isInRecord && method.getName().contentEquals("<init>");
        if (!isRecordConstructor
                && method.getModifiers().getAnnotations().stream().noneMatch(each -> isNamed(each, "Override"))) {
            checkLimit(method, "parameters", method.getParameters().size(), MAX_PARAMETERS);
        }
        return super.visitMethod(method, unused);
    }

    /** Returns whether a method is only a switch that maps each case to one expression. */
    private static boolean isTable(MethodTree method) {
        List<? extends StatementTree> statements = method.getBody().getStatements();
        return statements.size() == 1
                && statements.get(0) instanceof ReturnTree result
                && result.getExpression() instanceof SwitchExpressionTree table
                && table.getCases().stream().allMatch(row -> row.getBody() instanceof ExpressionTree);
    }

    @Override
    public Void visitConditionalExpression(ConditionalExpressionTree conditional, Void unused) {
        if (conditionalDepth > 0) {
            nestedConditionals.add(conditional);
        }
        conditionalDepth++;
        super.visitConditionalExpression(conditional, unused);
        conditionalDepth--;
        return null;
    }

    private void checkNestedConditionals(Properties baseline) {
        String name = Path.of(file.getSourceFile().getName()).getFileName().toString();
        int allowed = Integer.parseInt(baseline.getProperty(name, "0"));
        if (nestedConditionals.size() > allowed) {
            String message = "a nested conditional expression, of which this file may have " + allowed
                    + "; use guard clauses or a switch";
            nestedConditionals.forEach(conditional -> reportViolation(conditional, message));
        }
    }

    @Override
    public Void visitAnnotation(AnnotationTree annotation, Void unused) {
        if (isNamed(annotation, "SuppressWarnings")) {
            for (ExpressionTree argument : annotation.getArguments()) {
                new TreeScanner<Void, Void>() {
                    @Override
                    public Void visitLiteral(LiteralTree warning, Void ignored) {
                        if (!SUPPRESSIBLE_WARNINGS.contains(warning.getValue())) {
                            reportViolation(warning, "'" + warning.getValue() + "' may not be suppressed");
                        }
                        return null;
                    }
                }.scan(argument, null);
            }
        }
        return super.visitAnnotation(annotation, unused);
    }

    private static boolean isNamed(AnnotationTree annotation, String name) {
        return annotation.getAnnotationType().toString().matches("(java\\.lang\\.)?" + name);
    }

    private void checkLimit(Tree tree, String unit, long count, int max) {
        if (count > max) {
            reportViolation(tree, count + " " + unit + ", at most " + max + " are allowed");
        }
    }

    private void reportViolation(Tree tree, String message) {
        violations++;
        long line = lines.getLineNumber(Math.max(0, positions.getStartPosition(file, tree)));
        System.err.println(file.getSourceFile().getName() + ":" + line + ": " + message);
    }
}
