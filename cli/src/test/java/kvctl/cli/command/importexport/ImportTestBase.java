package kvctl.cli.command.importexport;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.cli.FakeNodeTestBase;

/** Base class for tests that import a text and check what was stored. The file name {@code -} is standard input. */
abstract class ImportTestBase extends FakeNodeTestBase {
    /** The standard error output of the most recent import. */
    protected String importStderr;

    protected final Map<String, String> importAndDrainStore(String name, String text, String... options)
            throws IOException {
        return importAndDrainStore(name, text.getBytes(UTF_8), options);
    }

    /** Imports the content, then returns and deletes all stored keys. */
    protected final Map<String, String> importAndDrainStore(String name, byte[] content, String... options)
            throws IOException {
        assertThat(runImport(name, content, options))
                .as("%s: %s", new String(content, UTF_8), importStderr)
                .isZero();
        return readAndDeleteStoredEntries();
    }

    /** Checks that the import fails with the given error message and stores nothing. */
    protected final void assertRejected(String name, String text, String message, String... options)
            throws IOException {
        assertThat(runImport(name, text.getBytes(UTF_8), options)).as(text).isEqualTo(2);
        assertThat(importStderr).as(text).contains(message);
        assertThat(readAndDeleteStoredEntries()).as(text).isEmpty();
    }

    protected final int runImport(String name, byte[] content, String... options) throws IOException {
        kv.in = content;
        Path file = name.equals("-") ? Path.of(name) : Files.write(dir.resolve(name), content);
        List<String> args = new ArrayList<>(List.of("import", file.toString()));
        args.addAll(List.of(options));
        int code = kv.run(args.toArray(String[]::new));
        importStderr = kv.err();
        return code;
    }

    /** Returns all keys and values that the fake node stores, and deletes them. */
    protected final Map<String, String> readAndDeleteStoredEntries() {
        assertThat(kv.run("export", "--no-header")).isZero();
        Map<String, String> stored = new LinkedHashMap<>();
        for (String row : kv.out().lines().toList()) {
            String[] cells = row.split("\t", -1);
            stored.put(cells[0].translateEscapes(), cells[2].translateEscapes());
        }
        if (!stored.isEmpty()) {
            List<String> args = new ArrayList<>(List.of("delete", "--"));
            args.addAll(stored.keySet());
            assertThat(kv.run(args.toArray(String[]::new))).isZero();
        }
        return stored;
    }
}
