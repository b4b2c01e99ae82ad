package kvctl.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;
import static kvctl.cli.Shipped.COMMAND;
import static kvctl.cli.Shipped.JAR;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.jar.Attributes;
import java.util.jar.JarFile;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the build artifacts as real processes: the {@code kvctl} launcher, the same file run with {@code java -jar},
 * and the contents of the jar.
 */
final class CommandIT {
    private static final String JAVA =
            Path.of(System.getProperty("java.home"), "bin", "java").toString();

    /**
     * Packages that a one-shot command must not load, because loading any of them exceeds the command's startup time
     * budget.
     */
    private static final List<String> HEAVY = List.of(
            "io.netty.",
            "com.fasterxml.",
            "org.yaml.",
            "org.jline.",
            "org.slf4j.",
            "ch.qos.logback.",
            "jetbrains.",
            "kotlin.",
            "kvctl.raft.",
            "kvctl.storage.");

    @TempDir
    Path home;

    @Test
    void commandRunsByItself() throws Exception {
        Ran ran = run(Map.of("KVCTL_JAVA", JAVA), COMMAND.toString(), "--version");
        assertThat(ran.err).isEmpty();
        assertThat(ran.out).startsWith("kvctl 0.");
        assertThat(ran.code).isZero();
    }

    @Test
    void commandIsAJarToo() throws Exception {
        Ran ran = run(Map.of(), JAVA, "-jar", COMMAND.toString(), "--version");
        assertThat(ran.err).isEmpty();
        assertThat(ran.out).startsWith("kvctl 0.");
    }

    @Test
    void dataVerbsStartFromTheArchiveThatSetupMakes() throws Exception {
        Map<String, String> verbose = Map.of("KVCTL_JAVA", JAVA, "KVCTL_JAVA_OPTS", "-Xlog:class+load");
        Ran ran = run(verbose, COMMAND.toString(), "get", "a");
        assertThat(ran.out).contains("kvctl.cli.Main source: shared objects file");
        assertThat(ran.out.lines().filter(line -> line.contains("source: file:")))
                .as("classes that had to be read from the jar")
                .isEmpty();
    }

    @Test
    void anArchiveThatDoesNotFitIsNotHeardOf() throws Exception {
        Path jar = Path.of("/").relativize(COMMAND.toAbsolutePath());
        Path archives = Files.createDirectories(home.resolve("kvctl").resolve(jar));
        String version = System.getProperty("java.version");
        for (String name : List.of("data-", "command-")) {
            Files.writeString(archives.resolve(name + version + ".jsa"), "of another jar");
        }
        Map<String, String> env = Map.of("KVCTL_JAVA", JAVA, "XDG_CACHE_HOME", home.toString());
        Ran get = run(env, COMMAND.toString(), "get", "a");
        assertThat(get.out).isEmpty();
        assertThat(get.err).startsWith("No cluster is running here.");
        assertThat(run(env, COMMAND.toString(), "--version").out).startsWith("kvctl 0.");
    }

    @Test
    void tooLongAValueOnStandardInputIsRefused() throws Exception {
        for (String put : List.of("head -c 5000000 /dev/zero | %s put a -", "%s put a - </dev/zero")) {
            Ran ran = run(Map.of("KVCTL_JAVA", JAVA), "sh", "-c", put.formatted(COMMAND));
            assertThat(ran.err).isEqualTo("Standard input is larger than the limit for a value, 4 MiB.\n");
            assertThat(ran.code).isEqualTo(2);
        }
        // A value within the size limit is read in full, and only then does the command fail because no cluster is
        // running.
        Ran fits = run(Map.of("KVCTL_JAVA", JAVA), "sh", "-c", "echo hi | " + COMMAND + " put a -");
        assertThat(fits.err).startsWith("No cluster is running here.");
        assertThat(fits.code).isEqualTo(4);
    }

    /**
     * Starts kvctl without a locale, as cron does, with non-ASCII characters in the directory name, the file name and
     * the file's contents.
     */
    @Test
    void filesMayHaveAnyNameWhereNoLocaleIsSet() throws Exception {
        Path folder = Files.createDirectories(home.resolve("M\u00fcller"));
        Files.writeString(folder.resolve("gr\u00fc\u00df.kv"), "echo gr\u00fcn\n");
        for (String locale : List.of("A=", "LANG=C", "LC_CTYPE=POSIX", "LC_ALL=C")) {
            String command =
                    "cd M*; exec env -i HOME=\"$PWD\" KVCTL_HOME=\"$PWD\"/h PATH=/usr/bin:/bin SHELL=/bin/sh KVCTL_JAVA="
                            + JAVA + " XDG_CACHE_HOME=\"$XDG_CACHE_HOME\" " + locale + " " + COMMAND.toAbsolutePath();
            Ran script = run(Map.of(), "sh", "-c", "cd '" + home + "'; " + command + " -f *.kv");
            assertThat(script.err).as(locale).isEmpty();
            assertThat(script.out).isEqualTo("gr\u00fcn\n");
            Ran option = run(Map.of(), "sh", "-c", "cd '" + home + "'; " + command + " put a --from-file *.kv");
            assertThat(option.err).as(locale).startsWith("No cluster is running here.");
        }
    }

    /**
     * Covers non-ASCII characters in the path of a file argument, of the home directory and of the working directory.
     */
    @Test
    void javaWithoutALocaleSaysWhatToSet() throws Exception {
        Path folder = Files.createDirectories(home.resolve("M\u00fcller"));
        Files.writeString(folder.resolve("x"), "echo a\n");
        String inHome = "cd '" + home + "'; ";
        String java = "env -i PATH=/usr/bin:/bin HOME=";
        String jar = " " + JAVA + " -jar " + JAR.toAbsolutePath();
        for (String line : List.of(
                java + "/tmp" + jar + " put a --from-file M*/x",
                java + "/tmp" + jar + " -f M*/x",
                java + "$(echo M*)" + jar + " get a",
                "cd M*; " + java + "/tmp" + jar + " -f x")) {
            Ran ran = run(Map.of(), "sh", "-c", inHome + line);
            assertThat(ran.err).as(line).contains("set LANG=C.UTF-8").doesNotContain("Internal", "interface");
            assertThat(ran.err.lines()).hasSize(line.startsWith("cd") ? 2 : 1);
        }
    }

    /**
     * The launcher must guard closed standard streams. Otherwise the first files that the JVM opens would reuse their
     * file descriptors.
     */
    @Test
    void aClosedStreamIsNoFile() throws Exception {
        Map<String, String> env = Map.of("KVCTL_JAVA", JAVA);
        for (String words : List.of("put now -", "", "-f -", "import - --dry-run")) {
            Ran ran = run(env, "sh", "-c", "exec " + COMMAND + " " + words + " <&-");
            assertThat(ran.err).as(words).startsWith("Cannot read ").contains("Bad file descriptor");
            assertThat(ran.code).isEqualTo(2);
        }
        Ran mute = run(env, "sh", "-c", "exec " + COMMAND + " version >&-");
        assertThat(mute.err).startsWith("Cannot write the output: Bad file descriptor");
        assertThat(mute.code).isEqualTo(13);
        Ran silent = run(env, "sh", "-c", "exec " + COMMAND + " -e 'echo a' -e nonsense 2>&-");
        assertThat(silent.out).isEqualTo("a\n");
        assertThat(silent.code).isEqualTo(2);
        Ran none = run(env, "sh", "-c", "exec " + COMMAND + " -e 'echo a' <&- >&- 2>&-");
        assertThat(none.code).isEqualTo(13);
    }

    /** The launcher must detect a deleted working directory, because the JVM would crash with a stack trace. */
    @Test
    void aFolderThatIsGoneIsNamedAndEnteredIfItIsThereAgain() throws Exception {
        String folder = "'" + home.toRealPath().resolve("checkout") + "'";
        String begin = "mkdir " + folder + "; cd " + folder + "; rmdir " + folder + "; ";
        Ran gone = run(Map.of("KVCTL_JAVA", JAVA), "sh", "-c", begin + COMMAND + " version");
        assertThat(gone.err).endsWith("kvctl: the folder " + folder.replace("'", "") + " is gone; cd to another one\n");
        String again = "mkdir " + folder + "; echo echo found >" + folder + "/x.kv; ";
        assertThat(run(Map.of("KVCTL_JAVA", JAVA), "sh", "-c", begin + again + COMMAND + " -f x.kv").out)
                .isEqualTo("found\n");
    }

    /**
     * Simulates a working directory inside another user's inaccessible home directory. When the test runs as root, the
     * path remains accessible.
     */
    @Test
    void aFolderThatCanNotBeEnteredByItsPathWillDo() throws Exception {
        Path above = home.toRealPath().resolve("above");
        Files.createDirectories(above.resolve("project"));
        String shut = "cd '" + above + "/project'; chmod 0 '" + above + "'; " + COMMAND + " -e 'echo a'; chmod 700 '"
                + above + "'";
        assertThat(run(Map.of("KVCTL_JAVA", JAVA), "sh", "-c", shut).out).isEqualTo("a\n");
    }

    @Test
    void commandIsFoundThroughPathAndLinks() throws Exception {
        Files.createSymbolicLink(home.resolve("kv-link"), COMMAND);
        String path = home + ":" + System.getenv("PATH");
        Ran ran = run(Map.of("KVCTL_JAVA", JAVA, "PATH", path), "sh", "-c", "kv-link --version");
        assertThat(ran.out).startsWith("kvctl 0.");
    }

    @Test
    void wrongJavaIsOneLineWithAHint() throws Exception {
        Ran missing = run(Map.of("KVCTL_JAVA", "/nowhere/java"), COMMAND.toString(), "--version");
        assertThat(missing.code).isEqualTo(127);
        assertThat(missing.err.lines()).singleElement().asString().contains("/nowhere/java", "unset it");

        Path old = jdkThatCallsItself("11.0.2");
        Ran tooOld = run(Map.of("KVCTL_JAVA", old.toString()), COMMAND.toString(), "--version");
        assertThat(tooOld.code).isEqualTo(127);
        assertThat(tooOld.err.lines()).singleElement().asString().contains("Java 11", "17 or newer");
    }

    @Test
    void javaHomeThatIsTooOldIsPassedOver() throws Exception {
        Path old = jdkThatCallsItself("1.8.0_402").getParent().getParent();
        String path = Path.of(JAVA).getParent() + ":" + System.getenv("PATH");
        Ran ran = run(Map.of("JAVA_HOME", old.toString(), "PATH", path), COMMAND.toString(), "--version");
        assertThat(ran.out).startsWith("kvctl 0.");
    }

    @Test
    void outputThatIsNotWholeIsToldFromAReaderThatLeft() throws Exception {
        Map<String, String> env = Map.of("KVCTL_JAVA", JAVA);
        Ran full = run(env, "sh", "-c", COMMAND + " help >/dev/full; echo $?");
        assertThat(full.out).isEqualTo("13\n");
        assertThat(full.err).startsWith("Cannot write the output: ");
        Ran left = run(env, "sh", "-c", unread("help"));
        assertThat(left.err).isEqualTo("0\n");
        Ran more = run(env, "sh", "-c", unread("-e help -e version"));
        assertThat(more.err)
                .startsWith("-e#2:1:1: The program that reads the output has ended")
                .endsWith("\n13\n");
    }

    /**
     * Returns a shell command line that pipes kvctl into a reader which closes the pipe before kvctl starts. The exit
     * code of kvctl is written to standard error.
     */
    private String unread(String words) {
        String left = "'" + home.resolve("left") + "'";
        return "rm -f " + left + "; { until [ -e " + left + " ]; do sleep 0.02; done; " + COMMAND + " " + words
                + "; echo $? >&2; } | { exec <&-; : >" + left + "; }";
    }

    @Test
    void argumentsArriveAsTheyAre() throws Exception {
        String odd = "a b  *\"'$HOME\\n";
        Ran ran = run(Map.of("KVCTL_JAVA", fakeJavaThatPrintsItsArguments()), COMMAND.toString(), "put", odd, "");
        assertThat(ran.out)
                .contains("<kvctl.cli.Main>")
                .endsWith("<put>\n<" + odd + ">\n<>\n")
                .contains("<-Dkvctl.tty=>");
    }

    /**
     * The JVM fails to start if its options select two garbage collectors, or an initial heap size larger than the
     * maximum.
     */
    @Test
    void whatACompanySetsForAllJavaProgramsStopsNoCommand() throws Exception {
        String options = "-Xms512m -Xmx2g -XX:+Use%sGC -XX:SoftMaxHeapSize=1g -Dcompany=*";
        for (String name : List.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS")) {
            Map<String, String> env = Map.of("KVCTL_JAVA", JAVA, name, options.formatted("Parallel"));
            Ran ran = run(env, COMMAND.toString(), "version");
            assertThat(ran.out).as(ran.err).startsWith("kvctl 0.");
            assertThat(ran.err).endsWith("Picked up " + name + ": -Dcompany=*\n");
        }
        Map<String, String> own = Map.of("KVCTL_JAVA", JAVA, "KVCTL_JAVA_OPTS", options.formatted("Z"));
        assertThat(run(own, COMMAND.toString(), "version").out)
                .as("those for kvctl alone win")
                .startsWith("kvctl 0.");
    }

    @Test
    void nodesGetTheFullCompilerAndHeap() throws Exception {
        Map<String, String> fake = Map.of("KVCTL_JAVA", fakeJavaThatPrintsItsArguments());
        assertThat(run(fake, COMMAND.toString(), "get", "k").out).contains("TieredStopAtLevel=1");
        assertThat(run(fake, COMMAND.toString(), "node", "run", "n1").out).doesNotContain("TieredStopAtLevel", "-Xmx");
    }

    @Test
    void oneShotCommandsLoadNothingHeavy() throws Exception {
        for (List<String> command : List.of(List.of("--version"), List.of("get", "k"), List.of("put", "k", "v"))) {
            Path loaded = home.resolve("loaded");
            List<String> line = Stream.concat(
                            Stream.of(JAVA, "-Xlog:class+load:file=" + loaded, "-jar", JAR.toString()),
                            command.stream())
                    .toList();
            run(Map.of(), line.toArray(String[]::new));
            try (Stream<String> lines = Files.lines(loaded)) {
                assertThat(lines.map(CommandIT::className).filter(CommandIT::isHeavy))
                        .as("heavy classes loaded by %s", command)
                        .isEmpty();
            }
        }
    }

    @Test
    void jarHoldsWhatItNeedsAndNothingThatHurts() throws IOException {
        try (JarFile jar = new JarFile(JAR.toFile())) {
            List<String> names = jar.stream().map(each -> each.getName()).toList();
            assertThat(names).doesNotHaveDuplicates();
            assertThat(names)
                    .contains(
                            "META-INF/jline/providers/jni",
                            "META-INF/services/jetbrains.exodus.io.DataReaderWriterProvider",
                            "META-INF/services/org.slf4j.spi.SLF4JServiceProvider",
                            "org/jline/jansi/Ansi.class",
                            "META-INF/LICENSE");
            assertThat(names)
                    .noneMatch(each -> each.endsWith("module-info.class")
                            || each.matches("META-INF/[^/]*\\.(SF|RSA|DSA)")
                            || each.startsWith("org/jline/terminal/impl/ffm/"));
            Attributes manifest = jar.getManifest().getMainAttributes();
            assertThat(manifest.getValue("Multi-Release")).isEqualTo("true");
            assertThat(manifest.getValue("Add-Opens")).isEqualTo("java.base/sun.nio.ch");
            assertThat(manifest.getValue("Enable-Native-Access")).isEqualTo("ALL-UNNAMED");
        }
    }

    private static String className(String logLine) {
        int name = logLine.lastIndexOf("] ") + 2;
        int end = logLine.indexOf(' ', name);
        return end < 0 ? logLine.substring(name) : logLine.substring(name, end);
    }

    private static boolean isHeavy(String className) {
        return HEAVY.stream().anyMatch(className::startsWith);
    }

    private Path jdkThatCallsItself(String version) throws IOException {
        Path jdk = Files.createDirectories(home.resolve("jdk-" + version));
        Files.writeString(jdk.resolve("release"), "IMPLEMENTOR=\"x\"\nJAVA_VERSION=\"" + version + "\"\n");
        return script(Files.createDirectories(jdk.resolve("bin")).resolve("java"), "exit 99");
    }

    private String fakeJavaThatPrintsItsArguments() throws IOException {
        Path java = jdkThatCallsItself("21.0.1");
        return script(java, "for each in \"$@\"; do printf '<%s>\\n' \"$each\"; done")
                .toString();
    }

    private static Path script(Path file, String text) throws IOException {
        Files.writeString(file, "#!/bin/sh\n" + text + "\n");
        assertThat(file.toFile().setExecutable(true)).isTrue();
        return file;
    }

    private Ran run(Map<String, String> env, String... command) throws IOException, InterruptedException {
        Path out = home.resolve("out");
        Path err = home.resolve("err");
        ProcessBuilder builder = new ProcessBuilder(command)
                .redirectInput(Path.of("/dev/null").toFile())
                .redirectOutput(out.toFile())
                .redirectError(err.toFile());
        builder.environment().keySet().removeIf(each -> each.startsWith("KVCTL_") || each.equals("JAVA_HOME"));
        builder.environment().put("KVCTL_HOME", home.resolve("state").toString());
        builder.environment().put("XDG_CACHE_HOME", Shipped.cache().toString());
        builder.environment().putAll(env);
        Process process = builder.start();
        try {
            assertThat(process.waitFor(120, SECONDS)).as("ends in time").isTrue();
        } finally {
            process.destroyForcibly();
        }
        return new Ran(process.exitValue(), Files.readString(out, UTF_8), Files.readString(err, UTF_8));
    }

    private record Ran(int code, String out, String err) {}

    /**
     * On macOS, {@code /usr/bin/java} is a stub that starts whichever JVM it finds or prompts the user to install one.
     * Querying its version would take as long as the command itself.
     */
    @Test
    void aJavaThatOnlyStartsAnotherOneIsNotAsked() throws Exception {
        Path asked = home.resolve("asked");
        Path bin = Files.createDirectories(home.resolve("usr/bin"));
        script(bin.resolve("java"), "echo >>'" + asked + "'\nexec '" + JAVA + "' \"$@\"");
        Path library = Files.createDirectories(home.resolve("Library/Java/JavaVirtualMachines/x/Contents"));
        Files.createSymbolicLink(
                library.resolve("Home"), Path.of(JAVA).getParent().getParent());
        Map<String, String> env = Map.of("PATH", bin + ":" + System.getenv("PATH"), "HOME", home.toString());
        assertThat(run(env, COMMAND.toString(), "--version").out).startsWith("kvctl 0.");
        assertThat(asked).doesNotExist();
    }

    @Test
    void windowsIsToldOfWsl() throws Exception {
        Ran ran = run(Map.of(), JAVA, "-Dos.name=Windows 11", "-jar", JAR.toString(), "--version");
        assertThat(ran.err).isEqualTo("kvctl runs on Linux and macOS; on Windows run it in WSL 2.\n");
        assertThat(ran.code).isEqualTo(8);
    }

    /**
     * On macOS, {@code /usr/bin/javac} is a stub that delegates to the compiler in {@code JAVA_HOME}, which is the stub
     * itself if {@code JAVA_HOME} is {@code /usr}.
     */
    @Test
    void installTakesNoStubForACompiler() throws Exception {
        Path bin = Files.createDirectories(home.resolve("bin"));
        String end = "printf '%s' \"$JAVA_HOME\"; exit 7";
        script(bin.resolve("uname"), "echo Darwin");
        script(bin.resolve("mvn"), end);
        script(bin.resolve("tmux"), "");
        script(bin.resolve("zsh"), "");
        script(bin.resolve("chromium"), "");
        Path newest = jdkWithCompiler("26.0.1");
        Path wanted = jdkWithCompiler("21.0.2");
        String path = bin + ":" + wanted.resolve("bin") + ":/usr/bin:/bin";
        for (String javaHome : List.of("/usr", newest.toString())) {
            Ran ran = run(Map.of("PATH", path, "JAVA_HOME", javaHome), "../install.sh", "--test");
            assertThat(ran.out).as(ran.err).isEqualTo(wanted.toString());
        }
    }

    private Path jdkWithCompiler(String version) throws IOException {
        Path jdk = jdkThatCallsItself(version).getParent().getParent();
        script(jdk.resolve("bin/javac"), "echo javac " + version);
        return jdk;
    }
}
