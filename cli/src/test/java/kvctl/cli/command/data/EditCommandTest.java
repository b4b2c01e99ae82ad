package kvctl.cli.command.data;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import kvctl.cli.SimulatedShell;
import kvctl.cli.SimulatedShell.CommandResult;
import kvctl.cli.TestConsole;
import kvctl.text.ExitCode;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code edit} on a simulated cluster, with shell commands as editors. */
final class EditCommandTest {
    private final TestConsole kv = new TestConsole();
    private SimulatedShell kvctl;

    @TempDir
    Path home;

    @BeforeEach
    void startCluster() {
        kvctl = SimulatedShell.onTerminal(1, 3, home);
        kvctl.run("put k old --ttl 1h").assertSuccess();
    }

    @AfterEach
    void stopCluster() {
        kvctl.close();
    }

    @Test
    void storesChangedTextWithoutAddedNewlineAndKeepsTtl() throws IOException {
        edit("echo new >").assertSuccess();
        assertThat(value()).isEqualTo("new");
        assertThat(kvctl.run("get k").err()).contains("expires in");
        kvctl.run("put k \"line\\n\"");
        edit("echo new >").assertSuccess();
        assertThat(value()).isEqualTo("new\n");
        assertThat(keptFiles()).isEmpty();
    }

    @Test
    void unchangedTextIsNotWritten() throws IOException {
        String version = version();
        for (String editor : List.of("touch", "echo >>", "printf '\\r\\n' >>")) {
            assertThat(edit(editor).assertSuccess().err()).contains("unchanged");
        }
        assertThat(version()).isEqualTo(version);
        assertThat(keptFiles()).isEmpty();
    }

    @Test
    void editorThatReturnsAtOnceIsReportedAndItsWindowFindsTheFile() throws IOException {
        CommandResult result = edit("true").assertExitCode(ExitCode.CONFIG.code());
        assertThat(result.err()).contains("returned at once", "--wait");
        assertKept(result, "old");
    }

    @Test
    void editorThatIsLeftWithoutSavingIsNoError() throws Exception {
        assertThat(editDuring("sleep 5s", ":").assertSuccess().err()).contains("unchanged");
        assertThat(home.resolve("edits")).isEmptyDirectory();
    }

    @Test
    void savedTextMustBeUtf8AndIsKeptByteForByte() throws IOException {
        for (String bytes : List.of("n\\351w\\n", "\\376\\377\\0n\\0\\n", "n\\0e\\0")) {
            CommandResult result = edit("printf '" + bytes + "' | tee '" + home + "/saved' >");
            assertThat(result.assertExitCode(2).err()).contains("UTF-8");
            assertThat(keptFiles().getFirst()).hasSameBinaryContentAs(home.resolve("saved"));
            Files.delete(keptFiles().getFirst());
        }
        assertThat(value()).isEqualTo("old");
    }

    @Test
    void byteOrderMarkIsStoredOnlyIfTheValueHadOne() {
        String editor = "printf '\\357\\273\\277new' >";
        edit(editor).assertSuccess();
        assertThat(value()).isEqualTo("new");
        kvctl.run("put k \"\\ufeffold\"").assertSuccess();
        edit(editor).assertSuccess();
        assertThat(value()).isEqualTo("\ufeffnew");
    }

    @Test
    void filesOfTheEditorRemainOnlyIfItFails() throws IOException {
        edit("f() { cp \"$1\" \"$1.bak\"; echo new > \"$1\"; }; f").assertSuccess();
        assertThat(home.resolve("edits")).isEmptyDirectory();
        assertKept(edit("f() { cp \"$1\" \"$1.bak\"; : > \"$1\"; }; f").assertExitCode(2), "");
        assertThat(keptFiles()).isEmpty();

        CommandResult crash = edit("f() { echo unsaved > \"$1.swp\"; false; }; f");
        assertThat(keptFiles()).anySatisfy(file -> assertThat(file).hasContent("unsaved"));
        assertThat(crash.err()).contains(keptFiles().getFirst().getParent().toString());
    }

    @Test
    void rejectsMissingKeyAndBinaryValueBeforeStartingEditor() throws IOException {
        kvctl.run("put k \"\\xff\"");
        assertThat(edit("echo new >").assertExitCode(2).err()).contains("binary");
        kvctl.run("delete k");
        assertThat(edit("echo new >").assertExitCode(3).err()).contains("put k ''");
        assertThat(keptFiles()).isEmpty();
    }

    @Test
    void needsTerminal() {
        assertThat(kv.run("edit", "k")).isEqualTo(2);
        assertThat(kv.err()).startsWith("'edit' needs a terminal");
    }

    @Test
    void failedEditorAndRejectedTextChangeNothing() throws IOException {
        kvctl.run("put k [1]");
        edit("false").assertExitCode(ExitCode.CONFIG.code());
        assertThat(keptFiles()).isEmpty();
        assertKept(edit("f() { echo [2] > \"$1\"; false; }; f").assertExitCode(ExitCode.CONFIG.code()), "[2]");
        assertKept(edit("echo [2, >").assertExitCode(2), "[2,");
        assertThat(value()).isEqualTo("[1]");
        kvctl.run("put k old");
        assertKept(edit(": >").assertExitCode(2), "");
        assertThat(value()).isEqualTo("old");
    }

    @Test
    void rewriteWithSameValueIsConflictAndSuggestedCommandStoresText() throws Exception {
        CommandResult result = editDuring("put k old").assertExitCode(7);
        assertThat(value()).isEqualTo("old");
        kvctl.run(result.err().substring(result.err().lastIndexOf(" put k "))).assertSuccess();
        assertThat(value()).isEqualTo("mine");
        assertThat(kvctl.run("get k").err()).contains("expires in");
    }

    @Test
    void expiredKeyIsNotCreatedAgain() throws Exception {
        kvctl.run("ttl k 5s");
        assertKept(editDuring("sleep 6s").assertExitCode(7), "mine");
        kvctl.run("get k").assertExitCode(3);
    }

    @Test
    void textIsKeptIfClusterIsUnreachable() throws Exception {
        CommandResult result = editDuring("kill n1 n2 n3");
        assertThat(result.code()).isIn(4, 5, 6);
        assertKept(result, "mine");
    }

    private CommandResult edit(String editor) {
        kvctl.env().putAll(Map.of("VISUAL", "", "EDITOR", editor));
        return kvctl.run("edit k");
    }

    private CommandResult editDuring(String command) throws Exception {
        return editDuring(command, "echo mine >");
    }

    /** Runs a command in another session while the editor is open. The two threads use the simulator in turns. */
    private CommandResult editDuring(String command, String save) throws Exception {
        Path opened = home.resolve("opened");
        String editor = "f() { touch '%s'; while [ -e '%s' ]; do sleep 0.05; done; %s \"$1\"; }; f";
        try (SimulatedShell other = kvctl.openSession()) {
            CompletableFuture<CommandResult> edit =
                    CompletableFuture.supplyAsync(() -> edit(editor.formatted(opened, opened, save)));
            Awaitility.await().atMost(Duration.ofMinutes(1)).until(() -> Files.exists(opened));
            try {
                other.run(command).assertSuccess();
            } finally {
                Files.delete(opened);
            }
            return edit.get();
        }
    }

    private void assertKept(CommandResult result, String text) throws IOException {
        Path file = keptFiles().getFirst();
        assertThat(file).hasContent(text).hasSize(text.length());
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
        assertThat(result.err()).contains(file.toString());
        Files.delete(file);
    }

    private List<Path> keptFiles() throws IOException {
        try (Stream<Path> files = Files.walk(home)) {
            return files.filter(file -> file.startsWith(home.resolve("edits")) && Files.isRegularFile(file))
                    .toList();
        }
    }

    private String value() {
        return kvctl.run("get k -o raw").assertSuccess().out();
    }

    private String version() {
        return kvctl.run("get k -o tsv --no-header").out().split("\t")[2];
    }
}
