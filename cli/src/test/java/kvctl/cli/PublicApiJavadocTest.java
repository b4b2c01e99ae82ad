package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.ModifiersTree;
import com.sun.source.tree.Tree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreePathScanner;
import com.sun.source.util.Trees;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import javax.lang.model.element.Modifier;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that the types, methods and constructors of the public Java API have Javadoc. */
class PublicApiJavadocTest {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "../protocol/src/main/java/kvctl/client",
                "../protocol/src/main/java/kvctl/check",
                "cluster/src/main/java/kvctl/cluster",
                "cluster/src/main/java/kvctl/cluster/junit"
            })
    void publicDeclarationsHaveJavadoc(String packageDirectory) throws IOException {
        assertThat(findUndocumented(Path.of(packageDirectory))).isEmpty();
    }

    @Test
    void onlyDeclarationsThatOtherPackagesCanSeeAreReported(@TempDir Path directory) throws IOException {
        Files.writeString(directory.resolve("A.java"), """
                public class A {
                    public A() {}
                    /** Documented. */ public void documented() {}
                    /** */ protected void blank() {}
                    @Override public String toString() { return new Object() { public void local() {} }.toString(); }
                    void packagePrivate() {}
                    static class Hidden { public void hidden() {} }
                    /** Documented. */ public interface B { void implicit(); record C() {} private void own() {} }
                }
                """);
        assertThat(findUndocumented(directory))
                .containsExactly("A.java:1 A", "A.java:2 <init>", "A.java:4 blank", "A.java:8 implicit", "A.java:8 C");
    }

    /** Parses the source files directly in a directory, and returns the location and name of each violation. */
    private static List<String> findUndocumented(Path directory) throws IOException {
        List<Path> sources;
        try (Stream<Path> files = Files.list(directory)) {
            sources = files.filter(file -> file.toString().endsWith(".java"))
                    .sorted()
                    .toList();
        }
        assertThat(sources).isNotEmpty();
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        try (StandardJavaFileManager files = compiler.getStandardFileManager(null, null, StandardCharsets.UTF_8)) {
            JavacTask task = (JavacTask) compiler.getTask(
                    null, files, null, List.of("-proc:none"), null, files.getJavaFileObjectsFromPaths(sources));
            UndocumentedFinder finder = new UndocumentedFinder(Trees.instance(task));
            for (CompilationUnitTree file : task.parse()) {
                finder.scan(file, null);
            }
            return finder.undocumented;
        }
    }

    /** Visits the visible types and their visible members, but not method bodies or field initializers. */
    private static final class UndocumentedFinder extends TreePathScanner<Void, Void> {
        private final Trees trees;
        private final List<String> undocumented = new ArrayList<>();

        UndocumentedFinder(Trees trees) {
            this.trees = trees;
        }

        @Override
        public Void visitClass(ClassTree type, Void unused) {
            if (isVisible(type.getModifiers())) {
                checkJavadoc(type.getSimpleName());
                for (Tree member : type.getMembers()) {
                    if (member instanceof ClassTree || member instanceof MethodTree) {
                        scan(member, null);
                    }
                }
            }
            return null;
        }

        @Override
        public Void visitMethod(MethodTree method, Void unused) {
            boolean overrides = method.getModifiers().getAnnotations().stream()
                    .anyMatch(each -> each.getAnnotationType().toString().equals("Override"));
            if (isVisible(method.getModifiers()) && !overrides) {
                checkJavadoc(method.getName());
            }
            return null;
        }

        private boolean isVisible(ModifiersTree modifiers) {
            Set<Modifier> flags = modifiers.getFlags();
            Tree.Kind owner = getCurrentPath().getParentPath().getLeaf().getKind();
            return owner == Tree.Kind.INTERFACE || owner == Tree.Kind.ANNOTATION_TYPE
                    ? !flags.contains(Modifier.PRIVATE)
                    : flags.contains(Modifier.PUBLIC) || flags.contains(Modifier.PROTECTED);
        }

        private void checkJavadoc(CharSequence name) {
            String comment = trees.getDocComment(getCurrentPath());
            if (comment == null || comment.isBlank()) {
                CompilationUnitTree file = getCurrentPath().getCompilationUnit();
                long position = trees.getSourcePositions()
                        .getStartPosition(file, getCurrentPath().getLeaf());
                undocumented.add(Path.of(file.getSourceFile().toUri()).getFileName() + ":"
                        + file.getLineMap().getLineNumber(position) + " " + name);
            }
        }
    }
}
