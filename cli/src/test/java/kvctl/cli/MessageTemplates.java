package kvctl.cli;

import com.sun.source.tree.BinaryTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.ConditionalExpressionTree;
import com.sun.source.tree.LiteralTree;
import com.sun.source.tree.MethodInvocationTree;
import com.sun.source.tree.ParenthesizedTree;
import com.sun.source.tree.Tree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreeScanner;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;

/**
 * Extracts the string expressions from Java source files. A concatenation yields one template for each combination of
 * its conditional operands, with {@link #UNKNOWN} in place of each operand that is computed at run time.
 */
final class MessageTemplates extends TreeScanner<Void, String> {
    static final String UNKNOWN = "\ufffc";

    private final Map<String, String> fileNames = new TreeMap<>();

    private MessageTemplates() {}

    /** Returns the templates in the files, each mapped to the name of a file that contains it. */
    static Map<String, String> extract(List<Path> files) throws IOException {
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        MessageTemplates scanner = new MessageTemplates();
        try (StandardJavaFileManager manager = compiler.getStandardFileManager(null, null, StandardCharsets.UTF_8)) {
            JavacTask task = (JavacTask) compiler.getTask(
                    null, manager, null, List.of("-proc:none"), null, manager.getJavaFileObjectsFromPaths(files));
            for (CompilationUnitTree unit : task.parse()) {
                scanner.scan(
                        unit,
                        Path.of(unit.getSourceFile().toUri()).getFileName().toString());
            }
        }
        return scanner.fileNames;
    }

    @Override
    public Void scan(Tree tree, String fileName) {
        if (tree != null && (tree.getKind() == Tree.Kind.PLUS || tree.getKind() == Tree.Kind.STRING_LITERAL)) {
            expand(tree, fileName).forEach(template -> fileNames.putIfAbsent(template, fileName));
            return null;
        }
        return super.scan(tree, fileName);
    }

    private List<String> expand(Tree tree, String fileName) {
        List<String> templates = new ArrayList<>();
        if (tree instanceof LiteralTree literal) {
            templates.add(String.valueOf(literal.getValue()));
        } else if (tree instanceof ParenthesizedTree group) {
            templates.addAll(expand(group.getExpression(), fileName));
        } else if (tree instanceof ConditionalExpressionTree choice) {
            templates.addAll(expand(choice.getTrueExpression(), fileName));
            templates.addAll(expand(choice.getFalseExpression(), fileName));
        } else if (tree instanceof BinaryTree sum && sum.getKind() == Tree.Kind.PLUS) {
            List<String> endings = expand(sum.getRightOperand(), fileName);
            for (String start : expand(sum.getLeftOperand(), fileName)) {
                endings.forEach(ending -> templates.add(start + ending));
            }
        } else if (isCommandFormatter(tree)) {
            expand(((MethodInvocationTree) tree).getArguments().get(0), fileName)
                    .forEach(args -> templates.add("'kvctl " + args + "'"));
        } else {
            scan(tree, fileName);
            templates.add(tree.toString().matches(".*[cC]ommandPrefix(\\(\\))?") ? "kvctl" : UNKNOWN);
        }
        return templates;
    }

    /** Returns whether the tree calls the method with which {@code doctor} puts a command into a sentence. */
    private static boolean isCommandFormatter(Tree tree) {
        return tree instanceof MethodInvocationTree call
                && call.getMethodSelect().toString().equals("formatSuggestedCommand");
    }
}
