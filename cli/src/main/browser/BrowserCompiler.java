import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import org.teavm.backend.javascript.JSModuleType;
import org.teavm.tooling.ConsoleTeaVMToolLog;
import org.teavm.tooling.TeaVMProblemRenderer;
import org.teavm.tooling.TeaVMTool;
import org.teavm.tooling.TeaVMToolException;

/**
 * Compiles the simulation to JavaScript with TeaVM, unless its inputs are unchanged. TeaVM's Maven plugin cannot skip a
 * compilation. The build runs this class from source in the module's directory, with the module's compile class path:
 * {@code java BrowserCompiler.java CLASSES_DIR CORE.js}.
 */
final class BrowserCompiler {
    private static final String MAIN_CLASS = "kvctl.cli.ui.browser.BrowserMain";
    private static final Path SOURCE = Path.of("src/main/browser/BrowserCompiler.java");
    private static final String CLASS_PATH = System.getProperty("java.class.path");

    private BrowserCompiler() {}

    public static void main(String[] args) throws IOException, NoSuchAlgorithmException, TeaVMToolException {
        Path classesDir = Path.of(args[0]);
        Path script = Path.of(args[1]);
        // The first line of this file is the digest of the inputs, and the others name the classes that were compiled.
        Path inputs = script.resolveSibling("inputs.txt");
        if (Files.exists(script) && Files.exists(inputs)) {
            List<String> lines = Files.readAllLines(inputs);
            if (!lines.isEmpty() && lines.get(0).equals(digest(classesDir, lines.subList(1, lines.size())))) {
                return;
            }
        }
        Files.deleteIfExists(inputs);
        List<String> lines = new ArrayList<>(compile(script));
        lines.add(0, digest(classesDir, lines));
        Files.write(inputs, lines);
    }

    /** Writes the script and returns the names of kvctl's classes that it reaches. */
    private static List<String> compile(Path script) throws TeaVMToolException {
        TeaVMTool tool = new TeaVMTool();
        tool.setMainClass(MAIN_CLASS);
        tool.setClassPath(Stream.of(CLASS_PATH.split(File.pathSeparator)).map(File::new).toList());
        tool.setTargetDirectory(script.getParent().toFile());
        tool.setTargetFileName(script.getFileName().toString());
        tool.setJsModuleType(JSModuleType.ES2015);
        tool.generate();
        if (!tool.getProblemProvider().getSevereProblems().isEmpty()) {
            TeaVMProblemRenderer.describeProblems(
                    tool.getDependencyInfo().getCallGraph(), tool.getProblemProvider(), new ConsoleTeaVMToolLog(false));
            System.exit(1);
        }
        return tool.getClasses().stream().filter(name -> name.startsWith("kvctl.")).sorted().toList();
    }

    /**
     * Returns a digest of everything that determines the script. A class that was not reached can affect it only if a
     * reached class changes too. The class path names the version of each library.
     */
    private static String digest(Path classesDir, List<String> reachedClasses)
            throws IOException, NoSuchAlgorithmException {
        MessageDigest digest = MessageDigest.getInstance("SHA-256");
        digest.update(CLASS_PATH.getBytes(StandardCharsets.UTF_8));
        digest.update(Files.readAllBytes(SOURCE));
        for (String directory : List.of("org/teavm", "META-INF/services")) {
            try (Stream<Path> files = Files.walk(classesDir.resolve(directory))) {
                for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
                    digest.update(Files.readAllBytes(file));
                }
            }
        }
        for (String name : reachedClasses) {
            try (InputStream in = ClassLoader.getSystemResourceAsStream(name.replace('.', '/') + ".class")) {
                if (in != null) { // TeaVM generates the classes of lambda expressions.
                    digest.update(in.readAllBytes());
                }
            }
        }
        return HexFormat.of().formatHex(digest.digest());
    }
}
